// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/upstream_relay.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <iterator>
#include <span>
#include <utility>

#include "broker/core/node_news.h"
#include "broker/frontend/redis/request_writer.h"
#include "common/topic/channel.h"

namespace belfry::frontend::redis {
namespace {

constexpr Duration kRetryAfter = std::chrono::seconds(1);
// After a restart it is there before clients are, so that it hears what they have scripts publish:
// at first, and when the upstream was away for longer.
constexpr Duration kDialsEvery = std::chrono::milliseconds(10);
constexpr Duration kDialsAgainAfter = std::chrono::milliseconds(50);
// Of changes of subscriptions that a stalled upstream has not read.
constexpr size_t kUnsentBytesMax = 64 << 20;
constexpr Duration kLeavingSilenceMax = std::chrono::seconds(2);
constexpr size_t kPingAfterTicks = 5;
// By then, UpstreamWatch has noticed an upstream that answers nobody.
constexpr size_t kDeadAfterTicks = kPingAfterTicks + 10;

// Removes a bulk string, and the line break before it, from the front of `bytes`. Empties `bytes`
// if no complete bulk string is there.
std::optional<std::string_view> TakeBulk(std::string_view& bytes) {
  std::string_view rest = std::exchange(bytes, {});
  if (!rest.starts_with("\r\n$")) return std::nullopt;
  size_t size = 0;
  const auto [end, error] = std::from_chars(rest.data() + 3, rest.data() + rest.size(), size);
  rest.remove_prefix(static_cast<size_t>(end - rest.data()));
  if (error != std::errc() || !rest.starts_with("\r\n") || size > rest.size() - 2) {
    return std::nullopt;
  }
  bytes = rest.substr(2 + size);
  return rest.substr(2, size);
}

std::string_view ErrorText(std::string_view reply) { return reply.substr(1, reply.find('\r') - 1); }

struct MessageParts {
  std::optional<std::string_view> pattern;
  std::optional<std::string_view> channel;
  std::optional<std::string_view> payload;
};

// Returns the parts that are complete in the first bytes of a `message` or `pmessage`.
MessageParts PartsOf(std::string_view head) {
  const bool has_pattern = head.starts_with("*4");
  head.remove_prefix(std::min(head.find('\r'), head.size()));
  TakeBulk(head);
  MessageParts parts;
  if (has_pattern) parts.pattern = TakeBulk(head);
  parts.channel = TakeBulk(head);
  parts.payload = TakeBulk(head);
  return parts;
}

}  // namespace

UpstreamRelay::UpstreamRelay(core::Broker& broker, UpstreamServer& server, const Options& options,
                             UpstreamOpen open)
    : broker_(broker),
      server_(server),
      options_(options),
      open_(std::move(open)),
      waiter_(broker.AddWaiter(*this)) {
  broker_.JoinIntake(*this);
  broker_.node().interest.Watch(Later(&UpstreamRelay::FollowInterest));
}

UpstreamRelay::~UpstreamRelay() {
  StopHoldingBack();
  broker_.LeaveIntake(*this);
  broker_.RemoveWaiter(waiter_);
}

void UpstreamRelay::SetActive(bool active) {
  if (pinged_ != 0 && std::exchange(is_late_, true)) {
    is_stalled_ = true;
    owes_gap_ = owes_gap_ || unconfirmed_ != 0;
    CompleteWaiting(waiting_.size());
  }
  if (needs_everything_) AskForEverything();
  FollowInterest();
  if (std::exchange(active_, active) == active) {
    if (!FinishLeaving()) return;
    if (subscribed_ && publisher_ != nullptr && publisher_->ended()) StartPublisher();
    if (publisher_ != nullptr) publisher_->Tick();
    // Its rules may have changed.
    if (active_ && refused_) Connect(Duration(0));
    return CheckSilence();
  }
  if (!active) server_.NoteRelay(false, {});
  if (!active && subscribed_) return BeginLeaving();
  Connect(Duration(0));
}

void UpstreamRelay::BeginLeaving() {
  StopHoldingBack();
  leaving_ = {.heard_at = broker_.now()};
  SendPing();
  ++pings_;
}

void UpstreamRelay::OnReadAll() {
  leaving_->has_read_all = true;
  // Not now, because the connection is still being read.
  Later (&UpstreamRelay::FinishLeaving)();
}

bool UpstreamRelay::FinishLeaving() {
  if (!leaving_) return true;
  if (!leaving_->has_read_all && broker_.now() - leaving_->heard_at < kLeavingSilenceMax) {
    return false;
  }
  Connect(Duration(0));
  return true;
}

void UpstreamRelay::SettleGap() {
  if (std::exchange(owes_gap_, false)) broker_.LoseUpstreamMessages();
}

void UpstreamRelay::CheckSilence() {
  // An upstream that is only blocked still has the messages for this connection.
  if (!subscribed_ || !broker_.intake_open() || server_.HasProblem()) {
    silent_ticks_ = 0;
  } else if (++silent_ticks_ == kPingAfterTicks) {
    if (pings_ != 0 || std::exchange(has_idle_ping_, true)) return;
    SendPing();
  } else if (silent_ticks_ == kDeadAfterTicks) {
    server_.NoteRelay(true, server_.options().address + ": the connection is silent");
    Connect(Duration(0));
  }
}

std::function<void()> UpstreamRelay::Later(std::function<void(UpstreamRelay&)> step) const {
  return [&node = broker_.node(), reactor = broker_.self(), self = std::weak_ptr(self_),
          step = std::move(step)] {
    node.control(reactor, [self, step](core::Broker&) {
      if (const auto relay = self.lock()) step(**relay);
    });
  };
}

void UpstreamRelay::Connect(Duration pause) {
  StopHoldingBack();
  const bool has_read_all = leaving_ && leaving_->has_read_all;
  leaving_.reset();
  owes_gap_ = owes_gap_ || (subscribed_ && !has_read_all);
  // The successor may not know of the loss.
  if (!active_) SettleGap();
  subscribed_ = refused_ = is_stalled_ = needs_everything_ = has_idle_ping_ = false;
  CompleteWaiting(waiting_.size());
  subscriptions_.reset();
  pings_ = refusals_ = 0;
  if (!active_) publisher_ = nullptr;
  if (publisher_ != nullptr) publisher_->Pause();
  scanner_ = {};
  beginning_.clear();
  reply_bytes_ = 0;
  upstream_ = nullptr;
  if (!active_) return;
  upstream_ = open_({.name = std::string(kRelayName), .dials_every = kDialsEvery}, pause, *this);
  upstream_->SetReading(broker_.intake_open());
  SubscribeToEverything();
}

void UpstreamRelay::MoveTo(std::string_view run_id) {
  if (upstream_ != nullptr) upstream_->MoveTo(run_id);
}

void UpstreamRelay::AwaitMessages(std::function<void()> done) {
  if (!subscribed_) return done();
  waiting_.push_back(std::move(done));
  if (pinged_ == 0) Ping();
}

void UpstreamRelay::ExpectReplies() {
  AwaitMessages([] {});
}

void UpstreamRelay::SendPing() {
  const std::string mark = std::to_string(refusals_);
  const std::string_view ping[] = {"PING", mark};
  AppendRequest(upstream_->output(), std::span(ping).first(refusals_ == 0 ? 1 : 2));
  upstream_->Send();
}

void UpstreamRelay::Ping() {
  SendPing();
  ++pings_;
  pinged_ = waiting_.size();
  is_late_ = has_changes_after_ping_ = false;
}

void UpstreamRelay::CompleteWaiting(size_t count) {
  pinged_ = 0;
  // Taken out first, because they may wait again.
  const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(count);
  const std::vector<std::function<void()>> told(std::move_iterator(waiting_.begin()),
                                                std::move_iterator(end));
  waiting_.erase(waiting_.begin(), end);
  for (const std::function<void()>& done : told) done();
}

// ---- subscriptions at the upstream

std::function<void()> UpstreamRelay::StoredChanged() const {
  return Later([](UpstreamRelay& relay) {
    if (!relay.follows_interest_) return;
    relay.subscriptions_->SetStored(relay.options_.stored());
    relay.FollowInterest();
    relay.ExpectReplies();
  });
}

void UpstreamRelay::SubscribeToEverything() {
  constexpr std::string_view kAll[] = {"PSUBSCRIBE", "*"};
  AppendRequest(upstream_->output(), kAll);
  upstream_->Send();
}

void UpstreamRelay::AskForEverything() {
  if (std::exchange(has_asked_for_everything_, true)) return;
  SubscribeToEverything();
  if (!may_follow_) return;
  SendPing();
  ++pings_;
}

void UpstreamRelay::FollowAgain() {
  needs_everything_ = false;
  if (leaving_) return;
  subscriptions_->KeepOnlyEverything();
  BeginToFollow();
}

void UpstreamRelay::BeginToFollow() {
  broker_.node().interest.SetWatched(true);
  walk_.emplace();
  SubscribeToNextPart();
}

void UpstreamRelay::SubscribeToNextPart() {
  core::Node& node = broker_.node();
  for (bool more = true; more;) {
    std::vector<core::InterestTable::Wanted> part;
    more = node.interest.ReadWanted(&*walk_, &part);
    for (const auto& wanted : part) subscriptions_->SetWanted(wanted.filter, true);
    if (!more || !subscriptions_->TakeWritten()) continue;
    upstream_->Send();
    return AwaitMessages([this, connection = connection_] {
      if (connection == connection_) SubscribeToNextPart();
    });
  }
  walk_.reset();
  follows_interest_ = true;
  subscriptions_->SetStored(options_.stored());
  FollowInterest();
  if (!follows_interest_) return;
  subscriptions_->DropEverything();
  upstream_->Send();
  ExpectReplies();
}

void UpstreamRelay::FollowInterest() {
  if (!follows_interest_) return;
  constexpr uint64_t kEverything = core::KnownInterest::kEverything;
  core::Node& node = broker_.node();
  // Before the changes are taken: a subscription is among them, or waits.
  if (is_stalled_ != (node.known_interest.relayed() == kEverything)) {
    core::SetRelayedInterest(node, is_stalled_ ? kEverything : node.interest.version());
  }
  std::vector<core::InterestTable::Wanted> changes;
  const uint64_t version = node.interest.TakeWanted(&changes);
  for (const auto& change : changes) subscriptions_->SetWanted(change.filter, change.is_wanted);
  const bool has_written = subscriptions_->TakeWritten();
  if (has_written) upstream_->Send();
  has_changes_after_ping_ = has_changes_after_ping_ || has_written;
  owes_gap_ = owes_gap_ || (has_written && is_stalled_);
  if (upstream_->output().size() > kUnsentBytesMax && is_stalled_) return Connect(kRetryAfter);
  if (is_stalled_ || version <= node.known_interest.relayed()) return;
  if (!has_written && unconfirmed_ == 0) return core::SetRelayedInterest(node, version);
  ++unconfirmed_;
  AwaitMessages([this, version, connection = connection_] {
    if (connection != connection_) return;
    --unconfirmed_;
    core::Node& own = broker_.node();
    if (version > own.known_interest.relayed()) core::SetRelayedInterest(own, version);
  });
}

void UpstreamRelay::StopHoldingBack() {
  core::Node& node = broker_.node();
  ++connection_;
  unconfirmed_ = 0;
  const bool was_watched = walk_ || follows_interest_;
  walk_.reset();
  follows_interest_ = false;
  if (!was_watched) return;
  node.interest.SetWatched(false);
  std::vector<core::InterestTable::Wanted> dropped;
  node.interest.TakeWanted(&dropped);
  core::SetRelayedInterest(node, core::KnownInterest::kEverything);
}

// ---- in

bool UpstreamRelay::OnUpstreamBytes(std::string_view bytes) {
  silent_ticks_ = 0;
  if (leaving_) leaving_->heard_at = broker_.now();
  while (!bytes.empty()) {
    size_t taken = 0;
    const ReplyScanner::Outcome outcome = scanner_.Scan(bytes, &taken);
    if (outcome == ReplyScanner::Outcome::kError) return false;
    const std::string_view part = bytes.substr(0, taken);
    bytes.remove_prefix(taken);
    const bool is_whole = outcome != ReplyScanner::Outcome::kPart;
    const bool is_new = reply_bytes_ == 0;
    reply_bytes_ += part.size();
    if (reply_bytes_ > options_.message_bytes_max) {
      if (reply_bytes_ - part.size() <= options_.message_bytes_max) {
        LoseUnreadMessage(is_new ? part : beginning_.append(part));
      }
      std::string().swap(beginning_);
      if (is_whole) server_.NoteUnheard("it is larger than limits.frame_bytes");
    } else if (is_whole && is_new) {
      TakeReply(part);
    } else {
      beginning_ += part;
      if (is_whole) TakeReply(beginning_);
    }
    if (is_whole) {
      beginning_.clear();
      reply_bytes_ = 0;
    }
  }
  broker_.SendAppends(waiter_, "");
  return true;
}

void UpstreamRelay::TakeReply(std::string_view reply) {
  if (!subscribed_) return TakeAnswer(reply);
  // Without subscriptions, Redis answers a PING with its argument alone.
  const bool is_pong =
      reply.starts_with("+PONG") || reply.starts_with('$') || reply.starts_with("*2\r\n$4\r\npong");
  if (is_pong && refusals_ != 0 && !reply.ends_with(fmt::format("\n{}\r\n", refusals_))) return;
  // Any answer shows that the connection works, also BUSY.
  if ((is_pong || reply.starts_with('-')) && std::exchange(has_idle_ping_, false)) return;
  if (is_pong) return TakePong();
  if (reply.starts_with('-')) return TakeRefusal(reply);
  const bool is_message = reply.starts_with("*4\r\n") || reply.starts_with("*3\r\n$7\r\nmessage");
  if (!is_message) return TakeConfirmation(reply);
  const auto [pattern, channel, payload] = PartsOf(reply);
  if (!channel || !payload) {
    // An invalidation of CLIENT TRACKING has an array as its payload.
    server_.NoteUnheard("its payload is not a string");
    return LoseUnreadMessage(reply);
  }
  if (!subscriptions_->IsRepeat(*channel, pattern)) Publish(*channel, *payload);
}

void UpstreamRelay::LoseUnreadMessage(std::string_view head) {
  const auto [pattern, channel, payload] = PartsOf(head);
  if (!subscribed_) return;
  if (!channel) return broker_.LoseUpstreamMessages();
  if (subscriptions_->IsRepeat(*channel, pattern)) return;
  broker_.LoseMessage(TopicOfChannel(*channel, &room_));
}

void UpstreamRelay::TakePong() {
  if (pings_ == 0 || --pings_ != 0) return;
  const bool was_stalled = std::exchange(is_stalled_, false);
  if (!needs_everything_) SettleGap();
  // The upstream may still lack confirmed subscriptions, so another gap follows the next PING.
  const bool is_behind = was_stalled && has_changes_after_ping_;
  owes_gap_ = owes_gap_ || is_behind;
  if (leaving_) OnReadAll();
  CompleteWaiting(pinged_);
  if (is_behind) ExpectReplies();
  if (!waiting_.empty() && pinged_ == 0) Ping();
  if (was_stalled) FollowInterest();
  if (needs_everything_ && has_asked_for_everything_ && may_follow_) FollowAgain();
}

// Some subscription may be missing now, so the relay goes back to all channels. BUSY passes. NOPERM
// and an unknown command do not: earlier releases needed no other command than PSUBSCRIBE.
void UpstreamRelay::TakeRefusal(std::string_view reply) {
  const bool was_following = walk_ || follows_interest_;
  // During the walk, the relay is still subscribed to all channels.
  owes_gap_ = owes_gap_ || follows_interest_;
  if (leaving_) OnReadAll();
  StopHoldingBack();
  pings_ = 0;
  ++refusals_;
  is_stalled_ = false;
  const bool had_asked = std::exchange(has_asked_for_everything_, false);
  CompleteWaiting(waiting_.size());
  needs_everything_ = needs_everything_ || was_following;
  if (!needs_everything_) return;
  if (!reply.starts_with("-NOPERM") && !reply.starts_with("-ERR")) {
    if (was_following) AskForEverything();
  } else if (std::exchange(may_follow_, false)) {
    server_.NoteSubscriptionRefused(ErrorText(reply));
    // Not AskForEverything, because the next refusals may belong to older requests.
    SubscribeToEverything();
  } else if (had_asked) {
    server_.NoteRelay(true, fmt::format("PSUBSCRIBE: {}", ErrorText(reply)));
  }
}

void UpstreamRelay::TakeConfirmation(std::string_view reply) {
  subscriptions_->OnConfirmed();
  if (reply.starts_with("*3\r\n$12\r\npunsubscribe")) {
    return subscriptions_->OnDropped(PartsOf(reply).channel.value_or(""));
  }
  if (!needs_everything_ || !reply.starts_with("*3\r\n$10\r\npsubscribe\r\n$1\r\n*\r\n")) return;
  SettleGap();
  if (may_follow_) return;
  needs_everything_ = false;
  if (!leaving_) server_.NoteRelay(true, {});
}

void UpstreamRelay::TakeAnswer(std::string_view answer) {
  subscribed_ = answer.starts_with('*');
  refused_ = !subscribed_;
  std::string why;
  if (refused_) why = fmt::format("PSUBSCRIBE: {}", ErrorText(answer));
  // A new user of Redis 7 has no channels.
  if (answer.starts_with("-NOPERM")) {
    why += "; its user needs all channels: ACL SETUSER NAME allchannels";
    server_.NoteRelayRefused();
  }
  server_.NoteRelay(true, why);
  if (!subscribed_) return;
  const std::string before = std::exchange(broken_with_, {});
  if (!before.empty() && before == upstream_->run_id()) server_.NoteRelayDropped();
  const bool is_seamless = options_.other_relay_works && options_.other_relay_works();
  owes_gap_ = owes_gap_ || !is_seamless;
  SettleGap();
  subscriptions_.emplace(upstream_->output());
  if (options_.both_ways) StartPublisher();
  may_follow_ = true;
  if (options_.stored) BeginToFollow();
}

void UpstreamRelay::StartPublisher() {
  if (publisher_ != nullptr && !publisher_->ended()) return publisher_->Resume();
  publisher_ = nullptr;  // there is one session of that name
  publisher_ = std::make_unique<UpstreamPublisher>(broker_, server_, open_);
}

void UpstreamRelay::Publish(std::string_view channel, std::string_view payload) {
  if (publisher_ != nullptr && publisher_->TakeEcho(channel, payload)) return;
  wire::PublishView publish;
  publish.topic = TopicOfChannel(channel, &room_);
  publish.payload = payload;
  if (channel.size() > broker_.limits().topic_bytes_max) {
    return Reject(publish.topic, "the channel's name is longer than limits.topic_bytes");
  }
  const core::PublishOutcome outcome =
      broker_.PublishNamed(publish, core::Publisher::Trusted(kUpstreamPrincipal), ++last_sequence_);
  if (outcome.pending) {
    appending_.emplace(last_sequence_, publish.topic);
  } else if (outcome.ok() || outcome.delivered_in_doubt()) {
    server_.NoteHeard();
  } else {
    Reject(publish.topic, ErrorCodeText(outcome.error));
  }
}

void UpstreamRelay::OnSettled(const core::SettledAppend& settled) {
  for (const core::AppendPart& part : settled.parts) {
    for (uint32_t i = 0; i < part.count; ++i) {
      const core::PublishOutcome outcome = core::OutcomeOf(settled, part, i);
      const auto topic = appending_.extract(outcome.sequence);
      if (topic.empty()) continue;
      outcome.ok() ? server_.NoteHeard() : Reject(topic.mapped(), ErrorCodeText(outcome.error));
    }
  }
}

void UpstreamRelay::Reject(std::string_view topic, std::string_view why) {
  server_.NoteUnheard(why);
  broker_.LoseMessage(topic);
}

void UpstreamRelay::OnUpstreamLost(const UpstreamLoss& loss) {
  if (leaving_) return Connect(Duration(0));
  server_.NoteRelay(true, loss.why);
  if (subscribed_) broken_with_ = upstream_->run_id();
  switch (loss.kind) {
    case UpstreamLoss::Kind::kBroken:
      return Connect(kDialsEvery);
    case UpstreamLoss::Kind::kAway:
      return Connect(kDialsAgainAfter);
    default:
      return Connect(kRetryAfter);
  }
}

}  // namespace belfry::frontend::redis
