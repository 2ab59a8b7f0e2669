// SPDX-License-Identifier: Apache-2.0
//
// Asks a broker's Admin service. Answers are those of proto/belfry/v1/admin.proto.
//
// Lifecycle: made once for a command; connects when first asked, and again when that failed.
// Threads: Confined to one thread, but for Cancel, which is Thread-safe.
// Fails: with what a server answered, or, if none did, with UNAVAILABLE or DEADLINE_EXCEEDED;
// AdminProblem says it.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "cli/options/options.h"
#include "common/status.h"

namespace belfry::cli {

class Admin {
 public:
  // Only unreadable files are an error here.
  static StatusOr<std::unique_ptr<Admin>> Create(const GlobalOptions& global);
  ~Admin();

  // Each asks the servers in turn, at most `patience` each, until one answers with OK. `server`
  // gets its address.
  StatusOr<v1::NodeStatus> GetNode(Duration patience, std::string* server = nullptr);
  StatusOr<v1::Overview> GetOverview(Duration patience, std::string* server = nullptr);
  StatusOr<v1::Overview> GetClusterOverview(Duration patience, std::string* server = nullptr);
  // The one that answers stands first.
  StatusOr<v1::ListNodesResponse> ListNodes(Duration patience, std::string* server = nullptr);
  // The ids of the nodes that keep topics with replay for all (cluster.nodes). Empty: none do.
  StatusOr<std::vector<std::string>> ListLogKeepers(Duration patience);
  // The nodes that keep copies from then on.
  StatusOr<v1::ChangeNodesResponse> ChangeNodes(const v1::ChangeNodesRequest& request,
                                                Duration patience);
  // What is lost; with `give_up`, what was recovered.
  StatusOr<v1::RecoverTopicsResponse> RecoverTopics(const v1::RecoverTopicsRequest& request,
                                                    Duration patience);
  // The node that answers, if that is its id; how long its sessions may take to leave.
  StatusOr<Duration> DrainNode(const std::string& node_id, bool undrain, Duration patience);
  // `cluster`: with the messages, rates and readers of all nodes.
  StatusOr<v1::TopicStatus> GetTopic(const std::string& topic, bool cluster, Duration patience);
  // Changes of topics are for the first server that answers, whatever it says, and later ones for
  // the same. What holds afterwards; ABORTED: messages would go, and command.yes does not allow it.
  StatusOr<v1::TopicSettings> SetTopic(const TopicSetCommand& command, Duration patience);
  StatusOr<v1::DeleteTopicResponse> DeleteTopic(const std::string& topic, Duration patience);
  StatusOr<v1::GroupStatus> GetGroup(const std::string& group, Duration patience);
  StatusOr<v1::GroupStatus> ChangeGroup(const v1::ChangeGroupRequest& request, Duration patience);
  StatusOr<v1::PendingMessages> ListPendingMessages(const v1::ListPendingMessagesRequest& request,
                                                    Duration patience);
  StatusOr<v1::ListPublishersResponse> ListPublishers(const PublishersCommand& command,
                                                      Duration patience);
  StatusOr<v1::WhoAmIResponse> WhoAmI(Duration patience);
  StatusOr<v1::CheckRightResponse> CheckRight(const CanCommand& command, Duration patience);
  StatusOr<v1::SessionStatus> GetSession(const std::string& session_id, Duration patience);
  StatusOr<v1::FindHoldersResponse> FindHolders(const v1::FindHoldersRequest& request,
                                                Duration patience);
  StatusOr<v1::DeliveryExplanation> ExplainDelivery(const WhyCommand& command, Duration patience);
  StatusOr<v1::DiskUse> GetDiskUse(Duration patience);
  Status KickSession(const std::string& session_id, Duration patience);

  // Lists are of the whole cluster. They come one by one and are not held: `take` gets each, and
  // ends it by returning false. If nodes are missing, the last one only says which.
  // `patience` is for each of them.
  template <class Item>
  using Take = std::function<bool(const Item&)>;
  Status ListTopics(const v1::ListTopicsRequest& request, Duration patience,
                    const Take<v1::TopicStatus>& take);
  Status ListSessions(const v1::ListSessionsRequest& request, Duration patience,
                      const Take<v1::SessionStatus>& take);
  Status ListSubscriptions(const std::string& topic, const std::string& client, Duration patience,
                           const Take<v1::SubscriptionStatus>& take);
  Status ListTopicRules(Duration patience, const Take<v1::TopicRuleStatus>& take);
  Status ListDeadLetters(const v1::ListDeadLettersRequest& request, Duration patience,
                         const Take<v1::DeadLetter>& take);

  // Pieces of files, as ListTopics, of the first server that answers at all; its id is left in
  // `node_id`.
  Status Backup(const v1::BackupRequest& request, Duration patience, std::string* node_id,
                const std::function<bool(const v1::BackupPiece&)>& take);
  // The whole file, in one piece.
  StatusOr<v1::BackupPiece> BackupGroups(Duration patience);

  // What is being asked ends at once, and so does all that is asked later: with CANCELLED.
  void Cancel();

  struct Servers;

 private:
  explicit Admin(std::unique_ptr<Servers> servers);

  const std::unique_ptr<Servers> servers_;
};

// For all topics of the cluster that match; all of them, if the filter is empty.
v1::ListTopicsRequest TopicsMatching(const std::string& filter, bool is_glob = false);

}  // namespace belfry::cli
