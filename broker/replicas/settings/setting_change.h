// SPDX-License-Identifier: Apache-2.0
//
// The state of one change of the shared settings, on the node that coordinates or forwards it.
//
//     kWaiting ─▶ kAsking ─────────────────────────────────────▶ kMaking ─▶ kReplicating
//        │           └▶ kReady ─▶ kCopying ─▶ kHolding ─▶ kConfirming ┘          │
//        │              (if it moves logs)                                       ▼
//        └▶ kForwarded ─────────────────────────────────────────────────▶ kSpreading ─▶ kDone
//
// The last request before kMaking carries the ballot (ballots.h).
//
// Threads: Confined to reactor 0.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "belfry/v1/admin.pb.h"
#include "broker/replicas/settings/ballots.h"
#include "broker/replicas/settings/change_effects.h"
#include "broker/replicas/settings/open_commands.h"
#include "broker/store/settings/topic_rules.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::replicas {

struct SettingChange {
  enum class Kind : uint8_t {
    kTopic,  // belfry topic set
    kNodes,  // belfry cluster add, remove, replicas
    kFile,   // [[topics]] that all nodes have in their files
  };
  enum class State : uint8_t {
    kWaiting,      // waits for other changes, or until the nodes are up and current
    kForwarded,    // waits for the coordinator's answer
    kAsking,       // asks all nodes whether their logs allow the change
    kReady,        // waits while nodes copy logs for an earlier change
    kCopying,      // nodes copy the bulk of the logs while the topics are in use
    kHolding,      // shards pause publishes, and finish the ones in flight
    kConfirming,   // repeats kAsking while the shards are paused
    kMaking,       // this node writes the change to disk
    kReplicating,  // a majority of the storage nodes stores and confirms it
    kSpreading,    // the other nodes fetch the change, and logs move
    kDone,
  };
  using Answer = store::TopicRules::Answer;
  using Done = std::function<void(StatusOr<Answer>)>;

  bool Is(std::initializer_list<State> states) const {
    return std::find(states.begin(), states.end(), state) != states.end();
  }
  // Whether publishes are paused on the logs that the change moves.
  bool holds() const {
    return Is({State::kHolding, State::kConfirming}) || (moves && state == State::kMaking);
  }
  // Whether nodes are preparing for this change. They can prepare for only one at a time.
  bool occupies_nodes() const { return holds() || state == State::kCopying; }
  // Whether the change is between its check and its confirmation. No other change may be made
  // meanwhile, because that would invalidate the answers.
  bool is_deciding() const {
    return Is({State::kAsking, State::kConfirming, State::kMaking, State::kReplicating});
  }

  // Returns the error for a change that cannot be made now: UNAVAILABLE if the caller retries by
  // itself (an application that declares topics, or ConfigFileTopics), FAILED_PRECONDITION for an
  // operator.
  Status NotNow(const std::string& why) const {
    const bool is_repeated = topic.protect_messages() || kind == Kind::kFile;
    return is_repeated ? Unavailable(why) : FailedPrecondition(why);
  }

  Kind kind;
  // The request: `topic` for kTopic, `nodes` for kNodes.
  v1::SetTopicRequest topic{};
  v1::ChangeNodesRequest nodes{};
  Done done;
  // The deadline for waiting out temporary obstacles.
  Instant wait_deadline{};
  // See OpenCommands. The origin is empty for the broker's own changes.
  OpenCommands::Id command{};

  State state = State::kWaiting;
  // The change as it is sent to the nodes, and the rules in effect when they were last asked.
  peer::v1::LookSettings what{};
  std::shared_ptr<const store::TopicRules> based_on{};
  // Whether the change moves logs to other nodes, or to shards that may not exist yet.
  bool moves = false;
  // Whether the change finishes only when logs have moved, even if an earlier, identical change
  // started the move.
  bool awaits_moves = false;
  // Whether every node must apply the change, because messages would otherwise bypass their log.
  bool changes_replay = false;
  // Whether the change concerns the topics of consumer groups. Edge nodes, which store no topics,
  // are then neither asked nor awaited.
  bool is_of_groups = false;
  // The version of the rules from which `what` was derived.
  uint64_t rules_version = 0;

  // How the change gets its version.
  enum class Way : uint8_t {
    kBallot,
    // No majority is available, so only retention may change.
    kUnconfirmed,
  };
  Way way = Way::kBallot;
  // The digests of the coordinator's settings when it asked the nodes, and after its last write.
  uint64_t asked_digest = 0;
  uint64_t digest = 0;
  std::optional<Ballots::Round> round{};
  // The nodes that have yet to answer the request for their confirmation.
  std::set<std::string> confirming{};
  // The nodes that have promised a higher ballot.
  std::set<std::string> outbid{};
  // Whether the storage nodes merge their lease lists, because the membership changes or one of
  // them does not count yet.
  bool merges_leases = false;
  // When to retry after insufficient answers, and when to give up.
  Instant not_before{};
  std::optional<Instant> gives_up_at{};

  // The nodes' answers to the latest request.
  struct Answers {
    // The number of answers still outstanding.
    size_t missing = 0;
    // Descriptions of the messages that the change would delete.
    std::vector<std::string> losses{};
    Status refusal{};
    // Whether some node is still preparing.
    bool unfinished = false;
    // The nodes that have answered with the coordinator's settings, and can write their file.
    std::set<std::string> current{};
    // Why some node is not in `current`.
    std::string lacking{};
    // The places whose owner or leader has yet to report that it loses nothing.
    PlaceSet unchecked{};
    // Whether the node that received the command has confirmed that it is still open.
    bool wanted = false;
  };
  Answers answers{};

  Answer result{};
  Instant spread_until{};
  // The versions of the settings that include the change; see SettingsExchange::Versions.
  uint64_t version = 0;
  uint64_t replay_version = 0;
  // Whether another node, as the coordinator, has made the change.
  bool was_forwarded = false;
};

}  // namespace belfry::replicas
