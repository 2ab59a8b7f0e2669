// SPDX-License-Identifier: Apache-2.0
//
// What the upstream publishes is heard here: by its scripts, about its keys, and by clients that
// still connect to it. One node of the cluster relays for all.
//
//     interest table, replay settings ─▶ RelaySubscriptions ─▶ upstream
//     upstream ─▶ Publish ─▶ broker, as from any publisher
//
// A new connection subscribes to all channels, then to what the cluster wants, and then drops the
// first subscription. From then on, a new subscription on any node is confirmed only when the
// upstream has it too (core::KnownInterest), unless the upstream is unresponsive.
//
// Lifecycle: construct, SetActive any number of times. After a loss it opens a new connection each
// second. Threads: Confined to its reactor. Ownership: broker and server outlive it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/broker.h"
#include "broker/core/publishing/append_waiter.h"
#include "broker/frontend/redis/relay_subscriptions.h"
#include "broker/frontend/redis/reply_scanner.h"
#include "broker/frontend/redis/request_reader.h"
#include "broker/frontend/redis/upstream.h"
#include "broker/frontend/redis/upstream_publisher.h"
#include "broker/frontend/redis/upstream_server.h"
#include "common/clock.h"

namespace belfry::frontend::redis {

class UpstreamRelay final : private Upstream::User,
                            private core::AppendWaiter,
                            private core::Intake {
 public:
  struct Options {
    // The longest message that it takes in, as it comes. Of a longer one nothing is kept.
    size_t message_bytes_max = 8 << 20;
    // What is published here is heard there, too.
    bool both_ways = false;
    // Filters of the replay topics. None: it stays subscribed to all channels, as `both_ways`
    // needs.
    std::function<std::vector<Filter>()> stored{};
  };

  UpstreamRelay(core::Broker& broker, UpstreamServer& server, const Options& options,
                UpstreamOpen open);
  ~UpstreamRelay() override;
  UpstreamRelay(const UpstreamRelay&) = delete;
  UpstreamRelay& operator=(const UpstreamRelay&) = delete;

  // Whether it is this node that relays. Called once a second: it looks after the other way, too.
  void SetActive(bool active);
  bool active() const { return active_; }
  // Calls `done` when this node has published what the upstream had published by now; at once if it
  // does not relay, and after some seconds in any case.
  void AwaitMessages(std::function<void()> done);
  // Returns a function that any thread calls when Options::stored has changed.
  std::function<void()> StoredChanged() const;
  // See Upstream.
  void MoveTo(std::string_view run_id);

 private:
  bool OnUpstreamBytes(std::string_view bytes) override;
  void OnUpstreamRoom() override {}
  void OnUpstreamLost(const UpstreamLoss& loss) override;
  void OnSettled(const core::SettledAppend& settled) override;
  void OnIntake(bool open) override {
    if (upstream_ != nullptr) upstream_->SetReading(open);
  }

  // Returns a function that any thread may call, and that runs `step` on the relay's reactor.
  std::function<void()> Later(std::function<void(UpstreamRelay&)> step) const;
  void Connect(Duration pause);
  // A whole one: the answer to PSUBSCRIBE, then messages.
  void TakeReply(std::string_view reply);
  void TakeAnswer(std::string_view answer);
  void TakePong();
  void TakeConfirmation(std::string_view reply);
  void TakeRefusal(std::string_view reply);
  void SubscribeToEverything();
  // While it is subscribed to all channels.
  void BeginToFollow();
  // The next part of the interest table, after the upstream has confirmed the last.
  void SubscribeToNextPart();
  // Sends the changes of the interest table.
  void FollowInterest();
  // No subscription waits for the upstream any more.
  void StopHoldingBack();
  // Its answer comes behind the messages so far.
  void Ping();
  void TellWaiting(size_t count);
  void SendToo();
  void Publish(std::string_view channel, std::string_view payload);
  void Note(const core::PublishOutcome& outcome);

  core::Broker& broker_;
  UpstreamServer& server_;
  const Options options_;
  const UpstreamOpen open_;
  const uint64_t waiter_;
  uint64_t last_sequence_ = 0;
  bool active_ = false;
  // None: another node relays.
  std::unique_ptr<Upstream> upstream_;
  // Of this connection.
  ReplyScanner scanner_;
  // Of the reply that is under way: all of it so far, unless it is too long.
  std::string beginning_;
  size_t reply_bytes_ = 0;
  bool subscribed_ = false;
  // PSUBSCRIBE was.
  bool refused_ = false;
  RequestReader messages_;
  std::optional<RelaySubscriptions> subscriptions_;
  // None: it has subscribed to all parts, or does not follow the interest.
  std::optional<core::InterestWalk> walk_;
  bool follows_interest_ = false;
  // After a refusal: the upstream has yet to confirm the subscription to all channels; and whether
  // to follow the interest again afterwards.
  bool needs_everything_ = false;
  bool may_follow_ = true;
  // Changes of subscriptions that the upstream has not confirmed.
  size_t unconfirmed_ = 0;
  // Counts connections.
  uint64_t connection_ = 0;
  // PINGs without an answer, also those that nobody waits for any more.
  size_t pings_ = 0;
  // Who waits for AwaitMessages; the first `pinged_` of them for the next answer to PING.
  std::deque<std::function<void()>> waiting_;
  size_t pinged_ = 0;
  bool is_late_ = false;
  // A PING has had no answer for a second or two.
  bool is_stalled_ = false;
  // While it hears the upstream, if it relays both ways.
  std::unique_ptr<UpstreamPublisher> publisher_;
  // Kept for its capacity.
  std::string room_;
  const std::shared_ptr<UpstreamRelay*> self_ = std::make_shared<UpstreamRelay*>(this);
};

}  // namespace belfry::frontend::redis
