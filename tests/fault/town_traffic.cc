// SPDX-License-Identifier: Apache-2.0
#include "tests/fault/town_traffic.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <utility>

#include "tests/fault/replay_traffic.h"
#include "tests/fault/traffic.h"

namespace belfry::test {
namespace {

using std::chrono::seconds;

// Few enough that a broken session has little under way.
constexpr uint64_t kUnsettledMax = 64;

}  // namespace

TownTraffic::TownTraffic(Town& town, TownPlan plan)
    : plan_(std::move(plan)), padding_(plan_.payload_bytes, ' ') {
  for (int node = 0; node < (plan_.nodes > 0 ? plan_.nodes : town.size()); ++node) {
    ClientOptions options = QuickOptions(town.address(node));
    options.executor = executor_;
    Speaker& speaker = *speakers_.emplace_back(std::make_unique<Speaker>());
    speaker.topic = plan_.name + "." + Town::Name(node);
    speaker.client = Client::Create(options);
    listeners_.push_back(Client::Create(options));
  }
}

TownTraffic::~TownTraffic() {
  stopping_ = true;
  if (thread_.joinable()) thread_.join();
}

bool TownTraffic::Start() {
  for (int from = 0; from < static_cast<int>(speakers_.size()); ++from) {
    for (int to = 0; to < static_cast<int>(speakers_.size()); ++to) {
      const std::string& topic = speakers_[static_cast<size_t>(from)]->topic;
      Flow& flow = *flows_.emplace_back(std::make_unique<Flow>(from, to, topic));
      SubscribeOptions options;
      options.on_gap = [&flow](const Gap& gap) { flow.delivered.OnGap(gap); };
      flow.subscription = subscriber(to).Subscribe(
          Literal(topic), [&flow](const Message& message) { flow.delivered.OnMessage(message); },
          std::move(options));
    }
  }
  for (const auto& flow : flows_) {
    if (!flow->subscription.WaitUntilConfirmed(seconds(60))) {
      ADD_FAILURE() << "not confirmed: " << flow->delivered.topic() << " at "
                    << Town::Name(flow->to);
      return false;
    }
  }
  thread_ = std::thread([this] { Run(); });
  return true;
}

void TownTraffic::PublishOne(Speaker& speaker) {
  const uint64_t number = speaker.published.Invoke();
  PublishOptions options;
  options.timeout = seconds(60);
  speaker.client->Publish(speaker.topic, std::to_string(number) + padding_, options,
                          [&speaker, number](const PublishResult& outcome) {
                            speaker.published.Settle(number, outcome);
                          });
}

void TownTraffic::Run() {
  while (!stopping_) {
    for (const auto& speaker : speakers_) {
      const PublishHistory& published = speaker->published;
      for (int i = 0; i < plan_.burst; ++i) {
        if (published.invoked() - published.settled() < kUnsettledMax) PublishOne(*speaker);
      }
    }
    LetRun(plan_.pause);
  }
}

bool TownTraffic::WaitForAccepted(uint64_t more) {
  for (const auto& speaker : speakers_) {
    const auto accepted = [&] { return speaker->published.CountOf(PublishResult::Kind::kOk); };
    const uint64_t goal = accepted() + more;
    if (WaitFor([&] { return accepted() >= goal; })) continue;
    ADD_FAILURE() << speaker->topic << ": " << accepted() << " accepted, and no more come";
    return false;
  }
  return true;
}

bool TownTraffic::Flows(int from, int to) {
  const uint64_t now = speakers_[static_cast<size_t>(from)]->published.invoked();
  const DeliveryHistory& delivered = FlowOf(from, to).delivered;
  if (WaitFor([&] { return delivered.last() > now; })) return true;
  ADD_FAILURE() << delivered.topic() << " does not flow to " << Town::Name(to) << ": "
                << delivered.last() << " came last, " << now << " were published";
  return false;
}

bool TownTraffic::Flows() {
  return std::all_of(flows_.begin(), flows_.end(),
                     [&](const auto& flow) { return Flows(flow->from, flow->to); });
}

bool TownTraffic::Stop() {
  stopping_ = true;
  thread_.join();
  for (const auto& speaker : speakers_) {
    // One that arrives says that all before it have.
    const auto all_there = [&] {
      return std::all_of(flows_.begin(), flows_.end(), [&](const auto& flow) {
        return flow->delivered.topic() != speaker->topic ||
               flow->delivered.last() == speaker->published.invoked();
      });
    };
    bool done = false;
    for (int i = 0; i < 12 && !done; ++i) {
      PublishOne(*speaker);
      if (!speaker->client->Flush(seconds(90))) break;
      done = WaitFor(all_there, seconds(5));
    }
    // Flush waits for outcomes, their callbacks come behind them.
    const PublishHistory& published = speaker->published;
    if (done && WaitFor([&] { return published.settled() >= published.invoked(); })) continue;
    ADD_FAILURE() << speaker->topic << ": its last message has not come everywhere";
    return false;
  }
  return true;
}

Violations TownTraffic::Check() const {
  Violations violations;
  for (const auto& flow : flows_) {
    const PublishHistory& published = speakers_[static_cast<size_t>(flow->from)]->published;
    for (const std::string& violation : CheckAll(published, flow->delivered)) {
      violations.push_back(
          fmt::format("{} at {}: {}", flow->delivered.topic(), Town::Name(flow->to), violation));
    }
  }
  return violations;
}

uint64_t TownTraffic::gaps(int from, int to) const {
  const std::vector<Delivery> deliveries = FlowOf(from, to).delivered.deliveries();
  return static_cast<uint64_t>(std::count_if(
      deliveries.begin(), deliveries.end(),
      [](const Delivery& delivery) { return std::holds_alternative<Gap>(delivery); }));
}

uint64_t TownTraffic::gaps() const {
  uint64_t sum = 0;
  for (const auto& flow : flows_) sum += gaps(flow->from, flow->to);
  return sum;
}

void TownTraffic::Finish(const std::string& row, const std::string& faults, uint64_t seed) {
  ASSERT_TRUE(Stop());
  EXPECT_THAT(Check(), testing::IsEmpty());
  uint64_t accepted = 0;
  for (const auto& speaker : speakers_) {
    accepted += speaker->published.CountOf(PublishResult::Kind::kOk);
  }
  uint64_t delivered = 0;
  std::string gaps;
  for (const auto& [cause, name] :
       {std::pair{GapCause::kPeerLink, "peer_link"}, std::pair{GapCause::kReconnect, "reconnect"},
        std::pair{GapCause::kOverflow, "overflow"}, std::pair{GapCause::kMemory, "memory"},
        std::pair{GapCause::kLocalOverflow, "local overflow"}}) {
    uint64_t told = 0;
    for (const auto& flow : flows_) told += flow->delivered.gaps(cause);
    if (told > 0) gaps += fmt::format(", {} gaps {}", told, name);
  }
  for (const auto& flow : flows_) delivered += flow->delivered.messages();
  std::cout << row << ": " << faults << "; " << accepted << " accepted at " << speakers_.size()
            << " nodes, " << delivered << " delivered" << (gaps.empty() ? ", no gap" : gaps)
            << "; seed " << seed << "\n";
}

}  // namespace belfry::test
