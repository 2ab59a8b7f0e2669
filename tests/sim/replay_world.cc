// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/replay_world.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/core/message/value_change.h"
#include "common/check.h"
#include "common/wire/header_block.h"
#include "tests/sim/prng.h"
#include "tests/sim/replay_reader.h"
#include "tests/sim/replay_truth.h"
#include "tests/sim/replay_values.h"
#include "tests/support/replay_node.h"

namespace belfry::sim {
namespace {

using core::ReplayStart;

constexpr size_t kSteps = 600;
constexpr size_t kHealRounds = 20'000;

// Publishes batches, some late, some again.
class Publisher final : public core::AppendWaiter {
 public:
  // `values`: null if messages only set values.
  Publisher(size_t number, test::ReplayNode& node, ReplayTruth& truth, ReplayValues* values,
            Prng& prng, const std::vector<std::string>& topics)
      : number_(number),
        node_(node),
        truth_(truth),
        values_(values),
        prng_(prng),
        topics_(topics),
        producer_(std::string(15, 'p') + std::to_string(number)) {}
  ~Publisher() override { Leave(); }

  void Publish(size_t payload_bytes) {
    Batch batch;
    batch.first_sequence = next_sequence_;
    for (size_t i = prng_.Between(1, 5); i > 0; --i) {
      std::string payload = std::to_string(number_) + "." + std::to_string(next_sequence_++);
      const ReplayValues::Change change = ChangeOf(payload);
      // The label of a removal or an addition goes into a header, and those are short.
      if (!change.removes && change.add == 0) {
        payload.resize(std::max(payload.size(), payload_bytes), '.');
      }
      batch.messages.emplace_back(topics_[prng_.Below(topics_.size())], std::move(payload));
    }
    batches_.push_back(std::move(batch));
    // A batch that a broken connection held up.
    if (!prng_.OneIn(10)) Send(batches_.back());
  }
  // The window of the log is 256 batches.
  void Retry() {
    const size_t back = prng_.Between(1, std::min<size_t>(batches_.size(), 100));
    for (size_t i = batches_.size() - back; i < batches_.size(); ++i) Send(batches_[i]);
  }
  void SendLate() {
    for (Batch& batch : batches_) {
      if (batch.sent == 0) Send(batch);
    }
  }
  void CheckAllSettled() const {
    for (const auto& [sequence, sent] : unsettled_) {
      if (sent > 0) truth_.Fail("I13: sequence " + std::to_string(sequence) + " has no outcome");
    }
  }
  bool idle() const { return batches_.empty(); }

  void OnSettled(const core::SettledAppend& settled) override {
    for (const core::AppendPart& part : settled.parts) {
      for (uint32_t i = 0; i < part.count; ++i) {
        const core::PublishOutcome outcome = core::OutcomeOf(settled, part, i);
        --unsettled_[outcome.sequence];
        const auto& [topic, payload] = Find(outcome.sequence);
        // The sum of a repeated addition is unknown once retention has removed its message.
        const bool may_be_unknown =
            ChangeOf(payload).add != 0 && node_.catalog().settings().retain_age != Duration(0);
        if (outcome.ok()) {
          truth_.Says(topic, outcome.position, payload);
          if (values_ != nullptr) values_->CheckOutcome(topic, outcome.position, part.sum);
        } else if (outcome.error != ErrorCode::kSequenceTooOld || !may_be_unknown) {
          truth_.Fail("I13: " + std::string(ErrorCodeName(outcome.error)) + " for " + payload);
        }
      }
    }
  }

 private:
  struct Batch {
    uint64_t first_sequence = 0;
    std::vector<std::pair<std::string, std::string>> messages;
    int sent = 0;
  };

  ReplayValues::Change ChangeOf(const std::string& label) const {
    return values_ == nullptr ? ReplayValues::Change() : values_->ChangeOf(label);
  }
  void Send(Batch& batch) {
    ++batch.sent;
    // Another connection, perhaps on another reactor.
    const size_t reactor = prng_.Below(node_.node().brokers.size());
    core::Broker& broker = node_.broker(reactor);
    const uint64_t waiter = broker.AddWaiter(*this);
    waiters_.emplace_back(&broker, waiter);
    uint64_t sequence = batch.first_sequence;
    for (const auto& [topic, payload] : batch.messages) {
      wire::PublishView message = test::Message(topic, payload);
      const std::string key = ReplayTruth::KeyOf(payload);
      message.key = key;
      const ReplayValues::Change change = ChangeOf(payload);
      wire::HeaderBlock headers;
      if (change.removes || change.add != 0) {
        headers.Add(ReplayTruth::kLabelHeader, std::exchange(message.payload, {}));
      }
      if (change.add != 0) headers.Add(kValueAddHeader, std::to_string(change.add));
      if (change.ttl != Duration(0)) {
        headers.Add(kValueTtlHeader, std::to_string(change.ttl.count()) + "ns");
      }
      message.headers = headers.view();
      const auto outcome = broker.Publish(message, core::Publisher::Trusted(), sequence);
      if (!outcome.pending) truth_.Fail("I13: not taken for the log: " + payload);
      ++unsettled_[sequence++];
    }
    broker.SendAppends(waiter, producer_);
  }
  const std::pair<std::string, std::string>& Find(uint64_t sequence) const {
    for (auto batch = batches_.rbegin(); batch != batches_.rend(); ++batch) {
      if (sequence >= batch->first_sequence) {
        return batch->messages[sequence - batch->first_sequence];
      }
    }
    BELFRY_CHECK(false);
    std::unreachable();
  }
  void Leave() {
    for (auto& [broker, waiter] : waiters_) broker->RemoveWaiter(waiter);
  }

  const size_t number_;
  test::ReplayNode& node_;
  ReplayTruth& truth_;
  ReplayValues* const values_;
  Prng& prng_;
  const std::vector<std::string>& topics_;
  const std::string producer_;
  uint64_t next_sequence_ = 1;
  std::vector<Batch> batches_;
  std::map<uint64_t, int> unsettled_;
  std::vector<std::pair<core::Broker*, uint64_t>> waiters_;
};

class World {
 public:
  World(uint64_t seed, ReplayTraffic traffic)
      : prng_(seed),
        node_({.reactors = prng_.Between(1, 3),
               .limits = {.grace = std::chrono::seconds(30), .resume_window_bytes = 64 << 10}}) {
    for (size_t i = prng_.Between(1, 4); i > 0; --i) topics_.push_back("log." + std::to_string(i));
    if (traffic == ReplayTraffic::kValues) {
      values_ = std::make_unique<ReplayValues>(node_, truth_, prng_);
      // By age, so that ReplayValues reads each message before it is removed.
      if (!prng_.OneIn(4)) {
        node_.catalog().settings().retain_age = std::chrono::milliseconds(prng_.Between(1, 60));
      }
    } else if (prng_.OneIn(2)) {
      node_.catalog().settings().retain_messages = prng_.Between(3, 60);
    }
    node_.catalog().settings().keys = 10;
    // A few runs fill queues.
    payload_bytes_ = prng_.OneIn(4) ? 60'000 : 0;
    for (size_t i = 0; i < 2; ++i) {
      publishers_.push_back(
          std::make_unique<Publisher>(i, node_, truth_, values_.get(), prng_, topics_));
    }
    const auto look_up = [this](const std::string& name) {
      const auto topic = node_.log().Find(name);
      if (!topic) return ReplayReader::LogState{};
      return ReplayReader::LogState{topic->epoch(), topic->floor(), topic->head()};
    };
    static constexpr ReplayStart::At kStarts[] = {ReplayStart::At::kEarliest, ReplayStart::At::kNow,
                                                  ReplayStart::At::kLastN};
    for (size_t i = 0; i < 4; ++i) {
      const bool literal = prng_.OneIn(2);
      const FilterView filter =
          literal ? FilterView{FilterKind::kLiteral, topics_[prng_.Below(topics_.size())]}
                  : FilterView{FilterKind::kWildcard, "log.>"};
      const ReplayStart::At at = values_ ? ReplayStart::At::kState : kStarts[prng_.Below(3)];
      readers_.push_back(std::make_unique<ReplayReader>(i, truth_, look_up, topics_, filter, at,
                                                        prng_.Between(1, 10), prng_.Between(1, 8)));
      if (values_) readers_.back()->KeepMirror(*values_);
    }
    // One wants a key, the other begins with the latest of all.
    const FilterView one = {FilterKind::kLiteral, topics_.front()};
    readers_.push_back(std::make_unique<ReplayReader>(
        4, truth_, look_up, topics_, one, kStarts[prng_.Below(2)], 0, prng_.Between(1, 8), "1"));
    readers_.push_back(std::make_unique<ReplayReader>(
        5, truth_, look_up, topics_, FilterView{FilterKind::kWildcard, "log.>"},
        ReplayStart::At::kState, 0, prng_.Between(1, 8)));
    if (values_) readers_.back()->KeepMirror(*values_);
    replaces_ = prng_.OneIn(4);
  }

  ReplayResult Run() {
    for (size_t step = 0; step < kSteps && !truth_.violation(); ++step) {
      Step();
      if (values_) PassTime(std::chrono::milliseconds(prng_.OneIn(8) ? prng_.Between(1, 10) : 0));
    }
    if (!truth_.violation()) Heal();
    ReplayResult result = counts_;
    result.violation = truth_.violation();
    for (const auto& reader : readers_) {
      result.delivered += reader->delivered();
      result.chunks += reader->chunks();
      result.gaps += reader->gaps();
      result.resets += reader->resets();
      result.comparisons += reader->comparisons();
    }
    if (values_) {
      result.additions = values_->additions();
      result.expiries = values_->expiries();
    }
    return result;
  }

 private:
  void Step() {
    ReplayReader& reader = *readers_[prng_.Below(readers_.size())];
    Publisher& publisher = *publishers_[prng_.Below(publishers_.size())];
    switch (prng_.Below(16)) {
      case 0:
      case 1:
      case 2:
        publisher.Publish(payload_bytes_);
        break;
      case 3:
        if (!publisher.idle() && prng_.OneIn(4)) {
          publisher.Retry();
          ++counts_.retries;
        }
        break;
      case 4:
      case 5:
        node_.commits.RunOne();
        break;
      case 6:
      case 7:
        node_.reads.RunOne();
        break;
      case 8:
      case 9:
      case 10: {
        const size_t reactor = prng_.Below(node_.node().brokers.size());
        if (prng_.OneIn(2)) node_.DrainInlet(reactor);
        node_.node().Turn(reactor);
        break;
      }
      case 11:
      case 12:
        reader.Take(prng_.Between(1, 6));
        break;
      case 13:
        Reconnect(reader);
        break;
      case 14:
        reader.set_stalled(prng_.OneIn(2));
        break;
      case 15:
        if (prng_.OneIn(3)) reader.Shed();
        if (replaces_ && prng_.OneIn(20)) {
          const std::string& topic = topics_[prng_.Below(topics_.size())];
          for (const auto& each : readers_) each->OnReplacing(topic);
          node_.log().Delete(topic, {});
          node_.catalog().RaiseVersion();
        }
        break;
    }
  }

  // Some expired values are removed at once, and others stay in the log for a while.
  void PassTime(Duration time) {
    for (const std::string& topic : topics_) values_->Follow(topic, /*trimmed=*/false);
    if (time == Duration(0)) return;
    node_.node().clock.Advance(time);
    const bool trims = prng_.OneIn(2);
    if (trims) node_.log().Trim({});
    for (const std::string& topic : topics_) values_->Follow(topic, trims);
  }

  void Reconnect(ReplayReader& reader) {
    if (!opened_[&reader]) {
      opened_[&reader] = true;
      return reader.Open(node_.broker(prng_.Below(node_.node().brokers.size())));
    }
    if (reader.attended()) {
      if (prng_.OneIn(3)) reader.Break();
      return;
    }
    if (prng_.OneIn(2) && reader.Resume()) {
      ++counts_.resumes;
    } else {
      reader.Open(node_.broker(prng_.Below(node_.node().brokers.size())));
      ++counts_.reopened;
    }
  }

  // Everybody is here, and everything goes on until nothing more comes. A last message of each
  // topic tells whoever stands in a log that is gone.
  void Heal() {
    for (const auto& publisher : publishers_) publisher->SendLate();
    for (const auto& reader : readers_) {
      if (!reader->attended()) reader->Open(node_.broker());
      reader->set_stalled(false);
    }
    Rest();
    // Nobody needs another message to get what is there; but for a topic that is gone.
    if (!replaces_) {
      for (const auto& reader : readers_) reader->CheckComplete();
    }
    for (size_t i = 0; i < 40; ++i) publishers_[0]->Publish(0);
    publishers_[0]->SendLate();
    Rest();
    for (const auto& reader : readers_) reader->CheckComplete();
    for (const auto& publisher : publishers_) publisher->CheckAllSettled();
  }

  void Rest() {
    uint64_t before = 0;
    size_t quiet = 0;
    for (size_t round = 0; round < kHealRounds; ++round) {
      if (values_) PassTime(std::chrono::milliseconds(5));
      node_.Settle();
      uint64_t now = 0;
      for (const auto& reader : readers_) {
        reader->Take(1000);
        now += reader->delivered() + reader->gaps() + reader->resets();
      }
      if (values_) now += values_->expiries();
      quiet = now == before ? quiet + 1 : 0;
      if (quiet > 10) return;
      before = now;
    }
    truth_.Fail("I17: it does not come to rest");
  }

  Prng prng_;
  ReplayTruth truth_;
  test::ReplayNode node_;
  std::vector<std::string> topics_;
  // Null with ReplayTraffic::kMessages.
  std::unique_ptr<ReplayValues> values_;
  size_t payload_bytes_ = 0;
  bool replaces_ = false;
  ReplayResult counts_;
  std::map<const ReplayReader*, bool> opened_;
  // Before the node goes they are gone.
  std::vector<std::unique_ptr<Publisher>> publishers_;
  std::vector<std::unique_ptr<ReplayReader>> readers_;
};

}  // namespace

ReplayResult RunReplaySeed(uint64_t seed, ReplayTraffic traffic) {
  return World(seed, traffic).Run();
}

}  // namespace belfry::sim
