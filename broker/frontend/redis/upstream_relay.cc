// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/upstream_relay.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "broker/frontend/redis/request_writer.h"
#include "common/topic/channel.h"

namespace belfry::frontend::redis {
namespace {

constexpr Duration kRetryAfter = std::chrono::seconds(1);
// After a restart it is there before clients are, so that it hears what they have scripts publish:
// at first, and when the upstream was away for longer.
constexpr Duration kDialsEvery = std::chrono::milliseconds(10);
constexpr Duration kDialsAgainAfter = std::chrono::milliseconds(50);

}  // namespace

UpstreamRelay::UpstreamRelay(core::Broker& broker, UpstreamServer& server, const Options& options,
                             UpstreamOpen open)
    : broker_(broker),
      server_(server),
      options_(options),
      open_(std::move(open)),
      waiter_(broker.AddWaiter(*this)),
      messages_(options.message_bytes_max) {
  broker_.JoinIntake(*this);
}

UpstreamRelay::~UpstreamRelay() {
  broker_.LeaveIntake(*this);
  broker_.RemoveWaiter(waiter_);
}

void UpstreamRelay::SetActive(bool active) {
  if (pinged_ != 0 && std::exchange(is_late_, true)) TellWaiting(waiting_.size());
  if (std::exchange(active_, active) == active) {
    if (publisher_ != nullptr && publisher_->ended()) SendToo();
    // Its rules may have changed.
    if (active_ && refused_) Connect(Duration(0));
    return;
  }
  if (!active) server_.NoteRelay(false, {});
  Connect(Duration(0));
}

void UpstreamRelay::Connect(Duration pause) {
  TellWaiting(waiting_.size());
  subscribed_ = refused_ = false;
  publisher_ = nullptr;
  scanner_ = {};
  beginning_.clear();
  reply_bytes_ = 0;
  upstream_ = nullptr;
  if (!active_) return;
  upstream_ = open_({.name = std::string(kRelayName), .dials_every = kDialsEvery}, pause, *this);
  upstream_->SetReading(broker_.intake_open());
  constexpr std::string_view kAll[] = {"PSUBSCRIBE", "*"};
  AppendRequest(upstream_->output(), kAll);
  upstream_->Send();
}

void UpstreamRelay::MoveTo(std::string_view run_id) {
  if (upstream_ != nullptr) upstream_->MoveTo(run_id);
}

void UpstreamRelay::AwaitMessages(std::function<void()> done) {
  if (!subscribed_) return done();
  waiting_.push_back(std::move(done));
  if (pinged_ == 0) Ping();
}

void UpstreamRelay::Ping() {
  constexpr std::string_view kPing[] = {"PING"};
  AppendRequest(upstream_->output(), kPing);
  upstream_->Send();
  pinged_ = waiting_.size();
  is_late_ = false;
}

void UpstreamRelay::TellWaiting(size_t count) {
  pinged_ = 0;
  for (; count != 0; --count) {
    const std::function<void()> done = std::move(waiting_.front());
    waiting_.pop_front();
    done();
  }
}

// ---- in

bool UpstreamRelay::OnUpstreamBytes(std::string_view bytes) {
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
  // Messages have the form of requests.
  messages_.Feed(reply);
  if (messages_.Next() == RequestReader::Outcome::kRequest) {
    const auto words = messages_.arguments();
    if (words.size() == 4 && words[0] == "pmessage") Publish(words[2], words[3]);
    if (words.size() == 2 && words[0] == "pong") {
      TellWaiting(pinged_);
      if (!waiting_.empty()) Ping();
    }
  }
  messages_.Keep();
}

void UpstreamRelay::TakeAnswer(std::string_view answer) {
  subscribed_ = answer.starts_with('*');
  refused_ = !subscribed_;
  std::string why;
  if (refused_) why = fmt::format("PSUBSCRIBE: {}", answer.substr(1, answer.find('\r') - 1));
  // A new user of Redis 7 has no channels.
  if (answer.starts_with("-NOPERM")) {
    why += "; its user needs all channels: ACL SETUSER NAME allchannels";
  }
  server_.NoteRelay(true, why);
  if (subscribed_ && options_.both_ways) SendToo();
}

void UpstreamRelay::SendToo() {
  publisher_ = nullptr;  // there is one session of that name
  publisher_ = std::make_unique<UpstreamPublisher>(broker_, server_, open_);
}

void UpstreamRelay::Publish(std::string_view channel, std::string_view payload) {
  if (publisher_ != nullptr && publisher_->TakeEcho(channel, payload)) return;
  if (channel.size() > broker_.limits().topic_bytes_max) {
    return server_.NoteUnheard("the channel's name is longer than limits.topic_bytes");
  }
  wire::PublishView publish;
  publish.topic = TopicOfChannel(channel, &room_);
  publish.payload = payload;
  const core::PublishOutcome outcome =
      broker_.PublishNamed(publish, core::Publisher::Trusted(kUpstreamPrincipal), ++last_sequence_);
  if (!outcome.pending) Note(outcome);
}

void UpstreamRelay::OnSettled(const core::SettledAppend& settled) {
  for (const core::AppendPart& part : settled.parts) {
    for (uint32_t i = 0; i < part.count; ++i) Note(core::OutcomeOf(settled, part, i));
  }
}

void UpstreamRelay::Note(const core::PublishOutcome& outcome) {
  if (outcome.ok()) return server_.NoteHeard();
  server_.NoteUnheard(ErrorCodeText(outcome.error));
}

void UpstreamRelay::OnUpstreamLost(const UpstreamLoss& loss) {
  server_.NoteRelay(true, loss.why);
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
