// SPDX-License-Identifier: Apache-2.0
//
// One client's WebSocket in Pusher's protocol 7: a session that subscribes to the topics of its
// channels. The client is untrusted, so each request is rate-limited and checked before it has any
// effect. socket.cc handles requests, socket_limits.cc delays those that exceed a limit, and
// socket_channel.cc runs each subscription.
//
// Threads: Confined to its reactor. Ownership: owned by its WebSocket.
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

// Close codes. pusher-js gives up after 4000 to 4099, reconnects with a delay after 4100, and
// reconnects at once after 4200 and above.
enum class Code : uint16_t {
  kTooLarge = 1009,
  kUnknownApp = 4001,
  kUnsupportedProtocol = 4007,
  kUnauthorized = 4009,
  kOverCapacity = 4100,
  kReconnect = 4200,
  kNoPong = 4201,
  // These codes appear only in pusher:error events.
  kClientEventRefused = 4301,
  kWatchlistRefused = 4302,
};

inline constexpr auto kActivityTimeout = std::chrono::seconds(30);

// Closes the socket. For a code below kReconnect, sends pusher:error first.
void CloseWith(belfry::http::WebSocket& wire, Code code, std::string_view why);

// Returns a socket's limits. `may_resume` allows a message large enough for the positions of all
// channels, and is true until the socket has subscribed or resumed.
belfry::http::WebSocket::Limits LimitsOf(const config::PusherConfig& app, bool may_resume);

class Socket;

// What the sockets of one reactor share.
struct ReactorSockets {
  ReactorSockets(const api::Context& shared, reactor::Reactor& own)
      : context(shared), events(own) {}

  const api::Context& context;
  SharedEvents events;
  Roster::All rosters{};
  absl::flat_hash_set<Socket*> sockets{};
};

// A base class of Socket, so that the caller is constructed before the Subscriber that uses it.
struct SocketCaller {
  api::Caller own_caller;
};

class Socket final : public belfry::http::WebSocket::Handler,
                     private SocketCaller,
                     private api::Subscriber {
 public:
  // `counted_host` is the address under which AddressLimits has counted the socket, or empty if the
  // socket is exempt.
  Socket(ReactorSockets& hall, belfry::http::WebSocket& wire, std::shared_ptr<const App> app,
         const rpc::PeerInfo& peer, std::string counted_host);
  ~Socket() override;

  // Opens the session and greets the client, or closes the socket. `library` is shown to operators.
  void Begin(std::string library);
  // Applies the app's new settings after a reload. Closes the socket if the app is gone.
  void Follow(const Apps& apps);

 private:
  class Channel;
  // A position from pusher:resume, empty if the client has none, and the number of events since.
  struct Resume {
    std::string position;
    uint64_t count = 0;
  };
  struct Membership {
    std::string user_id;
    std::string data;
  };

  // A subscription or sign-in that waits for the socket's limits. It is delayed rather than
  // refused, because pusher-js would not retry it.
  struct Delayed {
    // Unset for a sign-in.
    std::optional<std::string> channel;
    std::string data;
  };

  // ---- requests
  void OnText(std::string_view text) override;
  void OnRoom() override;
  void OnLeave() override;
  void OnEvicted() override { Close(ErrorCode::kNodeMemory); }
  void Submit(Delayed request);
  void TakeDelayed();
  Duration DelayOf(const Delayed& request);
  void Take(const Delayed& request);
  void EndResuming();
  void OnSubscribe(const Fields& request);
  // Subscribes to the user's termination topic, and returns the id of the subscription.
  uint32_t FollowTerminations(const std::string& user_id);
  // Fails with UNAUTHENTICATED or INVALID_ARGUMENT. The membership is empty except for a presence
  // channel.
  StatusOr<Membership> Authorize(const std::string& name, ChannelType type,
                                 const Fields& request) const;
  void OnSignIn(const Fields& request);
  bool IsOwnId(std::string_view id) const;
  void OnResume(const Fields& request);
  void OnClientEvent(const std::string& name, const Fields& request);
  // A `code` of zero is sent as null.
  void SendError(uint16_t code, std::string_view why);
  void RefuseSubscription(std::string_view channel, int status, std::string_view why);
  void Leave(const std::string& channel);
  // Notifies the node that posts webhooks, by publishing `channel` to a control topic.
  void Hint(std::string_view topic, std::string_view channel);
  SocketMembers& members();
  // Runs `work` in a later turn, if the socket still exists.
  void Later(std::function<void()> work) { wire_.connection().AtHome(std::move(work))(); }

  // ---- callbacks of the session
  bool writable() const override { return wire_.writable(); }
  void OnSubscribed(const core::SubscribeResult& result) override;
  bool OnRecord(uint32_t lane, const core::Record& record) override;
  void OnMessage(uint32_t lane, const wire::MessageView& message,
                 const core::Position& position) override;
  void OnAttached(uint32_t lane, const core::TopicAttached& attached) override;
  void OnGap(uint32_t lane, const core::Gap& gap) override;
  // Does nothing, because the listener drains its sockets one by one through OnLeave.
  void OnGoAway(ErrorCode /*reason*/) override {}
  void OnClosed(ErrorCode reason) override;
  bool NeedsOtherNode() const override;
  void Deliver(uint32_t lane, const Event& event, const core::Position& position);

  ReactorSockets& hall_;
  belfry::http::WebSocket& wire_;
  std::shared_ptr<const App> app_;
  const std::string counted_host_;
  const std::string id_;
  // The IDs that the client had before it reconnected. It needs no proof, because they only keep
  // events from this socket.
  std::vector<std::string> earlier_ids_;
  reactor::TokenBucket subscribes_;
  reactor::TokenBucket client_events_;
  std::vector<Delayed> delayed_;
  // Null until a request is delayed.
  std::unique_ptr<reactor::Timer> next_delayed_;
  // When a subscription last began or succeeded.
  Instant subscribed_at_{};
  bool may_resume_ = true;
  // The user ids under which the socket has joined presence channels.
  std::set<std::string> member_ids_;
  // Unset until the socket signs in.
  std::optional<Membership> user_;
  // The id of the pending subscription to the user's terminations, or zero, and the sign-in reply
  // that waits for it.
  uint32_t terminations_ = 0;
  std::string signin_reply_;
  // The channels that the client is about to resume. Unset if the client lacks pusher-resume.js.
  std::optional<std::map<std::string, Resume, std::less<>>> resumes_;
  // Null until the socket joins a presence channel.
  std::unique_ptr<SocketMembers> members_;
  uint32_t last_subscription_ = 0;
  absl::flat_hash_map<uint32_t, Channel*> by_subscription_;
  // The channels that read a log, by lane.
  absl::flat_hash_map<uint32_t, Channel*> by_lane_;
  // Declared last, because a channel uses the other members until it is destroyed.
  std::map<std::string, std::unique_ptr<Channel>, std::less<>> channels_;
};

}  // namespace belfry::frontend::pusher
