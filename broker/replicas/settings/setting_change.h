// SPDX-License-Identifier: Apache-2.0
//
// One change of the settings that nodes share, on the node that makes it.
//
//     kWaiting ─▶ kAsking ─────────────────────────────────────▶ kMaking ─▶ kReplicating
//        │           └▶ kReady ─▶ kCopying ─▶ kHolding ─▶ kConfirming ┘          │
//        │              (if it moves logs)                                       ▼
//        └▶ kForwarded ─────────────────────────────────────────────────▶ kSpreading ─▶ kDone
//
// The last question before kMaking carries the ballot (ballots.h).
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
#include "broker/store/topic_rules.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::replicas {

struct SettingChange {
  enum class Kind : uint8_t {
    kTopic,  // belfry topic set
    kNodes,  // belfry cluster add, remove, copies
    kFile,   // [[topics]] that all nodes have in their files
  };
  enum class State : uint8_t {
    kWaiting,      // for other changes, or until all nodes are there and up to date
    kForwarded,    // to the node that makes changes
    kAsking,       // all nodes whether their logs allow it
    kReady,        // nodes still copy logs for an earlier change
    kCopying,      // nodes copy what is large, while the topics are in use
    kHolding,      // groups take no more messages, and finish what they have begun
    kConfirming,   // as kAsking, while nodes hold
    kMaking,       // it is written to disk here
    kReplicating,  // a majority of the storage nodes stores and confirms it
    kSpreading,    // the other nodes take it over, and logs move
    kDone,
  };
  using Answer = store::TopicRules::Answer;
  using Done = std::function<void(StatusOr<Answer>)>;

  bool Is(std::initializer_list<State> states) const {
    return std::find(states.begin(), states.end(), state) != states.end();
  }
  // Nodes hold the logs that it moves.
  bool holds() const {
    return Is({State::kHolding, State::kConfirming}) || (moves && state == State::kMaking);
  }
  // Nodes are preparing for this change, and can do that only for one.
  bool occupies_nodes() const { return holds() || state == State::kCopying; }
  // No other change may be made between the question and the change that follows from the answers.
  bool is_deciding() const {
    return Is({State::kAsking, State::kConfirming, State::kMaking, State::kReplicating});
  }

  // An operator decides what comes next; an application that declares its topics tries again.
  Status NotNow(const std::string& why) const {
    const bool is_repeated = topic.protect_messages() || kind == Kind::kFile;
    return is_repeated ? Unavailable(why) : FailedPrecondition(why);
  }

  Kind kind;
  // What a user asked for, by its kind.
  v1::SetTopicRequest topic{};
  v1::ChangeNodesRequest nodes{};
  Done done;
  // Until then it waits for what can still come.
  Instant patient_until{};
  // See OpenCommands. Without a node: the broker's own change, or one from an older release.
  OpenCommands::Id command{};

  State state = State::kWaiting;
  // What follows from the request by the rules that hold.
  peer::v1::LookSettings what{};
  std::shared_ptr<const store::TopicRules> based_on{};
  // To other nodes, or to groups of nodes that there may not be yet.
  bool moves = false;
  // It is over when topics have moved, be it for an earlier change that said the same.
  bool awaits_moves = false;
  // Every node has to take it over, or messages would bypass their log.
  bool changes_replay = false;
  // Edge nodes are neither asked nor awaited.
  bool is_of_groups = false;
  // Of the rules that `what` was worked out from.
  uint64_t rules_version = 0;

  enum class Way : uint8_t {
    kBallot,
    // Without a majority: only retention.
    kUnconfirmed,
    // Some node is of a release without ballots, so the wall clock gives the version.
    kClock,
  };
  Way way = Way::kBallot;
  // Of the coordinator's settings: when it asked, and after its last write.
  uint64_t asked_digest = 0;
  uint64_t digest = 0;
  std::optional<Ballots::Round> round{};
  // The nodes that have yet to answer the request for their confirmation.
  std::set<std::string> confirming{};
  // Those that have promised a higher ballot.
  std::set<std::string> outbid{};
  // The storage nodes merge their lists of leases, because one of them is new.
  bool merges_leases = false;
  // After answers that did not suffice: when it asks again, and when it gives up.
  Instant not_before{};
  std::optional<Instant> gives_up_at{};

  // What nodes say to the question that they were asked last.
  struct Answers {
    size_t missing = 0;
    // What messages would go.
    std::vector<std::string> losses{};
    Status refusal{};
    bool unfinished = false;
    // The nodes that have answered with the coordinator's settings, and can write their file.
    std::set<std::string> current{};
    // Why another one has not.
    std::string lacking{};
    // The places whose owner or leader has yet to report that it loses nothing.
    PlaceSet unchecked{};
    // The node that got the command still wants it.
    bool wanted = false;
  };
  Answers answers{};

  Answer result{};
  Instant spread_until{};
  // Of the settings with the change; see SettingsExchange::Versions.
  uint64_t version = 0;
  uint64_t replay_version = 0;
  // Another node has made it.
  bool was_forwarded = false;
};

}  // namespace belfry::replicas
