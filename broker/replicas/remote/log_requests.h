// SPDX-License-Identifier: Apache-2.0
//
// What this node has asked of the logs of one node, be it itself, until it is answered. A request
// outlives connections: what a broken one leaves open is asked again on the next, in the old order,
// so that a short break is a delay and nothing else. Only a request that must not be done twice
// ends with the connection over which it was sent. When the other node is away for longer than
// `patience`, all end, and new ones at once, with an answer that has nothing but an error; so does
// one that was sent kSendsMax times, for it may be what ends the connection:
//
//     kOwnerAway: not done                     kOwnerLost: it was sent, and may have been done
//
// A change that was asked again may have been done the first time, whatever hinders it now: a
// refusal of that is kOwnerLost, too.
//
// New settings may have moved the log: what is refused then goes to where it is now (MoveBy).
//
// Threads: Confined to the mesh, but where it says otherwise. Ownership: connection and service
// belong to the mesh, which tells when they are over. Fails: by a status, for which the connection
// is to be closed.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/wire/peer_connection.h"
#include "broker/core/replay/message_log.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/core/replay/replay_topic.h"
#include "broker/replicas/remote/log_service.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::replicas {

struct LogRequest {
  enum class Kind : uint8_t {
    kQuestion,
    // A question whose answer comes in parts.
    kList,
    // Changes a log, and may be asked again.
    kChange,
    // As that, but a second time would be another change.
    kChangeOnce,
  };

  uint64_t id = 0;
  Kind kind = Kind::kQuestion;
  // A peer.v1.LogsRequest; empty: `append`, which no other node has been asked for.
  std::string bytes;
  // Gets the answer; of a listing, each part of it.
  std::function<void(const peer::v1::LogsAnswer&)> done;
  // Of an append or a read.
  Ref<const core::ReplayTopic> topic{};
  core::Append append{};
  // See core::Append.
  uint64_t tenure = 0;

  bool changes() const { return kind >= Kind::kChange; }
  // From now on it has `bytes`.
  void Encode();
};

// Where logs are asked: another node, or this one.
using LogsAt = std::variant<cluster::PeerConnection*, LogService*>;

class LogRequests {
 public:
  // Knows where each log is by the settings that hold now.
  class Places {
   public:
    virtual ~Places() = default;
    // After new settings: what waits for a log that is elsewhere now follows the log (MoveOn).
    virtual void OnNewRequest() = 0;
    virtual bool HasMoved(const LogRequests& from, const LogRequest& request) const = 0;
    // To where its log is now.
    virtual void Move(LogRequest request) = 0;
  };

  static constexpr uint32_t kSendsMax = 4;

  // `moves`: these are logs of a group, which another node may lead any time. Who does not lead it
  // refuses with kOwnerAway or kOwnerLost, and what it was asked goes to the next leader; if there
  // is none within `patience`, it ends.
  LogRequests(Duration patience, Instant now, bool moves = false)
      : patience_(patience), moves_(moves), down_since_(now) {}

  void MoveBy(Places& places) { places_ = &places; }
  // What has not been sent, or was refused, goes to where its log is now.
  void MoveOn();

  // Ids rise in the order in which requests are to be done.
  void Add(LogRequest request, Instant now);
  // `route`: the leadership that the requests are for; of no group: none.
  void OnUp(LogsAt at, const core::ReplayCatalog::Route& route = {});
  void OnDown(Instant now);
  // Like OnDown, for a leader that has stopped serving but still answers. Nothing more is sent,
  // even after OnUp, until it has answered the changes in flight, two seconds have passed, or
  // StopAwaiting reports that its connection is gone.
  void OnPaused(Instant now);
  void StopAwaiting();
  Status OnAnswer(std::string_view message);
  Status OnAnswer(peer::v1::LogsAnswer answer);

  // Sends what the connection takes.
  void EndTurn();
  void Tick(Instant now);

  // Patience begins with the next request.
  void WaitFrom(Instant now) {
    if (open_.empty()) down_since_ = now;
  }

  bool up() const { return at_.has_value(); }
  // This node answers. As of a moment ago: it may be another one by now. Thread-safe.
  bool asks_own() const { return asks_own_.load(std::memory_order_relaxed); }
  // As up(), a moment ago. Thread-safe.
  bool reached() const { return reached_.load(std::memory_order_relaxed); }
  // The node that answered last is in another region. Thread-safe.
  bool far() const { return far_.load(std::memory_order_relaxed); }
  // Of a group's log, see ReplayCatalog::TenureOf; never 1, which a log with one copy has.
  // Thread-safe.
  uint64_t tenure() const { return tenure_.load(std::memory_order_relaxed); }
  // For longer than anybody waits.
  bool gone(Instant now) const { return !up() && now - down_since_ >= patience_; }
  size_t open() const { return open_.size(); }

 private:
  struct Open {
    LogRequest request;
    uint32_t times_sent = 0;
    // routes_, when it was sent last.
    uint64_t sent_by = 0;
    // A leader has refused it, and is not to be asked again; since when, as of the next tick.
    bool refused = false;
    std::optional<Instant> refused_since{};
  };

  static void GiveUp(const Open& open);
  static void Doubt(peer::v1::LogsAnswer& answer);
  static bool IsAway(const peer::v1::LogsAnswer& answer);
  static bool IsLost(const peer::v1::LogsAnswer& answer);

  // It was not done here, and is to be done elsewhere.
  bool HasMoved(const Open& open) const {
    return open.times_sent == 0 && places_ != nullptr && places_->HasMoved(*this, open.request);
  }
  bool TakesRequests() const;
  void Disconnect(Instant now);
  // Ends the requests that must not be sent again.
  void GiveUpUnrepeatable();
  void Send(Open& open);

  const Duration patience_;
  const bool moves_;
  Places* places_ = nullptr;
  // None: nobody answers.
  std::optional<LogsAt> at_;
  std::atomic<bool> asks_own_{false};
  std::atomic<bool> reached_{false};
  std::atomic<bool> far_{false};
  std::atomic<uint64_t> tenure_{0};
  core::ReplayCatalog::Route route_;
  // How often that was another one.
  uint64_t routes_ = 0;
  Instant down_since_;
  // Set by OnPaused.
  std::optional<Instant> awaits_until_;
  std::map<uint64_t, Open> open_;
  // Of those that the present connection has not been given.
  std::deque<uint64_t> unsent_;
};

}  // namespace belfry::replicas
