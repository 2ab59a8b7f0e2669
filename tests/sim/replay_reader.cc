// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/replay_reader.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "common/wire/message_view.h"

namespace belfry::sim {

using core::ReplayStart;
using core::Verdict;

ReplayReader::ReplayReader(size_t number, ReplayTruth& truth, LookUp look_up,
                           std::vector<std::string> topics, FilterView filter, ReplayStart::At at,
                           uint64_t value, size_t pipe_frames, std::string key)
    : number_(number),
      truth_(truth),
      look_up_(std::move(look_up)),
      names_(std::move(topics)),
      filter_(filter),
      at_(at),
      value_(value),
      pipe_frames_(pipe_frames),
      key_(std::move(key)),
      token_("token-" + std::to_string(number)) {}

ReplayReader::~ReplayReader() { session_.reset(); }

void ReplayReader::Fail(const std::string& what) {
  truth_.Fail(what + " (reader " + std::to_string(number_) + ")");
}

void ReplayReader::Open(core::Broker& broker) {
  broker_ = &broker;
  frames_.clear();
  taken_ = 0;
  confirmed_ = false;
  ErrorCode refused = ErrorCode::kNone;
  session_ = broker.Open(
      *this,
      {.client_id = "reader-" + std::to_string(number_), .incarnation = 1, .resume_token = token_},
      &refused);
  BELFRY_CHECK(session_ != nullptr);
  session_id_ = session_->id();
  ReplayStart start{.at = at_, .value = value_};
  // Until it was told what "now" is, it begins anew.
  resumed_ = confirmed_once_;
  if (confirmed_once_) {
    start = {.at = ReplayStart::At::kResume};
    start.others_from_earliest =
        at_ == ReplayStart::At::kEarliest || at_ == ReplayStart::At::kState;
    start.others_after = as_of_;
    // Values that changed while they were read are still to come: such a topic begins again.
    std::erase_if(topics_, [](const auto& each) {
      return each.second.values_end != 0 && each.second.expected >= each.second.values_end;
    });
    for (auto& [name, topic] : topics_) {
      topic.attached = topic.reset_told = false;
      start.topics.push_back({name, {topic.epoch, topic.expected}, topic.values_end});
    }
  } else {
    at_open_ = LogsNow();
  }
  start.values = at_ == ReplayStart::At::kState;
  core::KeySelection keys;
  if (!key_.empty()) keys.more.push_back(key_);
  session_->SubscribeReplay(1, filter_, core::OverflowPolicy::kDropOldest, std::move(start), keys);
}

std::map<std::string, ReplayReader::LogState> ReplayReader::LogsNow() const {
  std::map<std::string, LogState> logs;
  for (const std::string& name : names_) logs[name] = look_up_(name);
  return logs;
}

void ReplayReader::Break() {
  frames_.clear();
  broker_->Park(std::move(session_));
}

bool ReplayReader::Resume() {
  session_ = broker_->Claim(session_id_, taken_);
  if (session_ == nullptr) return false;
  session_->Attach(*this, taken_, broker_->now());
  return true;
}

void ReplayReader::Take(size_t frames) {
  for (; frames > 0 && !frames_.empty(); --frames) {
    const auto frame = std::move(frames_.front());
    frames_.pop_front();
    ++taken_;
    frame();
  }
  if (session_ == nullptr) return;
  if (!session_->Acknowledge(taken_)) Fail("I13: a frame was taken that was not sent");
  session_->Touch();
}

void ReplayReader::set_stalled(bool stalled) {
  stalled_ = stalled;
  if (!stalled && session_ != nullptr) session_->Touch();
}

void ReplayReader::SendSubscribeResults(std::span<const core::SubscribeResult> results) {
  const core::SubscribeResult result = results.front();
  frames_.push_back([this, result, logs = LogsNow()] {
    if (result.error != ErrorCode::kNone) {
      return Fail("I13: refused: " + std::string(ErrorCodeName(result.error)));
    }
    if (!confirmed_once_) at_result_ = logs;
    confirmed_ = confirmed_once_ = true;
    as_of_ = result.as_of;
  });
}

void ReplayReader::SendNotice(ErrorCode code, uint32_t) {
  Fail("I13: notice " + std::string(ErrorCodeName(code)));
}

void ReplayReader::SendDeliver(uint32_t, std::span<const core::Parcel> parcels) {
  std::vector<core::Parcel> kept(parcels.begin(), parcels.end());
  frames_.push_back([this, kept = std::move(kept)] {
    core::ForEachRecord(
        kept, [this](const core::Record& record) { OnMessage(record.bytes(), record.position()); });
  });
}

void ReplayReader::SendChunk(uint32_t, const Ref<const core::RecordBatch>& chunk) {
  ++chunks_;
  frames_.push_back([this, chunk] {
    core::Position at{chunk->topic().epoch(), chunk->base()};
    core::ForEachFramedRecord(chunk->bytes(), [&](std::string_view bytes) {
      OnMessage(bytes, at);
      ++at.offset;
      return true;
    });
  });
}

void ReplayReader::SendAttached(uint32_t, const core::TopicAttached& attached) {
  frames_.push_back([this, attached] { OnAttached(attached); });
}

void ReplayReader::SendGap(uint32_t, const core::Gap& gap) {
  frames_.push_back([this, gap] { OnGap(gap); });
}

void ReplayReader::OnAttached(const core::TopicAttached& attached) {
  if (!confirmed_) return Fail("I8: attached before the result");
  if (mirror_) mirror_->OnAttached(attached);
  const auto found = topics_.find(attached.topic);
  if (attached.passed) {
    if (found == topics_.end() || found->second.expected > attached.next.offset) {
      return Fail("I19: it is said to be where it has been");
    }
    found->second.expected = attached.next.offset;
    if (attached.values_sent) found->second.values_end = 0;
    return;
  }
  const Topic fresh = {.epoch = attached.next.epoch,
                       .expected = attached.next.offset,
                       .attached = true,
                       .begin = attached.next.offset,
                       .values_end = at_ == ReplayStart::At::kState ? attached.head : 0};
  if (found == topics_.end()) {
    if (attached.verdict != Verdict::kNew) Fail("I8: a verdict of a topic that it never had");
    CheckBeginning(attached);
    topics_[attached.topic] = fresh;
    return;
  }
  Topic& topic = found->second;
  if (at_ == ReplayStart::At::kState && attached.next.epoch == 0) {
    // Its log was deleted.
    if (!topic.reset_told) Fail("I10: a log is gone, untold");
    topics_.erase(found);
    return;
  }
  const bool same_epoch = topic.epoch == attached.next.epoch;
  if (attached.verdict == Verdict::kReset) {
    if (same_epoch || !topic.reset_told) Fail("I10: a reset that was not one, or was not told");
    if (attached.next.offset != 0) Fail("I8: a new log does not begin with its first offset");
    topic = fresh;
    ++resets_;
    return;
  }
  if (!same_epoch) Fail("I10: " + attached.topic + " is another log, untold");
  if (at_ == ReplayStart::At::kState && attached.verdict == Verdict::kGapped) {
    // All values follow again.
    topic = fresh;
    return;
  }
  if (attached.next.offset != topic.expected) {
    Fail("I8: " + attached.topic + " goes on at " + std::to_string(attached.next.offset) +
         " instead of " + std::to_string(topic.expected));
  }
  topic.attached = true;
}

std::optional<core::Offset> ReplayReader::Promised(const std::string& topic,
                                                   core::Epoch epoch) const {
  const bool from_now = at_ == ReplayStart::At::kNow;
  const LogState& then = (from_now ? at_open_ : at_result_).at(topic);
  if (replaced_early_.contains({topic, epoch})) return std::nullopt;
  // A log that came later is owed as a whole.
  if (then.epoch != epoch) return 0;
  if (from_now) return then.head;
  if (at_ == ReplayStart::At::kEarliest) return then.floor;
  return std::nullopt;
}

void ReplayReader::CheckBeginning(const core::TopicAttached& attached) {
  const auto promised = Promised(attached.topic, attached.next.epoch);
  // Where it began in a log that is gone, nobody can find any more; a reset follows.
  const bool is_gone = look_up_(attached.topic).epoch != attached.next.epoch;
  if (!promised || is_gone) return;
  const core::Offset next = attached.next.offset;
  const bool exact = at_ == ReplayStart::At::kNow ? next == *promised : next <= *promised;
  if (exact || unknown_gaps_.contains(attached.topic)) return;
  Fail("I8: " + attached.topic + " begins at " + std::to_string(next) + " instead of " +
       std::to_string(*promised));
}

void ReplayReader::OnMessage(std::string_view bytes, const core::Position& at) {
  wire::MessageView message;
  BELFRY_CHECK(wire::MessageView::Parse(bytes, &message));
  const std::string name(message.topic);
  const std::string label = ReplayTruth::LabelOf(message, at);
  ++delivered_;
  truth_.Says(name, at, label);
  if (mirror_) mirror_->OnMessage(message, at);
  const auto found = topics_.find(name);
  if (found == topics_.end() || !found->second.attached) {
    return Fail("I8: " + ReplayTruth::Name(name, at) + " came before its topic was attached");
  }
  Topic& topic = found->second;
  if (at.epoch != topic.epoch)
    return Fail("I10: another epoch, untold: " + ReplayTruth::Name(name, at));
  if (at.offset < topic.expected) return Fail("I7: again " + ReplayTruth::Name(name, at));
  const std::string key = ReplayTruth::KeyOf(label);
  if (!key_.empty() && key != key_) Fail("I19: another key: " + ReplayTruth::Name(name, at));
  if (selects()) {
    topic.expected = at.offset;
    topic.had.insert(at.offset);
    topic.latest[key] = at.offset;
  }
  if (at.offset > topic.expected) {
    return Fail("I6: " + ReplayTruth::Name(name, at) + " instead of " +
                std::to_string(topic.expected));
  }
  ++topic.expected;
}

void ReplayReader::OnGap(const core::Gap& gap) {
  ++gaps_;
  if (gap.topics.size() != 1) return Fail("I9: a gap of a replay lane names one topic");
  const core::TopicGap& told = gap.topics.front();
  const auto found = topics_.find(told.topic);
  if (gap.cause == core::GapCause::kTopicReset) {
    // The log was deleted before the lane had a cursor in it.
    const bool is_other_log = found == topics_.end() || found->second.epoch != told.epoch;
    if (is_other_log && look_up_(told.topic).epoch != told.epoch) return;
    if (found == topics_.end()) return Fail("I9: a reset of a topic that it never had");
    Topic& topic = found->second;
    if (!Follows(topic, told.epoch, told.from)) {
      return Fail("I9: a reset that speaks of another place, " + std::to_string(told.from) +
                  " instead of " + std::to_string(topic.expected));
    }
    topic.reset_told = true;
    return;
  }
  if (gap.cause != core::GapCause::kRetention) return Fail("I9: a gap for no reason");
  const LogState now = look_up_(told.topic);
  if (!gap.count_known) {
    if (now.epoch == told.epoch && now.floor == 0) Fail("I9: nothing was removed of " + told.topic);
    // The session that made the subscription knows it exactly.
    if (at_ == ReplayStart::At::kEarliest && !resumed_ && key_.empty())
      Fail("I9: it can count " + told.topic);
    unknown_gaps_.insert(told.topic);
    if (!key_.empty() && found != topics_.end() && found->second.epoch == told.epoch) {
      found->second.expected = std::max(found->second.expected, told.to);
    }
    return;
  }
  if (now.epoch == told.epoch && now.floor < told.to) {
    return Fail("I9: what it calls removed is there: " + told.topic);
  }
  if (found == topics_.end() || !Follows(found->second, told.epoch, told.from) ||
      told.to <= told.from) {
    return Fail("I9: a gap that does not begin where it stands: " + told.topic);
  }
  found->second.expected = told.to;
}

void ReplayReader::CheckComplete() {
  if (!confirmed_) return Fail("I17: it was never confirmed");
  for (const std::string& name : names_) {
    const LogState now = look_up_(name);
    if (now.epoch == 0 || (filter_.kind == FilterKind::kLiteral && filter_.text != name)) continue;
    if (mirror_) {
      mirror_->CheckAtRest(name, {now.epoch, now.head});
      continue;
    }
    const auto found = topics_.find(name);
    if (found == topics_.end()) {
      const auto promised = Promised(name, now.epoch);
      const bool told = unknown_gaps_.contains(name) && now.floor == now.head;
      if (promised && now.head > *promised && !told) Fail("I12: nothing came of " + name);
      continue;
    }
    if (found->second.epoch != now.epoch && now.head != now.floor) {
      Fail("I12: it never heard of the new log of " + name);
    } else if (selects()) {
      if (found->second.epoch == now.epoch) CheckSelected(name, found->second, now);
    } else if (found->second.epoch == now.epoch && found->second.expected != now.head) {
      Fail("I12: it stands at " + std::to_string(found->second.expected) + " of " +
           std::to_string(now.head) + " in " + name);
    }
  }
}

// A state has the latest message of each key; other readers have all messages with their key.
void ReplayReader::CheckSelected(const std::string& name, const Topic& topic, const LogState& now) {
  std::map<std::string, core::Offset> latest;
  // Values outlive their messages.
  const core::Offset from =
      at_ == ReplayStart::At::kState ? topic.begin : std::max(now.floor, topic.begin);
  truth_.ForEach(name, now.epoch, from,
                 [&](core::Offset offset, const std::string& key) {
                   if (!key_.empty() && key != key_) return;
                   latest[key] = offset;
                   if (at_ == ReplayStart::At::kState || topic.had.contains(offset)) return;
                   Fail("I12: it has not had " + ReplayTruth::Name(name, {now.epoch, offset}));
                 });
  for (const auto& [key, offset] : latest) {
    const auto had = topic.latest.find(key);
    if (had != topic.latest.end() && had->second == offset) continue;
    Fail("I20: of the key " + key + " it has not " + ReplayTruth::Name(name, {now.epoch, offset}));
  }
}

}  // namespace belfry::sim
