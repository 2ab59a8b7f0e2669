// SPDX-License-Identifier: Apache-2.0
//
// Relays the upstream's messages into Belfry: those of its scripts, its keyspace notifications, and
// those of clients that still connect to it directly. One node relays for the whole cluster.
//
//     interest table, replay settings ─▶ RelaySubscriptions ─▶ upstream
//     upstream ─▶ Publish ─▶ broker, as from any publisher
//
// A new connection subscribes to all channels, then to what the cluster wants, and then drops the
// first subscription. From then on, a new subscription on any node is confirmed only when the
// upstream has it too (core::KnownInterest), unless the upstream is unresponsive.
//
// Live subscribers get a gap for each message that the broker rejects, after each time in which no
// node has relayed, and after subscriptions were confirmed that the upstream did not have yet.
//
// Lifecycle: construct, SetActive any number of times. After a loss it opens a new connection each
// second. Threads: Confined to its reactor. Ownership: broker and server outlive it.
#pragma once

#include <absl/container/flat_hash_map.h>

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
    // The maximum size of an encoded message. A longer message is dropped.
    size_t message_bytes_max = 8 << 20;
    // Whether Belfry's messages are also relayed to the upstream.
    bool both_ways = false;
    // Returns the filters of the replay topics. If null, the relay stays subscribed to all
    // channels, as `both_ways` requires.
    std::function<std::vector<Filter>()> stored{};
    // Returns whether another node still relays, so that taking over loses nothing. May be null.
    std::function<bool()> other_relay_works{};
  };

  UpstreamRelay(core::Broker& broker, UpstreamServer& server, const Options& options,
                UpstreamOpen open);
  ~UpstreamRelay() override;
  UpstreamRelay(const UpstreamRelay&) = delete;
  UpstreamRelay& operator=(const UpstreamRelay&) = delete;

  // Sets whether this node is the relay. Call it once a second, because it also detects a stalled
  // upstream and restarts the UpstreamPublisher.
  void SetActive(bool active);
  bool active() const { return active_; }
  // A relay that is no longer active first reads the messages that wait for it. Returns whether it
  // has finished. SetActive calls this too.
  bool FinishLeaving();
  // Calls `done` once this node has relayed all that the upstream has published so far. Calls it at
  // once if this node does not relay, and after a few seconds at the latest.
  void AwaitMessages(std::function<void()> done);
  // Returns a function that any thread calls when Options::stored has changed.
  std::function<void()> StoredChanged() const;
  // See Upstream::MoveTo.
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
  // Sends a PING, so that the connection can be closed after the messages that precede the reply.
  void BeginLeaving();
  void OnReadAll();
  // Reports a gap to all live subscribers, if one is pending.
  void SettleGap();
  // Replaces a connection that stays silent while the upstream answers others.
  void CheckSilence();
  // Handles a complete reply. The first is the answer to PSUBSCRIBE.
  void TakeReply(std::string_view reply);
  void TakeAnswer(std::string_view answer);
  void TakePong();
  void TakeConfirmation(std::string_view reply);
  void TakeRefusal(std::string_view reply);
  void SubscribeToEverything();
  // Subscribes to all channels again after a refusal. A PING follows, unless it is forbidden.
  void AskForEverything();
  // Follows the interest table again, once that PING is answered.
  void FollowAgain();
  // Starts to follow the interest table. The relay must be subscribed to all channels.
  void BeginToFollow();
  // Subscribes to the next part of the interest table, once the previous part is confirmed.
  void SubscribeToNextPart();
  // Sends the changes of the interest table.
  void FollowInterest();
  // Stops following the interest table, so that subscriptions no longer wait for the upstream.
  void StopHoldingBack();
  // Has a PING follow the requests so far. Until its reply, an error counts as their refusal, and
  // not as the answer to the PING of CheckSilence.
  void ExpectReplies();
  // After a refusal, the PING carries `refusals_`, which sets its reply apart from older ones.
  void SendPing();
  // Sends a PING, whose reply follows all messages that the upstream has published so far.
  void Ping();
  void CompleteWaiting(size_t count);
  void StartPublisher();
  // Reports the gap for a message that is too long or malformed, given its first bytes.
  void LoseUnreadMessage(std::string_view head);
  void Publish(std::string_view channel, std::string_view payload);
  // Counts a message that the broker has rejected, and reports its gap.
  void Reject(std::string_view topic, std::string_view why);

  core::Broker& broker_;
  UpstreamServer& server_;
  const Options options_;
  const UpstreamOpen open_;
  const uint64_t waiter_;
  uint64_t last_sequence_ = 0;
  // The topics of the messages that wait for a log, by sequence.
  absl::flat_hash_map<uint64_t, std::string> appending_;
  bool active_ = false;
  // Null while another node relays.
  std::unique_ptr<Upstream> upstream_;
  // The state of the current connection.
  ReplyScanner scanner_;
  // The part of the current reply that has arrived, unless the reply is too long.
  std::string beginning_;
  size_t reply_bytes_ = 0;
  bool subscribed_ = false;
  // Whether the upstream refused the first PSUBSCRIBE.
  bool refused_ = false;
  std::optional<RelaySubscriptions> subscriptions_;
  // Set only while the relay subscribes to the interest table part by part.
  std::optional<core::InterestWalk> walk_;
  bool follows_interest_ = false;
  // After a refused subscription: whether the relay still waits for the replies to
  // AskForEverything, and whether to follow the interest table again afterwards.
  bool needs_everything_ = false;
  bool may_follow_ = true;
  // Whether AskForEverything has sent its requests since the last refusal.
  bool has_asked_for_everything_ = false;
  // The error replies on this connection. None of them says which request it refuses.
  size_t refusals_ = 0;
  // Changes of subscriptions that the upstream has not confirmed.
  size_t unconfirmed_ = 0;
  // Incremented by StopHoldingBack, so that stale callbacks can be ignored.
  uint64_t connection_ = 0;
  // The number of unanswered PINGs, including those that have timed out.
  size_t pings_ = 0;
  // The callbacks of AwaitMessages. The first `pinged_` of them wait for the last PING.
  std::deque<std::function<void()>> waiting_;
  size_t pinged_ = 0;
  bool is_late_ = false;
  // Whether changes of subscriptions were sent after the last PING.
  bool has_changes_after_ping_ = false;
  // Whether a PING has gone unanswered for a second or two.
  bool is_stalled_ = false;
  // The calls of SetActive since the last byte from the upstream.
  size_t silent_ticks_ = 0;
  // Whether the PING of CheckSilence is unanswered. It is not among `pings_`, and precedes them.
  bool has_idle_ping_ = false;
  // Whether the relay may have missed messages, and subscribers have not had their gap yet.
  bool owes_gap_ = false;
  // Set from BeginLeaving until the connection is closed.
  struct Leaving {
    Instant heard_at{};
    bool has_read_all = false;
  };
  std::optional<Leaving> leaving_;
  // The run_id of the server whose connection broke while the relay was subscribed.
  std::string broken_with_;
  // Exists while the relay is subscribed, if `both_ways` is set.
  std::unique_ptr<UpstreamPublisher> publisher_;
  // A scratch buffer for topic names, kept to avoid allocations.
  std::string room_;
  const std::shared_ptr<UpstreamRelay*> self_ = std::make_shared<UpstreamRelay*>(this);
};

}  // namespace belfry::frontend::redis
