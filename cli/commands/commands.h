// SPDX-License-Identifier: Apache-2.0
//
// The commands. Each runs to its end and returns the exit code: 0 done, 1 failed (2 if it would
// have had to ask, and there was nobody). What went wrong
// is already on stderr then, as "belfry: what is wrong; what to do".
//
// Threads: Confined to the main thread.
#pragma once

#include "cli/options/options.h"

namespace belfry::cli {

int RunPub(const GlobalOptions& global, const PubCommand& command);
int RunSub(const GlobalOptions& global, const SubCommand& command);
int RunFetch(const GlobalOptions& global, const FetchCommand& command);
int RunPut(const GlobalOptions& global, const PutCommand& command);
int RunGet(const GlobalOptions& global, const GetCommand& command);
int RunMembers(const GlobalOptions& global, const MembersCommand& command);
int RunJoin(const GlobalOptions& global, const JoinCommand& command);
int RunRequest(const GlobalOptions& global, const RequestCommand& command);
int RunReply(const GlobalOptions& global, const ReplyCommand& command);
int RunGroups(const GlobalOptions& global);
int RunGroup(const GlobalOptions& global, const GroupCommand& command);
int RunDeadLetters(const GlobalOptions& global, const DeadLettersCommand& command);
int RunPending(const GlobalOptions& global, const PendingCommand& command);
int RunPendingChange(const GlobalOptions& global, const PendingChangeCommand& command);
int RunPublishers(const GlobalOptions& global, const PublishersCommand& command);
int RunTopics(const GlobalOptions& global, const TopicsCommand& command);
int RunTopicShow(const GlobalOptions& global, const TopicShowCommand& command);
int RunTopicSet(const GlobalOptions& global, TopicSetCommand command);
int RunTopicDelete(const GlobalOptions& global, const TopicDeleteCommand& command);
int RunSessions(const GlobalOptions& global, const SessionsCommand& command);
int RunSessionShow(const GlobalOptions& global, const SessionShowCommand& command);
int RunSessionKick(const GlobalOptions& global, const SessionKickCommand& command);
int RunRules(const GlobalOptions& global, const RulesCommand& command);
int RunDisk(const GlobalOptions& global);
int RunSubscriptions(const GlobalOptions& global, const SubscriptionsCommand& command);
// 3: the message would not reach the client.
int RunWhy(const GlobalOptions& global, const WhyCommand& command);
int RunContext(const GlobalOptions& global, const ContextCommand& command, const Context& given);
int RunCompletion(const CompletionCommand& command);
// See completion.h.
int RunComplete(const std::vector<std::string>& words);
int RunStatus(const GlobalOptions& global);
int RunCluster(const GlobalOptions& global);
int RunNodeShow(const GlobalOptions& global, const NodeShowCommand& command);
int RunNodeDrain(const GlobalOptions& global, const NodeDrainCommand& command);
int RunClusterReplace(const GlobalOptions& global, const ClusterReplaceCommand& command);
int RunClusterChange(const GlobalOptions& global, const ClusterChangeCommand& command);
int RunClusterCopies(const GlobalOptions& global, const ClusterCopiesCommand& command);
int RunClusterBalance(const GlobalOptions& global, const ClusterBalanceCommand& command);
int RunClusterRecover(const GlobalOptions& global, const ClusterRecoverCommand& command);
int RunWait(const GlobalOptions& global, const WaitCommand& command);
int RunTop(const GlobalOptions& global, const TopCommand& command);
int RunWhoAmI(const GlobalOptions& global);
// 3: it may not.
int RunCan(const GlobalOptions& global, const CanCommand& command);
int RunBackup(const GlobalOptions& global, const BackupCommand& command);
int RunAdopt(const GlobalOptions& global, const AdoptCommand& command);
int RunRestore(const GlobalOptions& global, const RestoreCommand& command);
int RunBench(const GlobalOptions& global, const BenchCommand& command);
int RunReplayBench(const GlobalOptions& global, const ReplayBenchCommand& command);

}  // namespace belfry::cli
