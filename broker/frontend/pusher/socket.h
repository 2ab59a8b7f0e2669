// SPDX-License-Identifier: Apache-2.0
//
// One client's WebSocket in Pusher's protocol 7: a session that subscribes to the topics of its
// channels. The client is a stranger, so each request is counted and checked before it has any
// effect. socket.cc has the requests, socket_limits.cc those that wait for their turn, and
// socket_channel.cc what becomes of a subscription.
//
// Threads: Confined to its reactor. Ownership: by its WebSocket.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/api/subscriber.h"
#include "broker/frontend/pusher/apps.h"
#include "broker/frontend/pusher/channel.h"
#include "broker/frontend/pusher/event.h"
#include "broker/frontend/pusher/json.h"
#include "broker/frontend/pusher/roster.h"
#include "broker/frontend/pusher/socket_members.h"
#include "net/http/websocket.h"

namespace belfry::frontend::pusher {

// pusher-js stops for good at 4000 to 4099, waits at 4100, and reconnects at once from 4200.
enum class Code : uint16_t {
  kTooLarge = 1009,
  kUnknownApp = 4001,
  kUnsupportedProtocol = 4007,
  kUnauthorized = 4009,
  kOverCapacity = 4100,
  kReconnect = 4200,
  kNoPong = 4201,
  // Of pusher:error alone.
  kClientEventRefused = 4301,
  kWatchlistRefused = 4302,
};

inline constexpr auto kActivityTimeout = std::chrono::seconds(30);

// Sends pusher:error, and closes.
void CloseWith(belfry::http::WebSocket& wire, Code code, std::string_view why);

// Until a socket has subscribed or resumed, a message may have the positions of all its channels.
belfry::http::WebSocket::Limits LimitsOf(const config::PusherConfig& app, bool may_resume);

class Socket;

// What the sockets of one reactor share.
struct Hall {
  Hall(const api::Context& shared, reactor::Reactor& own) : context(shared), events(own) {}

  const api::Context& context;
  SharedEvents events;
  Roster::All rosters{};
  absl::flat_hash_set<Socket*> sockets{};
};

// It is made first, because a Subscriber refers to its caller.
struct SocketCaller {
  api::Caller own_caller;
};

class Socket final : public belfry::http::WebSocket::Handler,
                     private SocketCaller,
                     private api::Subscriber {
 public:
  // `counted_host`: has entered the app's AddressLimits; empty: it is exempt.
  Socket(Hall& hall, belfry::http::WebSocket& wire, std::shared_ptr<const App> app,
         const rpc::PeerInfo& peer, std::string counted_host);
  ~Socket() override;

  // Greets the client, or closes. `library`: for operators.
  void Begin(std::string library);
  // After a reload.
  void Follow(const Apps& apps);

 private:
  class Channel;
  // A position of pusher:resume, and the events since. An empty one: the client has none.
  struct Resume {
    std::string position;
    uint64_t count = 0;
  };
  struct Membership {
    std::string user_id;
    std::string data;
  };

  // A subscription or a sign-in that waits for the socket's limits. pusher-js would not repeat one
  // that is refused.
  struct Delayed {
    // None: it signs in.
    std::optional<std::string> channel;
    std::string data;
  };

  // ---- requests
  void OnText(std::string_view text) override;
  void OnRoom() override { GoOn(); }
  void OnLeave() override;
  void Submit(Delayed request);
  void TakeDelayed();
  Duration DelayOf(const Delayed& request);
  void Take(const Delayed& request);
  void EndResuming();
  void OnSubscribe(const Fields& request);
  // Returns the id of the subscription.
  uint32_t FollowTerminations(const std::string& user_id);
  // Code: UNAUTHENTICATED, or INVALID_ARGUMENT. The membership is empty unless it is of presence.
  StatusOr<Membership> Authorize(const std::string& name, ChannelType type,
                                 const Fields& request) const;
  void OnSignIn(const Fields& request);
  void OnResume(const Fields& request);
  void OnClientEvent(const std::string& name, const Fields& request);
  // 0: without a code.
  void SendError(uint16_t code, std::string_view why);
  void RefuseSubscription(std::string_view channel, int status, std::string_view why);
  void Leave(const std::string& channel);
  // For the node that posts webhooks.
  void Hint(std::string_view topic, std::string_view channel);
  SocketMembers& members();
  // In a turn of its own, if the socket is still there.
  void Later(std::function<void()> work) { wire_.connection().AtHome(std::move(work))(); }

  // ---- what the session brings
  bool writable() const override { return wire_.writable(); }
  void OnSubscribed(const core::SubscribeResult& result) override;
  bool OnRecord(uint32_t lane, const core::Record& record) override;
  void OnMessage(uint32_t lane, const wire::MessageView& message,
                 const core::Position& position) override;
  void OnAttached(uint32_t lane, const core::TopicAttached& attached) override;
  void OnGap(uint32_t lane, const core::Gap& gap) override;
  // The listener asks its sockets to leave, one after the other.
  void OnGoAway(ErrorCode /*reason*/) override {}
  void OnClosed(ErrorCode reason) override;
  bool NeedsOtherNode() const override;
  void Deliver(uint32_t lane, const Event& event, const core::Position& position);

  Hall& hall_;
  belfry::http::WebSocket& wire_;
  std::shared_ptr<const App> app_;
  const std::string counted_host_;
  const std::string id_;
  reactor::TokenBucket subscribes_;
  reactor::TokenBucket client_events_;
  std::vector<Delayed> delayed_;
  // Null until a request is delayed.
  std::unique_ptr<reactor::Timer> next_delayed_;
  // When a subscription last began or succeeded.
  Instant subscribed_at_{};
  bool may_resume_ = true;
  // The users that it has joined presence channels as.
  std::set<std::string> member_ids_;
  // None: it has not signed in.
  std::optional<Membership> user_;
  // The subscription to the user's terminations, until it is in force, and what waits for that.
  uint32_t terminations_ = 0;
  std::string signin_reply_;
  // None: the client has no pusher-resume.js. Otherwise the channels that it is about to resume.
  std::optional<std::map<std::string, Resume, std::less<>>> resumes_;
  // Null until it joins a presence channel.
  std::unique_ptr<SocketMembers> members_;
  uint32_t last_subscription_ = 0;
  absl::flat_hash_map<uint32_t, Channel*> by_subscription_;
  // Of those that read a log.
  absl::flat_hash_map<uint32_t, Channel*> by_lane_;
  // Last, because they use the rest until they are gone.
  std::map<std::string, std::unique_ptr<Channel>, std::less<>> channels_;
};

}  // namespace belfry::frontend::pusher
