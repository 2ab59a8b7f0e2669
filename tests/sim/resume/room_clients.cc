// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/resume/room_clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

namespace belfry::sim {
namespace {

constexpr size_t kRoomReaders = 6;
constexpr size_t kItemsPerStep = 8;

std::vector<std::string> RoomTopics() {
  return {"room.disk.1",   "room.disk.2",   "room.disk.3", "room.disk.kept",
          "room.memory.1", "room.memory.2", "room.async.1"};
}

}  // namespace

std::vector<store::FilterSettings> RoomClients::Rules(uint64_t replicas) {
  const TopicSettings kept = {.replay = ReplayKind::kDisk, .replicas = replicas};
  TopicSettings disk = kept;
  disk.retain_age = std::chrono::seconds(1);
  TopicSettings memory = disk;
  memory.replay = ReplayKind::kMemory;
  TopicSettings async = disk;
  if (replicas == 1) async.durability = Durability::kAsync;
  TopicSettings state = kept;
  state.keys = 1000;
  return {{"room.disk.kept", kept},
          {"room.disk.>", disk},
          {"room.async.>", async},
          {"room.>", memory},
          {"belfry.group.>", state}};
}

RoomClients::RoomClients(const Clock& clock, Prng& random, PickBroker pick_broker)
    : random_(random),
      pick_broker_(std::move(pick_broker)),
      history_(clock, Rules(/*replicas=*/1), RoomTopics()) {
  static constexpr std::array kPatterns = {"room.>", "room.disk.>", "room.disk.*", "room.memory.>"};
  for (size_t number = 0; number < kRoomReaders; ++number) {
    const size_t kind = number % 3;
    const bool is_literal = kind != 2 && random_.OneIn(3);
    const std::vector<std::string>& topics = history_.topics();
    const LossLedger::Reader reader{
        .name = fmt::format("{}{}", std::array{"library", "page", "group"}[kind], number),
        .filter = is_literal
                      ? Filter(FilterKind::kLiteral, topics[random_.Below(topics.size())])
                      : Filter(FilterKind::kWildcard, kPatterns[random_.Below(kPatterns.size())]),
        .from_earliest = random_.OneIn(2),
        .takes_checkpoints = kind != 0 || is_literal || !random_.OneIn(5),
        .acknowledges = kind == 2};
    history_.Note(fmt::format("{} reads {} from {}{}", reader.name, reader.filter.text,
                              reader.from_earliest ? "earliest" : "now",
                              reader.takes_checkpoints ? "" : ", without checkpoints"));
    readers_.push_back({kind == 0   ? MakeLibraryReader(history_, reader, random_)
                        : kind == 1 ? MakePageReader(history_, reader, random_)
                                    : MakeGroupReader(history_, reader)});
  }
  BeginRound();
}

size_t RoomClients::gaps() const {
  size_t gaps = 0;
  for (const Reader& each : readers_) gaps += each.reader->ledger().gaps();
  return gaps;
}

size_t RoomClients::delivered() const {
  size_t delivered = 0;
  for (const Reader& each : readers_) delivered += each.reader->ledger().delivered();
  return delivered;
}

void RoomClients::BeginRound() {
  history_.BeginRound();
  for (const Reader& each : readers_) each.reader->ledger().BeginRound();
  steps_per_publish_ = random_.Between(3, 60);
  steps_per_break_ = random_.OneIn(4) ? 0 : random_.Between(20, 300);
  steps_per_return_ = random_.Between(2, 150);
  steps_per_stall_ = random_.OneIn(2) ? 0 : random_.Between(50, 300);
}

void RoomClients::Step() {
  const auto happens = [this](size_t steps) { return steps != 0 && random_.OneIn(steps); };
  if (happens(steps_per_publish_)) {
    for (size_t left = random_.Between(1, 3); left > 0; --left) PublishOne();
  }
  for (auto& [reader, stalled_steps] : readers_) {
    if (happens(steps_per_stall_)) stalled_steps = random_.Between(1, 200);
    if (happens(steps_per_break_)) reader->Leave();
    if (reader->broker() != nullptr) {
      reader->Step(stalled_steps == 0 ? random_.Between(1, kItemsPerStep) : 0);
      // A random break seldom falls on the one moment that depends on a sweep's checkpoint.
      if (may_leave() && reader->is_between_topics() && random_.OneIn(2)) reader->Leave();
    } else if (core::Broker* const broker = happens(steps_per_return_) ? pick_broker_() : nullptr) {
      reader->Open(*broker);
    }
    stalled_steps -= std::min<size_t>(stalled_steps, 1);
  }
}

void RoomClients::PublishOne() {
  publishes_.remove_if([](const Publish& each) { return !each.publisher.busy(); });
  core::Broker* const broker = pick_broker_();
  if (broker == nullptr) return;
  const std::string& topic = history_.topics()[random_.Below(history_.topics().size())];
  const size_t number = history_.OnPublished(topic);
  const std::string payload = std::to_string(number);
  core::BatchPublisher& publisher = publishes_.emplace_back(*broker).publisher;
  publisher.Add({.topic = topic, .payload = payload, .key = {}, .headers = {}},
                core::Publisher::Trusted());
  publisher.Send([this, number](std::span<const core::PublishOutcome> outcomes) {
    if (outcomes.front().ok()) history_.OnAcknowledged(number, outcomes.front().position);
  });
}

void RoomClients::OnBrokerEnds(const core::Broker& broker) {
  publishes_.remove_if([&](const Publish& each) { return &each.broker == &broker; });
  for (const Reader& each : readers_) {
    if (each.reader->broker() == &broker) each.reader->Leave();
  }
}

void RoomClients::Settle(const std::function<void()>& tick,
                         const std::function<bool(ResumingReader&)>& is_done) {
  constexpr size_t kStepsMax = 600;
  // Longer than a listing and a save take.
  constexpr size_t kQuietSteps = 10;
  for (size_t step = 0, quiet = 0; quiet < kQuietSteps && history_.problem().empty(); ++step) {
    if (step == kStepsMax) return;
    tick();
    ++quiet;
    for (const Reader& each : readers_) {
      ResumingReader& reader = *each.reader;
      core::Broker* const broker = reader.broker() == nullptr ? pick_broker_() : nullptr;
      if (broker != nullptr) reader.Open(*broker);
      if (reader.broker() != nullptr) reader.Step(kItemsPerStep);
      if (reader.broker() == nullptr || !reader.is_settled() || !is_done(reader)) quiet = 0;
    }
  }
}

void RoomClients::EndRound(const std::function<void()>& tick) {
  history_.Note("the readers catch up");
  Settle(tick, [](ResumingReader& reader) { return reader.ledger().Lacks().empty(); });
  for (const Reader& each : readers_) {
    const std::string lacks = each.reader->ledger().Lacks();
    if (!lacks.empty()) return history_.Fail(lacks);
  }
  // All messages of this round expire, and the first checkpoint of a new lane passes them.
  Settle(tick, [this, until = history_.now() + std::chrono::seconds(2)](ResumingReader&) {
    return history_.now() >= until;
  });
  for (const Reader& each : readers_) each.reader->Leave();
  Settle(tick, [](ResumingReader&) { return true; });
  BeginRound();
}

}  // namespace belfry::sim
