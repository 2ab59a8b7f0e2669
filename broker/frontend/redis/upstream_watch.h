// SPDX-License-Identifier: Apache-2.0
//
// A permanent connection to the upstream, so that operators see at once when it is unavailable. It
// also carries INFO for clients, so that Pub/Sub clients need no upstream connection of their own.
//
//     Ask ─▶ INFO ─▶ answer
//     Tick ─▶ ROLE ─▶ a replica: the name may resolve to a new primary, so reconnect
//                     no answer: the same
//                     the primary again: MovedTo, and other connections leave the old one
//     Tick ─▶ another connection has reached another server: reconnect
//     Tick ─▶ a probe, because only a new connection shows that a refusal is over, or that the
//             address leads to another server
//
// In a failover, the host name often moves to the new primary, while the old primary keeps running
// as a replica and closes no connections.
//
// Lifecycle: construct, Tick each second. Threads: Confined to its reactor. Ownership: the server
// outlives it. Fails: by answering with nullopt.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/frontend/redis/reply_scanner.h"
#include "broker/frontend/redis/upstream.h"
#include "broker/frontend/redis/upstream_server.h"

namespace belfry::frontend::redis {

class UpstreamWatch final : private Upstream::User {
 public:
  // `text` is unset if the upstream is unavailable, is busy, or refuses INFO.
  using Answer = std::function<void(const std::optional<std::string>& text)>;
  // Called after a failover, with the run_id of the new primary.
  using MovedTo = std::function<void(const std::string& run_id)>;

  UpstreamWatch(UpstreamServer& server, UpstreamOpen open, MovedTo moved_to);

  void Tick();
  // Sends INFO with these sections. `answer` is called at once, or within a few seconds.
  void Ask(std::span<const std::string> sections, Answer answer);

 private:
  struct Question {
    // Null for ROLE, and after a timeout.
    Answer answer{};
    uint64_t tick = 0;
    bool is_role = false;
  };

  // A connection that is only opened. UpstreamServer learns the outcome.
  struct Probe final : Upstream::User {
    bool OnUpstreamBytes(std::string_view) override { return true; }
    void OnUpstreamRoom() override {}
    void OnUpstreamLost(const UpstreamLoss&) override { connection = nullptr; }

    std::unique_ptr<Upstream> connection;
  };

  bool OnUpstreamBytes(std::string_view bytes) override;
  void OnUpstreamRoom() override {}
  void OnUpstreamLost(const UpstreamLoss& loss) override;

  void Connect(Duration pause);
  void RunProbe();
  void Send(std::span<const std::string_view> words, Question question);
  void TakeReply();
  void TakeRole();
  // Answers the oldest `questions` questions with nullopt.
  void GiveUp(size_t questions);

  UpstreamServer& server_;
  const UpstreamOpen open_;
  const MovedTo moved_to_;
  std::unique_ptr<Upstream> upstream_;
  Probe probe_;
  uint64_t ticks_ = 0;
  // The unanswered questions, oldest first.
  std::deque<Question> questions_;
  ReplyScanner scanner_;
  // The part of the current reply that has arrived.
  std::string reply_;
  bool is_replica_ = false;
  bool lacks_role_ = false;
  // The run_id of the last primary seen, or empty if it is unknown.
  std::string primary_;
  // Whether the next tick reconnects.
  bool looks_again_ = false;
};

}  // namespace belfry::frontend::redis
