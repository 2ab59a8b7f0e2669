// SPDX-License-Identifier: Apache-2.0
//
// Decides whether the leaders of the topics in which a client holds keys still count it as present.
// A topic is "in danger" from the instant at which its leader may count the client as absent.
//
//     the node reaches all leaders    each frame confirms all topics
//     the node is partitioned         only an answer of a topic's leader confirms that topic
//     no connection                   no topic is confirmed
//
// Threads: Confined to its owner. Time is passed in.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "common/clock.h"

namespace belfry::client {

class Contact {
 public:
  struct Danger {
    std::string topic;
    Duration lasts;
  };

  bool partitioned() const { return state_ == State::kPartitioned; }
  std::vector<Danger> InDanger(Instant now) const;
  // Returns how long the topic has been in danger, or 0 if it is not.
  Duration DangerOf(const std::string& topic, Instant now) const;

  // Tracks a topic in which the client holds or awaits keys, until Remove.
  void Add(const std::string& topic);
  void Remove(const std::string& topic);

  void OnWelcome(Instant now, Duration heartbeat, bool partitioned);
  void OnHeartbeat(Instant now, const v1::Heartbeat& heartbeat);
  void OnFrame(Instant now);
  // Records that the node has reached the leader of this topic.
  void Confirm(const std::string& topic, Instant now);
  void OnEnd(Instant now);

  // Queues all topics for the next pings, which ask a partitioned node which leaders it reaches.
  void AskAgain();
  bool has_questions() const { return !to_ask_.empty(); }
  void AddQuestions(v1::Ping& ping);

  // Call regularly. Returns a topic that has been in danger long enough to try another node.
  std::optional<std::string> CheckMove(Instant now);
  void OnMove();

 private:
  enum class State : uint8_t { kDisconnected, kConnected, kPartitioned };
  // Long enough to read what a node sent while this process was paused.
  static constexpr Duration kFirstPatience = std::chrono::milliseconds(500);

  void SetPartitioned(Instant now, bool partitioned);
  void OnAllConfirmed();

  State state_ = State::kDisconnected;
  // A topic is in danger from the later of `danger_` and its entry in `topics_`. Confirmations
  // advance that entry while the node is partitioned.
  Instant danger_{};
  std::map<std::string, Instant, std::less<>> topics_;
  Duration confirmed_for_{0};
  std::vector<std::string> to_ask_;
  // The topics of each unanswered ping, by nonce.
  std::map<uint64_t, std::vector<std::string>> asked_;
  // How long a topic may be in danger before the client changes nodes. It doubles with each move,
  // because a leader may be unreachable from every node.
  Duration patience_ = kFirstPatience;
  std::optional<Instant> danger_seen_;
};

}  // namespace belfry::client
