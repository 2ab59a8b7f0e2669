// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include <cstdio>
#include <string>
#include <utility>
#include <variant>

#include "cli/commands/commands.h"
#include "cli/options/command_line.h"
#include "cli/options/completion.h"
#include "cli/terminal/password.h"
#include "cli/terminal/printer.h"

namespace belfry::cli {
namespace {

struct Runner {
  const GlobalOptions& global;
  const Context& given;

  int operator()(const PubCommand& command) const { return RunPub(global, command); }
  int operator()(const SubCommand& command) const { return RunSub(global, command); }
  int operator()(const FetchCommand& command) const { return RunFetch(global, command); }
  int operator()(const PutCommand& command) const { return RunPut(global, command); }
  int operator()(const GetCommand& command) const { return RunGet(global, command); }
  int operator()(const MembersCommand& command) const { return RunMembers(global, command); }
  int operator()(const JoinCommand& command) const { return RunJoin(global, command); }
  int operator()(const RequestCommand& command) const { return RunRequest(global, command); }
  int operator()(const ReplyCommand& command) const { return RunReply(global, command); }
  int operator()(const GroupsCommand&) const { return RunGroups(global); }
  int operator()(const GroupCommand& command) const { return RunGroup(global, command); }
  int operator()(const TopicsCommand& command) const { return RunTopics(global, command); }
  int operator()(const TopicShowCommand& command) const { return RunTopicShow(global, command); }
  int operator()(const TopicSetCommand& command) const { return RunTopicSet(global, command); }
  int operator()(const TopicDeleteCommand& command) const {
    return RunTopicDelete(global, command);
  }
  int operator()(const SessionsCommand& command) const { return RunSessions(global, command); }
  int operator()(const SessionShowCommand& command) const {
    return RunSessionShow(global, command);
  }
  int operator()(const SessionKickCommand& command) const {
    return RunSessionKick(global, command);
  }
  int operator()(const StatusCommand&) const { return RunStatus(global); }
  int operator()(const ClusterCommand&) const { return RunCluster(global); }
  int operator()(const NodeShowCommand& command) const { return RunNodeShow(global, command); }
  int operator()(const NodeDrainCommand& command) const { return RunNodeDrain(global, command); }
  int operator()(const ClusterReplaceCommand& command) const {
    return RunClusterReplace(global, command);
  }
  int operator()(const ClusterChangeCommand& command) const {
    return RunClusterChange(global, command);
  }
  int operator()(const ClusterCopiesCommand& command) const {
    return RunClusterCopies(global, command);
  }
  int operator()(const ClusterBalanceCommand& command) const {
    return RunClusterBalance(global, command);
  }
  int operator()(const ClusterRecoverCommand& command) const {
    return RunClusterRecover(global, command);
  }
  int operator()(const WaitCommand& command) const { return RunWait(global, command); }
  int operator()(const TopCommand& command) const { return RunTop(global, command); }
  int operator()(const BackupCommand& command) const { return RunBackup(global, command); }
  int operator()(const AdoptCommand& command) const { return RunAdopt(global, command); }
  int operator()(const RestoreCommand& command) const { return RunRestore(global, command); }
  int operator()(const BenchCommand& command) const { return RunBench(global, command); }
  int operator()(const ReplayBenchCommand& command) const {
    return RunReplayBench(global, command);
  }
  int operator()(const WhoAmICommand&) const { return RunWhoAmI(global); }
  int operator()(const CanCommand& command) const { return RunCan(global, command); }
  int operator()(const DeadLettersCommand& command) const {
    return RunDeadLetters(global, command);
  }
  int operator()(const PendingCommand& command) const { return RunPending(global, command); }
  int operator()(const PendingChangeCommand& command) const {
    return RunPendingChange(global, command);
  }
  int operator()(const PublishersCommand& command) const { return RunPublishers(global, command); }
  int operator()(const RulesCommand& command) const { return RunRules(global, command); }
  int operator()(const DiskCommand&) const { return RunDisk(global); }
  int operator()(const SubscriptionsCommand& command) const {
    return RunSubscriptions(global, command);
  }
  int operator()(const WhyCommand& command) const { return RunWhy(global, command); }
  int operator()(const ContextCommand& command) const { return RunContext(global, command, given); }
  int operator()(const CompletionCommand& command) const { return RunCompletion(command); }
};

bool AsksABroker(const Command& command) {
  const RestoreCommand* const restore = std::get_if<RestoreCommand>(&command);
  return !std::holds_alternative<CompletionCommand>(command) &&
         !std::holds_alternative<ContextCommand>(command) &&
         !std::holds_alternative<AdoptCommand>(command) &&
         (restore == nullptr || !restore->filter.empty());
}

// A socket would otherwise get the number of a closed standard stream, and receive its output.
// Each placeholder is open in the other direction, so using it fails as it would if closed.
void ReserveStandardStreams() {
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fcntl(fd, F_GETFD) == -1) open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
  }
}

int Main(int argc, const char* const* argv) {
  ReserveStandardStreams();
  if (argc > 1 && argv[1] == kCompleteCommand) return RunComplete({argv + 2, argv + argc});
  auto parsed = ParseCommandLine(argc, argv);
  if (const Exit* exit = std::get_if<Exit>(&parsed)) {
    if (std::fputs(exit->out.c_str(), stdout) < 0 || std::fflush(stdout) != 0) {
      return Fail(kCannotWrite);
    }
    if (!exit->error.empty()) std::fprintf(stderr, "%s\n", exit->error.c_str());
    return exit->code;
  }
  Invocation& invocation = std::get<Invocation>(parsed);
  if (!invocation.remark.empty()) Remark(invocation.remark);
  if (AsksABroker(invocation.command)) {
    StatusOr<std::string> password = ReadPassword(invocation.global);
    if (!password.ok()) return Fail(MessageOf(password.status()));
    invocation.global.password = *std::move(password);
  }
  return std::visit(Runner{invocation.global, invocation.given}, invocation.command);
}

}  // namespace
}  // namespace belfry::cli

int main(int argc, char** argv) {
  // gRPC looks after connections that nobody calls on only so often, every five seconds unless
  // told: who polls for a broker that is starting would hear of it that late.
  setenv("GRPC_CLIENT_CHANNEL_BACKUP_POLL_INTERVAL_MS", "100", /*overwrite=*/0);
  // gRPC would log failed connections to stderr in its own words; ours say what to do.
  setenv("GRPC_VERBOSITY", "NONE", 0);
  return belfry::cli::Main(argc, argv);
}
