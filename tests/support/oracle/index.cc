// SPDX-License-Identifier: Apache-2.0
#include "tests/support/oracle/index.h"

#include <fmt/format.h>

#include "common/check.h"

namespace belfry::test::oracle {
namespace {

// A position beyond it is a bug, of the history or of what it tells: no test stores so much.
constexpr uint64_t kOffsetMax = uint64_t{1} << 28;
// Of one kind; the first ones tell it.
constexpr size_t kDisagreementsMax = 100;

uint64_t CounterOf(uint64_t pub_id) { return pub_id & ((uint64_t{1} << kPublisherShift) - 1); }

}  // namespace

Index::Index(std::span<const Event> events) : events_(events) {
  BELFRY_CHECK(events.size() < UINT32_MAX);
  for (uint32_t number = 0; number < events.size(); ++number) {
    const Event& event = events[number];
    switch (event.kind) {
      case Kind::kPubInvoke:
      case Kind::kPubFail:
      case Kind::kPubUnknown:
        AddPublish(event);
        break;
      case Kind::kPubOk:
        AddPublish(event);
        if (event.epoch != 0) AddPosition(event);
        break;
      case Kind::kDeliver:
        if (event.epoch != 0) AddPosition(event);
        AddToStream(number, event);
        break;
      case Kind::kSubOpen:
      case Kind::kSubAck:
      case Kind::kGap:
      case Kind::kReset:
      case Kind::kSubEnd:
      case Kind::kProgress:
        AddToStream(number, event);
        break;
      case Kind::kFloor:
        logs_[{event.topic, event.epoch}].floor = event.is(kInjected) ? UINT64_MAX : event.offset;
        break;
      case Kind::kFault:
      case Kind::kNode:
        break;
    }
  }
  ReadFinals();
}

void Index::AddPublish(const Event& event) {
  const uint64_t publisher = event.pub_id >> kPublisherShift;
  const uint64_t counter = CounterOf(event.pub_id);
  BELFRY_CHECK(publisher < (1 << 20) && counter < kOffsetMax);
  if (publishers_.size() <= publisher) publishers_.resize(publisher + 1);
  std::vector<Publish>& own = publishers_[publisher];
  if (own.size() <= counter) own.resize(counter + 1);
  Publish& publish = own[counter];
  if (event.kind == Kind::kPubInvoke) {
    ++publish.invoked;
    publish.t_invoke = event.t;
    publish.topic = event.topic;
    publish.hash = event.hash;
    return;
  }
  ++publish.settled;
  publish.t_settled = event.t;
  publish.outcome = event.kind;
  publish.epoch = event.epoch;
  publish.offset = event.offset;
  publish.durable = event.is(kDurable);
}

void Index::AddPosition(const Event& event) {
  BELFRY_CHECK(event.offset < kOffsetMax);
  std::vector<uint64_t>& at = logs_[{event.topic, event.epoch}].at;
  if (at.size() <= event.offset) at.resize(event.offset + 1);
  uint64_t& there = at[event.offset];
  if (there == 0) {
    there = event.pub_id + 1;
  } else if (there != event.pub_id + 1 && disagreements_.size() < kDisagreementsMax) {
    disagreements_.push_back(fmt::format("topic {} epoch {:x} offset {} is {:x} and {:x}",
                                         event.topic, event.epoch, event.offset, there - 1,
                                         event.pub_id));
  }
}

void Index::AddToStream(uint32_t number, const Event& event) {
  const uint64_t key = uint64_t{event.actor} << 32 | event.topic;
  const auto [place, is_new] = stream_of_.try_emplace(key, static_cast<uint32_t>(streams_.size()));
  if (is_new) streams_.push_back({.actor = event.actor, .topic = event.topic});
  Stream& stream = streams_[place->second];
  if (event.kind == Kind::kSubOpen) {
    stream.live = stream.live || event.is(kLive);
    stream.final = stream.final || event.is(kFinal);
  }
  stream.events.push_back(number);
}

void Index::ReadFinals() {
  for (const Stream& stream : streams_) {
    if (!stream.final) continue;
    FinalRead read;
    for (const uint32_t number : stream.events) {
      const Event& event = events_[number];
      // Retention overtook the reader: what it read before lies below the floor.
      if (event.kind == Kind::kGap && event.is(kRetention)) read.pubs.clear();
      if (event.kind != Kind::kDeliver) continue;
      if (read.pubs.empty()) read.first = event.offset;
      read.epoch = event.epoch;
      read.pubs.push_back(event.pub_id);
    }
    finals_[stream.topic].push_back(std::move(read));
  }
}

const Publish* Index::Find(uint64_t pub_id) const {
  const uint64_t publisher = pub_id >> kPublisherShift;
  const uint64_t counter = CounterOf(pub_id);
  if (publisher >= publishers_.size() || counter >= publishers_[publisher].size()) return nullptr;
  const Publish& publish = publishers_[publisher][counter];
  return publish.invoked > 0 ? &publish : nullptr;
}

const std::vector<FinalRead>* Index::FinalReadsOf(uint32_t topic) const {
  const auto found = finals_.find(topic);
  return found == finals_.end() ? nullptr : &found->second;
}

uint64_t Index::FloorOf(uint32_t topic, uint64_t epoch) const {
  const auto found = logs_.find({topic, epoch});
  return found == logs_.end() ? 0 : found->second.floor;
}

}  // namespace belfry::test::oracle
