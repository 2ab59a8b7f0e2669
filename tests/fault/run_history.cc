// SPDX-License-Identifier: Apache-2.0
#include "tests/fault/run_history.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <iostream>
#include <random>

namespace belfry::test {
namespace {

using oracle::Event;
using oracle::Kind;

uint64_t HashOf(std::string_view payload) { return std::hash<std::string_view>()(payload); }

// Of a payload that nobody published: a number that was not invoked, which the oracle says.
constexpr uint64_t kForeign = 0;

uint64_t PubIdOf(std::string_view payload) {
  uint64_t id = 0;
  const auto parsed = std::from_chars(payload.data(), payload.data() + payload.size(), id, 16);
  return parsed.ec == std::errc() ? id : kForeign;
}

}  // namespace

RunHistory::RunHistory(std::vector<std::string> topics)
    : topics_(std::move(topics)), writer_(folder_.Path("history")) {}

std::string RunHistory::PayloadOf(uint64_t pub_id, size_t bytes) {
  char digits[17];
  const auto end = std::to_chars(digits, digits + sizeof(digits), pub_id, 16).ptr;
  std::string payload(digits, end);
  payload += ' ';
  std::minstd_rand filler(static_cast<uint32_t>(pub_id ^ pub_id >> 32) | 1);
  while (payload.size() < bytes) payload += static_cast<char>(filler());
  return payload;
}

uint32_t RunHistory::NumberOf(std::string_view topic) const {
  const auto found = std::find(topics_.begin(), topics_.end(), topic);
  // One that is not of the run has a number that nothing was published to.
  return static_cast<uint32_t>(found - topics_.begin()) + 1;
}

void RunHistory::Add(const Event& event) {
  MutexLock lock(mutex_);
  writer_.Add(event);
}

void RunHistory::Invoked(uint64_t pub_id, uint32_t topic, std::string_view payload) {
  ++invoked_;
  Add({.pub_id = pub_id, .hash = HashOf(payload), .topic = topic, .kind = Kind::kPubInvoke});
}

void RunHistory::Settled(uint64_t pub_id, uint32_t topic, const PublishResult& outcome) {
  Event event{.pub_id = pub_id, .topic = topic};
  switch (outcome.kind) {
    case PublishResult::Kind::kOk:
      event.kind = Kind::kPubOk;
      if (outcome.position) {
        event.epoch = outcome.position->epoch;
        event.offset = outcome.position->offset;
      }
      if (outcome.achieved >= AckLevel::kStored) {
        event.flags = oracle::kDurable;
        ++acknowledged_;
      }
      break;
    case PublishResult::Kind::kFailed:
      event.kind = Kind::kPubFail;
      ++failed_;
      break;
    case PublishResult::Kind::kUnknown:
      event.kind = Kind::kPubUnknown;
      ++unknown_;
      break;
  }
  Add(event);
  ++settled_;
}

void RunHistory::Opened(uint32_t actor, uint32_t session, uint32_t topic, uint16_t flags) {
  Add({.actor = actor, .session = session, .topic = topic, .flags = flags, .kind = Kind::kSubOpen});
}

void RunHistory::Attached(uint32_t actor, uint32_t session, const TopicAttached& attached,
                          uint16_t flags) {
  if (attached.verdict == Verdict::kResumed) flags |= oracle::kResumed;
  Add({.epoch = attached.next.epoch,
       .offset = attached.next.offset,
       .extra = attached.floor,
       .actor = actor,
       .session = session,
       .topic = NumberOf(attached.topic),
       .flags = flags,
       .kind = attached.verdict == Verdict::kReset ? Kind::kReset : Kind::kSubAck});
}

void RunHistory::Delivered(uint32_t actor, uint32_t session, const Message& message) {
  Event event{.pub_id = PubIdOf(message.payload()),
              .hash = HashOf(message.payload()),
              .actor = actor,
              .session = session,
              .topic = NumberOf(message.topic()),
              .kind = Kind::kDeliver};
  if (const auto position = message.position()) {
    event.epoch = position->epoch;
    event.offset = position->offset;
  }
  Add(event);
}

void RunHistory::Lost(uint32_t actor, uint32_t session, const Gap& gap) {
  // Said with the new epoch by Attached.
  if (gap.cause == GapCause::kTopicReset) return;
  const uint16_t flags = gap.cause == GapCause::kRetention ? oracle::kRetention : 0;
  for (const TopicGap& lost : gap.topics) {
    Add({.epoch = lost.epoch,
         // Of unknown size: to a reader that has had nothing of the topic. For others that is wrong, and
         // their position tells.
         .offset = gap.count ? lost.from_offset : 0,
         .extra = lost.to_offset,
         .actor = actor,
         .session = session,
         .topic = NumberOf(lost.topic),
         .flags = flags,
         .kind = Kind::kGap});
  }
  // Nothing of a log is lost so that nobody knows which: an empty gap, which the oracle objects to.
  if (gap.topics.empty()) {
    Add({.actor = actor, .session = session, .topic = 1, .kind = Kind::kGap});
  }
}

void RunHistory::Closed(uint32_t actor, uint32_t session, uint32_t topic) {
  Add({.actor = actor, .session = session, .topic = topic, .kind = Kind::kSubEnd});
}

void RunHistory::Floor(uint32_t topic, uint64_t epoch, uint64_t floor) {
  Add({.epoch = epoch, .offset = floor, .topic = topic, .kind = Kind::kFloor});
}

void RunHistory::Deleted(uint32_t topic, uint64_t epoch) {
  Add({.epoch = epoch, .topic = topic, .flags = oracle::kInjected, .kind = Kind::kFloor});
}

void RunHistory::FaultBegins() {
  ++faults_;
  Add({.flags = oracle::kOn, .kind = Kind::kFault});
}

void RunHistory::FaultEnds(bool landed) {
  if (landed) ++landed_;
  Add({.kind = Kind::kFault});
}

void RunHistory::NodeStarts(bool behind_its_tip) {
  Add({.extra = behind_its_tip ? 1u : 0u, .flags = oracle::kOn, .kind = Kind::kNode});
}

void RunHistory::NodeEnds(bool injected) {
  Add({.flags = static_cast<uint16_t>(injected ? oracle::kInjected : 0), .kind = Kind::kNode});
}

Tally RunHistory::Judge(uint64_t seed, const oracle::Rules& rules) {
  {
    MutexLock lock(mutex_);
    writer_.Flush();
  }
  const std::vector<Event> events = oracle::ReadHistory({folder_.Path("history")});
  for (const std::string& violation : oracle::CheckHistory(events, rules)) {
    ADD_FAILURE() << "seed " << seed << ": " << violation;
  }
  EXPECT_GT(acknowledged_, 0u) << "seed " << seed;
  EXPECT_GT(faults_, 0);
  EXPECT_EQ(landed_, faults_) << "seed " << seed << ": faults that hit nothing prove nothing";
  return {.acknowledged = acknowledged_,
          .lost = oracle::CheckNothingAcknowledgedLost(oracle::Index(events), rules).size(),
          .failed = failed_,
          .unknown = unknown_,
          .faults = faults_,
          .landed = landed_};
}

Tally& Tally::operator+=(const Tally& other) {
  acknowledged += other.acknowledged;
  lost += other.lost;
  failed += other.failed;
  unknown += other.unknown;
  faults += other.faults;
  landed += other.landed;
  return *this;
}

void Tally::Print(std::string_view row, uint64_t seed, std::string_view more) const {
  std::cout << row << ": seed " << seed << ": " << acknowledged << " acknowledged, " << lost
            << " lost, " << landed << " of " << faults << " faults landed (" << failed
            << " failed, " << unknown << " unknown" << (more.empty() ? "" : ", ") << more << ")\n";
}

}  // namespace belfry::test
