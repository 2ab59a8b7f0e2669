// SPDX-License-Identifier: Apache-2.0
//
// The relay between a model of Redis and subscribers that come and go. A subscriber gets each
// message that is published after its confirmation once and in order, or a gap. Without a fault it
// gets no gap. After malformed replies, the next connection relays again.
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/frontend/redis/upstream_relay.h"
#include "tests/fuzz/model_redis.h"
#include "tests/fuzz/stretched_text.h"
#include "tests/support/api_context.h"
#include "tests/support/fake_upstream.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/recording_sink.h"

namespace belfry::frontend::redis {
namespace {

using test::ByteSource;

constexpr size_t kAll = std::numeric_limits<size_t>::max();
constexpr size_t kRelayedBytesMax = 200;
constexpr std::array<const char*, 3> kChannels = {"a", "a.x", "b"};

struct Interest {
  FilterView filter;
  // Whether the filter matches each of kChannels.
  std::array<bool, kChannels.size()> matches;
};
constexpr std::array<Interest, 7> kInterests = {{
    {{FilterKind::kLiteral, "a"}, {true, false, false}},
    {{FilterKind::kLiteral, "a.x"}, {false, true, false}},
    {{FilterKind::kLiteral, "b"}, {false, false, true}},
    {{FilterKind::kWildcard, "a.*"}, {false, true, false}},
    {{FilterKind::kWildcard, "a.>"}, {false, true, false}},
    {{FilterKind::kGlob, "a*"}, {true, true, false}},
    {{FilterKind::kGlob, "*"}, {true, true, true}},
}};

// The steps of a run, which each failure prints.
class Trace {
 public:
  void Add(std::string_view what, std::string_view detail = {}) {
    text_.append("\n").append(what).append(" ");
    for (const char c : detail.substr(0, 300)) {
      if (c != '\n') text_ += c == '\r' ? '|' : c;
    }
  }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

// A session with one subscription, and the messages that it is still owed.
class Subscriber {
 public:
  Subscriber(core::Broker& broker, const Interest& interest, Trace& trace)
      : interest_(interest), trace_(trace), session_(broker.OpenInternal(sink_, {})) {
    trace_.Add("subscribe", interest.filter.text);
    session_->Subscribe(1, interest.filter, core::OverflowPolicy::kDropOldest);
  }

  void OnPublished(size_t channel, uint64_t number) {
    if (is_confirmed_ && interest_.matches.at(channel)) owed_.insert(number);
  }

  void Read(const test::ModelRedis& redis, bool may_lose) {
    for (const std::string& event : sink_.Take()) {
      trace_.Add(interest_.filter.text, event);
      if (event == "subscribed 1") {
        is_confirmed_ = true;
      } else if (event.starts_with("gap")) {
        EXPECT_TRUE(may_lose) << "a gap without a fault" << trace_.text();
        OnGap(event.substr(event.rfind('=') + 1), redis);
      } else if (event != "heartbeat") {
        OnMessage(std::stoull(event.substr(event.find('=') + 1)));
      }
    }
  }

  void ExpectNothingOwed() {
    EXPECT_TRUE(is_confirmed_) << interest_.filter.text << trace_.text();
    EXPECT_LE(owed_.size(), counted_in_gaps_)
        << interest_.filter.text << " lost " << testing::PrintToString(owed_) << trace_.text();
    owed_.clear();
    counted_in_gaps_ = 0;
  }

 private:
  void OnMessage(uint64_t number) {
    EXPECT_GT(number, last_) << trace_.text();
    last_ = number;
    owed_.erase(number);
  }

  // A gap of unknown size does not cover a message that Redis has yet to send.
  void OnGap(const std::string& count, const test::ModelRedis& redis) {
    if (count == "?") {
      std::erase_if(owed_, [&redis](uint64_t number) { return !redis.Holds(number); });
    } else {
      counted_in_gaps_ += std::stoull(count);
    }
  }

  const Interest& interest_;
  Trace& trace_;
  test::RecordingSink sink_;
  const std::unique_ptr<core::Session> session_;
  bool is_confirmed_ = false;
  std::set<uint64_t> owed_;
  size_t counted_in_gaps_ = 0;
  uint64_t last_ = 0;
};

UpstreamRelay::Options OptionsFrom(ByteSource& source) {
  UpstreamRelay::Options options{.message_bytes_max = kRelayedBytesMax};
  if (source.Below(8) == 7) return options;
  std::vector<Filter> stored;
  if (source.Flag()) stored.push_back({FilterKind::kWildcard, "a.*"});
  options.stored = [stored] { return stored; };
  return options;
}

class RelayRun {
 public:
  RelayRun(test::HandDrivenNode& node, ByteSource& source)
      : node_(node),
        source_(source),
        options_(OptionsFrom(source)),
        relay_(node.broker(), server_, options_,
               [this](const UpstreamState& state, Duration pause, Upstream::User& user) {
                 trace_.Add("connect");
                 redis_.Disconnect();
                 return std::make_unique<test::FakeUpstream>(state, pause, user, &upstream_);
               }) {}

  void Run() {
    Recover();
    const bool has_faults = source_.Below(4) != 0;
    while (!source_.done() && !testing::Test::HasFailure()) {
      if (has_faults && source_.Below(8) == 0) {
        InjectFault();
      } else {
        Step();
      }
      Settle();
    }
    RecoverAndCheck();
    DropSubscribers();
    redis_.set_disk_full(false);
    Recover();
    // Only the pattern of replay topics, or the subscription to all channels, is left.
    if (redis_.has_refused_for_good()) return;
    EXPECT_EQ(redis_.subscriptions(), options_.stored ? options_.stored().size() : 1)
        << trace_.text();
  }

 private:
  void DropSubscribers() {
    for (std::optional<Subscriber>& subscriber : subscribers_) subscriber.reset();
  }

  void Step() {
    const size_t kind = source_.Below(32);
    if (kind < 10) return Publish(0);
    if (kind < 16) return redis_.Execute(1 + source_.Below(3));
    if (kind < 24) return Deliver(redis_.Send(source_.Byte()));
    if (kind == 31) return RecoverAndCheck();
    if (kind == 30) {
      ++waiting_;
      return relay_.AwaitMessages([this] { --waiting_; });
    }
    std::optional<Subscriber>& subscriber = subscribers_.at(source_.Below(subscribers_.size()));
    if (subscriber) return subscriber.reset();
    subscriber.emplace(node_.broker(), source_.Pick(kInterests), trace_);
  }

  void InjectFault() {
    may_lose_ = true;
    const size_t kind = source_.Below(16);
    // A tick is a fault because Redis need not have answered by then.
    if (kind < 4) return Tick();
    if (kind < 6) return PassSilentSeconds(source_.Below(20));
    if (kind < 8) return redis_.set_busy(source_.Flag());
    if (kind == 8) return redis_.set_disk_full(source_.Flag());
    if (kind < 11) return Publish(kRelayedBytesMax - 64 + source_.Below(128));
    if (kind == 11) return Break();
    if (kind == 12) return DeliverMalformed();
    if (kind == 13) return redis_.set_restricted(source_.Below(4) == 0);
    is_active_ = source_.Flag();
    Tick();
  }

  void Publish(size_t size) {
    const size_t channel = source_.Below(kChannels.size());
    redis_.Publish(kChannels.at(channel), ++published_, size);
    trace_.Add("publish " + std::to_string(published_), kChannels.at(channel));
    for (std::optional<Subscriber>& subscriber : subscribers_) {
      if (subscriber) subscriber->OnPublished(channel, published_);
    }
  }

  void Deliver(const std::string& bytes) {
    if (upstream_ == nullptr || bytes.empty()) return;
    trace_.Add("<", bytes);
    EXPECT_TRUE(upstream_->user.OnUpstreamBytes(bytes)) << trace_.text();
  }

  // The subscribers leave first, because the bytes may happen to form a message.
  void DeliverMalformed() {
    constexpr std::array<std::string_view, 12> kTokens = {"*3\r\n$7\r\nmessage\r\n",
                                                          "*4\r\n",
                                                          "*1\r\n",
                                                          "$1\r\na\r\n",
                                                          "$300\r\n",
                                                          "$-1\r\n",
                                                          ":1\r\n",
                                                          "$",
                                                          "\r\n",
                                                          "9",
                                                          "-ERR",
                                                          "+PONG\r\n"};
    DropSubscribers();
    if (upstream_ == nullptr) return;
    std::string bytes = test::StretchedText(source_, kTokens);
    bytes.resize(bytes.size() + source_.Byte(), 'x');
    trace_.Add("< malformed", bytes);
    const size_t cut = source_.Byte() % (bytes.size() + 1);
    if (upstream_->user.OnUpstreamBytes(bytes.substr(0, cut))) {
      upstream_->user.OnUpstreamBytes(bytes.substr(cut));
    }
    Break();
  }

  void Break() {
    if (upstream_ != nullptr) upstream_->user.OnUpstreamLost({UpstreamLoss::Kind::kBroken, "lost"});
  }

  void Tick() {
    node_.clock.Advance(std::chrono::seconds(1));
    node_.Settle();
    trace_.Add("tick", is_active_ ? "active" : "inactive");
    relay_.SetActive(is_active_);
  }

  void PassSilentSeconds(size_t seconds) {
    for (; seconds != 0; --seconds) {
      Tick();
      Settle();
    }
  }

  void Settle() {
    node_.Settle();
    if (upstream_ == nullptr) {
      redis_.Disconnect();
    } else {
      const std::string requests = test::TakeText(upstream_->output());
      if (!requests.empty()) trace_.Add(">", requests);
      redis_.Receive(requests);
    }
    for (std::optional<Subscriber>& subscriber : subscribers_) {
      if (subscriber) subscriber->Read(redis_, may_lose_);
    }
  }

  void Exchange() {
    Settle();
    for (int round = 0; round < 100 && !redis_.idle(); ++round) {
      redis_.Execute(kAll);
      Deliver(redis_.Send(kAll));
      Settle();
    }
    EXPECT_TRUE(redis_.idle()) << "the relay sends requests without end" << trace_.text();
  }

  // Ends all faults that pass, and gives the relay two seconds.
  void Recover() {
    redis_.set_busy(false);
    is_active_ = true;
    Exchange();
    for (int second = 0; second < 2; ++second) {
      Tick();
      Exchange();
    }
  }

  void RecoverAndCheck() {
    Recover();
    EXPECT_EQ(waiting_, 0) << trace_.text();
    for (std::optional<Subscriber>& subscriber : subscribers_) {
      if (subscriber) subscriber->ExpectNothingOwed();
    }
  }

  test::HandDrivenNode& node_;
  ByteSource& source_;
  test::ApiContext api_{node_};
  UpstreamServer server_{{.address = "127.0.0.1:1"}, api_.log, node_.clock};
  Trace trace_;
  test::ModelRedis redis_;
  test::FakeUpstream* upstream_ = nullptr;
  int waiting_ = 0;
  const UpstreamRelay::Options options_;
  UpstreamRelay relay_;
  std::array<std::optional<Subscriber>, 4> subscribers_;
  bool is_active_ = true;
  bool may_lose_ = false;
  uint64_t published_ = 0;
};

}  // namespace
}  // namespace belfry::frontend::redis

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  belfry::test::HandDrivenNode node;
  belfry::test::ByteSource source({data, size});
  belfry::frontend::redis::RelayRun(node, source).Run();
  node.Settle();
  EXPECT_EQ(node.interest.size(), 0u);
  return 0;
}
