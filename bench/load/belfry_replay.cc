// SPDX-License-Identifier: Apache-2.0
#include "bench/load/belfry_replay.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace belfry::bench {
namespace {

using std::chrono::milliseconds;

// What the library keeps beside a payload.
constexpr size_t kMessageBytes = 512;

std::string WhatToConfigure(const std::string& topic) {
  const std::string above = topic.substr(0, topic.rfind('.'));
  return fmt::format(
      "{} is not a replay topic, so it cannot store messages; enable replay with belfry topic set "
      "'{}.>' --wildcard --replay disk, or in [[topics]] in the broker's configuration",
      topic, above);
}

}  // namespace

class BelfryReplaySystem::Wire final : public DurableWire {
 public:
  Wire(const ReplayPlan& plan, uint32_t index, std::unique_ptr<Client> client,
       Settlements& settlements, Duration timeout, const ValuesLoad& values)
      : plan_(plan), index_(index), has_keys_(values.idempotency_keys), settlements_(settlements), client_(std::move(client)) {
    options_.ack = plan.load().stored ? AckLevel::kStored : AckLevel::kAccepted;
    options_.timeout = Millis(timeout);
    if (!values.ttl.empty()) options_.headers.emplace_back("belfry-ttl", values.ttl);
    first_ = options_;
    first_.ack = AckLevel::kStored;
    for (uint32_t topic = 0; topic < plan.load().topics; ++topic) {
      topics_.push_back(plan.TopicName(topic));
    }
  }

  Client& client() { return *client_; }

  void Publish(uint32_t topic, uint64_t number, std::string_view payload) override {
    PublishOptions& options = number == 0 ? first_ : options_;
    if (plan_.load().keys != 0) options.key = plan_.KeyOf(index_, number);
    if (has_keys_) options.idempotency_key = fmt::format("{}-{}", index_, number);
    if (plan_.Window() == 1) {
      return Take(number, client_->PublishAndWait(topics_[topic], payload, options));
    }
    // Small enough to need no allocation in a std::function.
    client_->Publish(topics_[topic], payload, options,
                     [this, number](const PublishResult& outcome) { Take(number, outcome); });
  }

  void Await(uint64_t settled) override { settlements_.Await(settled, kAwaitStep); }

 private:
  void Take(uint64_t number, const PublishResult& outcome) {
    switch (outcome.kind) {
      case PublishResult::Kind::kOk:
        return settlements_.Settle(number, Settled::kOk);
      case PublishResult::Kind::kFailed:
        if (outcome.error.code == Error::kNoReplay) {
          settlements_.Refuse(WhatToConfigure(topics_[0]));
        }
        return settlements_.Settle(number, Settled::kFailed);
      case PublishResult::Kind::kUnknown:
        return settlements_.Settle(number, Settled::kUnknown);
    }
  }

  const ReplayPlan& plan_;
  const uint32_t index_;
  const bool has_keys_;
  Settlements& settlements_;
  std::vector<std::string> topics_;
  PublishOptions options_;
  // A live topic would accept, too; it cannot store.
  PublishOptions first_;
  // Last: its end waits for the callbacks above.
  std::unique_ptr<Client> client_;
};

BelfryReplaySystem::BelfryReplaySystem(BelfryDoor door, ValuesLoad values)
    : door_(std::move(door)), values_(std::move(values)) {}
BelfryReplaySystem::~BelfryReplaySystem() = default;

Status BelfryReplaySystem::Connect(const ReplayPlan& plan, const AllSettlements& settlements,
                                   Duration patience) {
  plan_ = &plan;
  start_ = plan.load().keys == 0 ? Start::Earliest() : Start::State();
  const SystemClock clock;
  const Instant deadline = clock.Now() + patience;
  const auto left = [&] { return std::max(Millis(deadline - clock.Now()), milliseconds(1)); };
  for (uint32_t i = 0; i < plan.load().publishers; ++i) {
    ClientOptions options = door_.options(i);
    options.publish_in_flight_bytes_max = std::max<size_t>(
        kInFlightBytes, 2 * plan.Window() * (plan.load().payload_bytes + kMessageBytes));
    auto client = MakeClient(door_, std::move(options));
    if (!client.ok()) return client.status();
    wires_.push_back(std::make_unique<Wire>(plan, i, *std::move(client), *settlements[i], patience,
                                            values_));
  }
  for (uint32_t i = 0; i < plan.load().readers; ++i) {
    auto client = MakeClient(door_, door_.options(wires_.size() + i));
    if (!client.ok()) return client.status();
    readers_.push_back(*std::move(client));
  }
  for (size_t i = 0; i < wires_.size() + readers_.size(); ++i) {
    Client& client = i < wires_.size() ? wires_[i]->client() : *readers_[i - wires_.size()];
    if (!client.WaitUntilConnected(left())) return Unavailable(door_.explain_absence(i));
  }
  return Status();
}

DurableWire& BelfryReplaySystem::PublisherWire(uint32_t index) { return *wires_[index]; }

Status BelfryReplaySystem::StartReading(const ReadTallies& tallies) {
  for (size_t i = 0; i < readers_.size(); ++i) {
    ReadTally* const tally = tallies[i].get();
    if (values_.get_batch != 0) {
      getters_.emplace_back([this, i, tally] { GetValues(*readers_[i], *tally); });
      continue;
    }
    SubscribeOptions options;
    options.start = start_;
    options.on_gap = [tally](const Gap&) { tally->NoteGap(); };
    subscriptions_.push_back(readers_[i]->Subscribe(
        Literal(plan_->name()), [tally](const Message& message) { tally->Take(message.payload()); },
        std::move(options)));
  }
  return Status();
}

void BelfryReplaySystem::GetValues(Client& client, ReadTally& tally) const {
  FetchOptions options;
  options.start = Start::State();
  const uint32_t publishers = std::max(1U, plan_->load().publishers);
  for (uint64_t next = 0; next < tally.wanted();) {
    options.keys.clear();
    for (; options.keys.size() < values_.get_batch && next < tally.wanted(); ++next) {
      options.keys.push_back(
          plan_->KeyOf(static_cast<uint32_t>(next % publishers), next / publishers));
    }
    const FetchResult result =
        client.Fetch(plan_->name(), options, [&](const Message& message) {
          tally.Take(message.payload());
          return true;
        });
    if (!result.ok()) return tally.NoteGap();
  }
}

void BelfryReplaySystem::Disconnect() {
  getters_.clear();
  for (Subscription& subscription : subscriptions_) subscription.Unsubscribe();
  subscriptions_.clear();
  readers_.clear();
  wires_.clear();
}

}  // namespace belfry::bench
