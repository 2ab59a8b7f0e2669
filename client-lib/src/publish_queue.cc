// SPDX-License-Identifier: Apache-2.0
//
// ClientFrame  = { 4: PublishBatch }
// PublishBatch = { 1: producer id, 2: first sequence, 4: abandoned through, 3: Publish* }
// Publish      = see publish_encoding.h
//
// A chunk's buffer is  [room for the head][3: Publish][3: Publish]…; sealing it writes
// [4: PublishBatch's length][1: …][2: …][4: …] backwards into the room, so no message byte moves.
#include "client-lib/src/publish_queue.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <type_traits>
#include <utility>

#include "client-lib/src/make_error.h"
#include "client-lib/src/publish_encoding.h"
#include "common/check.h"
#include "common/headers.h"
#include "common/wire/wire_writer.h"

namespace belfry::client {
namespace {

using wire::BytesFieldSize;
using wire::VarintFieldSize;
using wire::WireWriter;

constexpr uint32_t kPublishFrameField = 4;
constexpr uint32_t kProducerIdField = 1;
constexpr uint32_t kFirstSequenceField = 2;
constexpr uint32_t kAbandonedField = 4;
constexpr size_t kProducerIdBytes = 16;
// Two heads of length-delimited fields, the producer id, and two tags with the longest varint.
constexpr size_t kHeadBytesMax = 64;
// Deadlines are looked for in all pending publishes at once, so not more often than this.
constexpr Duration kExpireInterval = std::chrono::milliseconds(5);

AddResult FromWire(const v1::PublishOutcome& wire_outcome) {
  AddResult outcome;
  switch (wire_outcome.outcome()) {
    case v1::OUTCOME_OK:
      outcome.kind = PublishResult::Kind::kOk;
      break;
    case v1::OUTCOME_FAILED:
      outcome.kind = PublishResult::Kind::kFailed;
      break;
    default:
      outcome.kind = PublishResult::Kind::kUnknown;
      break;
  }
  outcome.achieved = static_cast<AckLevel>(
      std::clamp<int>(wire_outcome.achieved(), v1::ACK_LEVEL_NONE, v1::ACK_LEVEL_REPLICATED));
  if (wire_outcome.has_position()) {
    outcome.position = Position{wire_outcome.position().epoch(), wire_outcome.position().offset()};
  }
  outcome.subscribers = wire_outcome.subscribers();
  outcome.nodes = wire_outcome.nodes();
  if (wire_outcome.has_sum()) outcome.sum = wire_outcome.sum();
  if (outcome.kind != PublishResult::Kind::kOk) {
    outcome.error = ReasonFromWire(wire_outcome.error());
  } else {
    outcome.is_idempotent = wire_outcome.idempotent();
    outcome.is_duplicate = wire_outcome.duplicate();
  }
  return outcome;
}

// Only the log decides these, after it has looked for an earlier attempt. It also refuses an
// earlier attempt that arrives later.
bool IsFinal(const Error& error) {
  return error.code == Error::kConditionFailed || error.code == Error::kTooManyKeys ||
         error.code == Error::kNotANumber || error.code == Error::kIdempotencyKeyReused;
}

}  // namespace

void SettledPublish::Tell() {
  const auto tell = [this](auto& told) {
    using Told = std::decay_t<decltype(told)>;
    if constexpr (std::is_same_v<Told, std::monostate>) {
      // Nobody wants to know.
    } else if constexpr (std::is_same_v<Told, AwaitedOutcome*>) {
      told->outcome = std::move(outcome);
      told->told.notify_one();
    } else if constexpr (std::is_invocable_v<Told, const AddResult&>) {
      told(outcome);
    } else {
      told.set_value(std::move(outcome));
    }
  };
  std::visit(tell, done);
}

PublishQueue::PublishQueue(std::string producer_id, size_t bytes_max)
    : producer_id_(std::move(producer_id)), bytes_max_(bytes_max) {
  BELFRY_CHECK(producer_id_.size() == kProducerIdBytes);
}

size_t PublishQueue::CostOf(std::string_view topic, std::string_view payload,
                            const PublishOptions& options) {
  return BytesFieldSize(kPublishesField, PublishSize(topic, payload, options)) + kOverheadBytes;
}

void PublishQueue::Add(std::string_view topic, std::string_view payload,
                       const PublishOptions& options, Instant deadline, Completion&& done) {
  const size_t publish_size = PublishSize(topic, payload, options);
  const size_t field_size = BytesFieldSize(kPublishesField, publish_size);
  const auto fill = [&](Pending& pending, std::string& buffer) {
    pending.id = ++last_id_;
    pending.deadline = deadline;
    pending.offset = static_cast<uint32_t>(buffer.size());
    pending.size = static_cast<uint32_t>(field_size);
    pending.ack = AckOf(options);
    pending.done = std::move(done);
    AppendPublish(topic, payload, options, publish_size, &buffer);
  };
  const auto is_reply_to = [](const auto& header) { return header.first == kReplyToHeader; };
  // A request is live on every topic, so it needs no leader.
  if (const auto held = held_.find(topic);
      held != held_.end() &&
      std::none_of(options.headers.begin(), options.headers.end(), is_reply_to)) {
    Retry retry;
    fill(retry.pending, retry.field);
    Hold(held->second, std::move(retry));
  } else {
    Chunk& chunk = ChunkFor(field_size);
    fill(chunk.entries.emplace_back(), chunk.buffer);
  }

  bytes_ += field_size + kOverheadBytes;
  next_deadline_ = std::min(next_deadline_, deadline);
  ++counts_.published;
}

PublishQueue::Chunk& PublishQueue::ChunkFor(size_t field_size) {
  if (chunks_.empty() || chunks_.back().buffer.size() + field_size > kFrameBytesMax) {
    Chunk& chunk = chunks_.emplace_back();
    // What grows is copied again and again, and chunks are mostly as long as the one before.
    chunk.buffer.reserve(std::max(kHeadBytesMax + field_size, last_chunk_bytes_));
    chunk.entries.reserve(last_chunk_entries_);
    chunk.buffer.resize(kHeadBytesMax);
  }
  return chunks_.back();
}

SettledPublish PublishQueue::Refuse(Completion done, Error error) {
  ++counts_.published;
  ++counts_.failed;
  AddResult outcome;
  outcome.kind = PublishResult::Kind::kFailed;
  outcome.error = std::move(error);
  return {std::move(done), std::move(outcome)};
}

std::optional<OutFrame> PublishQueue::TakeFrame(size_t frame_bytes_max,
                                                std::vector<SettledPublish>* settled) {
  if (in_flight_.size() < kBatchesInFlightMax) {
    if (auto frame = TakeAgain(frame_bytes_max, settled)) return frame;
  }
  while (!chunks_.empty() && in_flight_.size() < kBatchesInFlightMax) {
    Chunk& front = chunks_.front();
    if (front.settled_bytes > 0) Compact(front);
    Chunk taken;
    if (front.buffer.size() <= frame_bytes_max) {
      taken = std::move(front);
      chunks_.pop_front();
    } else {
      taken = SplitFront(frame_bytes_max, settled);
    }
    if (taken.entries.empty()) continue;
    const uint64_t first_sequence = next_sequence_;
    next_sequence_ += taken.entries.size();
    return Seal(std::move(taken), first_sequence, false);
  }
  return std::nullopt;
}

std::optional<OutFrame> PublishQueue::TakeAgain(size_t frame_bytes_max,
                                                std::vector<SettledPublish>* settled) {
  while (!again_.empty()) {
    Batch& front = again_.front();
    Chunk taken;
    taken.buffer.resize(kHeadBytesMax);
    uint64_t first_sequence = 0;
    size_t at = front.settled_prefix;
    for (; at < front.entries.size(); ++at) {
      Pending& pending = front.entries[at];
      if (!pending.settled && kHeadBytesMax + pending.size > frame_bytes_max) {
        // An earlier session may have taken it in.
        SettleNot(pending, PublishResult::Kind::kUnknown,
                  MakeError(ErrorCode::kPayloadTooLarge,
                            "the message exceeds the broker's maximum frame size"),
                  settled);
      }
      if (pending.settled) {
        if (taken.entries.empty()) continue;
        break;
      }
      if (taken.buffer.size() + pending.size > frame_bytes_max) break;
      if (taken.entries.empty()) first_sequence = front.first_sequence + at;
      taken.buffer.append(*front.buffer, pending.offset, pending.size);
      Pending& moved = taken.entries.emplace_back(std::move(pending));
      moved.offset = static_cast<uint32_t>(taken.buffer.size() - moved.size);
      pending.settled = true;
    }
    front.settled_prefix = at;
    if (at == front.entries.size()) again_.pop_front();
    if (!taken.entries.empty()) return Seal(std::move(taken), first_sequence, true);
  }
  return std::nullopt;
}

OutFrame PublishQueue::Seal(Chunk chunk, uint64_t first_sequence, bool again) {
  const auto expect = [](size_t& expected, size_t size) {
    expected = std::max(size, expected - expected / 8);
  };
  expect(last_chunk_bytes_, std::min(chunk.buffer.size(), kFrameBytesMax));
  expect(last_chunk_entries_, chunk.entries.size());
  const auto buffer = std::make_shared<std::string>(std::move(chunk.buffer));
  const size_t messages = buffer->size() - kHeadBytesMax;
  const uint64_t abandoned = std::min(abandoned_through_, first_sequence - 1);
  const size_t batch_size = BytesFieldSize(kProducerIdField, producer_id_.size()) +
                            VarintFieldSize(kFirstSequenceField, first_sequence) +
                            (abandoned == 0 ? 0 : VarintFieldSize(kAbandonedField, abandoned)) +
                            messages;
  const size_t frame_size = BytesFieldSize(kPublishFrameField, batch_size);
  BELFRY_CHECK(frame_size <= buffer->size());
  const size_t begin = buffer->size() - frame_size;
  WireWriter writer(buffer->data() + begin);
  writer.BytesHead(kPublishFrameField, batch_size);
  writer.BytesField(kProducerIdField, producer_id_);
  writer.VarintField(kFirstSequenceField, first_sequence);
  if (abandoned != 0) writer.VarintField(kAbandonedField, abandoned);
  BELFRY_CHECK(writer.at() == buffer->data() + kHeadBytesMax);

  Batch& batch = in_flight_.emplace_back();
  batch.first_sequence = first_sequence;
  batch.buffer = buffer;
  batch.entries = std::move(chunk.entries);
  for (Pending& pending : batch.entries) pending.sequence = first_sequence++;
  batch.again = again;
  return OutFrame{buffer, begin};
}

PublishQueue::Chunk PublishQueue::Unseal(Batch& batch, size_t begin) {
  Chunk chunk;
  // A copy: the transport may still read its share.
  chunk.buffer = *batch.buffer;
  const auto first = batch.entries.begin() + static_cast<std::ptrdiff_t>(begin);
  chunk.entries.assign(std::move_iterator(first), std::move_iterator(batch.entries.end()));
  batch.entries.erase(first, batch.entries.end());
  size_t left = chunk.buffer.size() - kHeadBytesMax;
  for (const Pending& pending : chunk.entries) {
    if (!pending.settled) left -= pending.size;
  }
  chunk.settled_bytes = left;
  return chunk;
}

PublishQueue::Chunk PublishQueue::SplitFront(size_t bytes_max,
                                             std::vector<SettledPublish>* settled) {
  Chunk& front = chunks_.front();
  Chunk taken;
  taken.buffer.resize(kHeadBytesMax);
  for (Pending& pending : front.entries) {
    if (kHeadBytesMax + pending.size > bytes_max) {
      front.settled_bytes += pending.size;
      SettleNot(pending, PublishResult::Kind::kFailed,
                MakeError(ErrorCode::kPayloadTooLarge,
                          "the message exceeds the broker's maximum frame size"),
                settled);
      continue;
    }
    if (taken.buffer.size() + pending.size > bytes_max) break;
    taken.buffer.append(front.buffer, pending.offset, pending.size);
    Pending& moved = taken.entries.emplace_back(std::move(pending));
    moved.offset = static_cast<uint32_t>(taken.buffer.size() - moved.size);
    front.settled_bytes += moved.size;
    // Left behind as settled, for Compact to remove.
    pending.settled = true;
  }
  Compact(front);
  if (front.entries.empty()) chunks_.pop_front();
  return taken;
}

void PublishQueue::Compact(Chunk& chunk) {
  size_t end = kHeadBytesMax;
  for (Pending& pending : chunk.entries) {
    if (pending.settled) continue;
    std::copy_n(chunk.buffer.data() + pending.offset, pending.size, chunk.buffer.data() + end);
    pending.offset = static_cast<uint32_t>(end);
    end += pending.size;
  }
  chunk.buffer.resize(end);
  std::erase_if(chunk.entries, [](const Pending& pending) { return pending.settled; });
  chunk.settled_bytes = 0;
}

void PublishQueue::OnWritten(std::vector<SettledPublish>* settled) {
  for (auto batch = in_flight_.rbegin(); batch != in_flight_.rend() && !batch->written; ++batch) {
    batch->written = true;
    for (Pending& pending : batch->entries) {
      if (pending.ack != AckLevel::kNone || pending.settled) continue;
      if (!held_.empty()) NotePassed(*batch, pending, settled);
      SettleOk(pending, settled);
    }
  }
  PopSettled();
}

void PublishQueue::OnResults(const v1::PublishResults& results,
                             std::vector<SettledPublish>* settled) {
  if (results.producer_id() != producer_id_) return;
  // A broker's numbers are not trusted: it may tell of those that are in flight, and of each once.
  uint64_t left =
      in_flight_.empty() ? 0 : in_flight_.back().end_sequence() - in_flight_.front().first_sequence;
  if (left != 0 && results.ok_through() >= in_flight_.front().first_sequence) {
    const Batch& first = in_flight_.front();
    const uint64_t through = std::min(results.ok_through() - first.first_sequence + 1, left);
    const uint64_t count = through - std::min<uint64_t>(through, first.settled_prefix);
    // A single result may go straight to a waiting thread.
    if (count > 1) settled->reserve(settled->size() + count);
  }
  for (const v1::PublishOutcome& outcome : results.outcomes()) {
    if (left == 0) break;
    left -= SettleRun(outcome, left, settled);
  }
  for (Batch& batch : in_flight_) {
    if (batch.first_sequence > results.ok_through()) break;
    while (batch.settled_prefix < batch.entries.size() &&
           batch.first_sequence + batch.settled_prefix <= results.ok_through()) {
      Pending& pending = batch.entries[batch.settled_prefix++];
      if (pending.settled) continue;
      if (!held_.empty()) NotePassed(batch, pending, settled);
      SettleOk(pending, settled);
    }
  }
  PopSettled();
}

uint64_t PublishQueue::SettleRun(const v1::PublishOutcome& outcome, uint64_t most,
                                 std::vector<SettledPublish>* settled) {
  const uint64_t first = std::max(outcome.sequence(), in_flight_.front().first_sequence);
  const uint64_t end = std::min({outcome.sequence() + std::max<uint64_t>(outcome.count(), 1),
                                 in_flight_.back().end_sequence(), first + most});
  if (first >= end) return 0;
  AddResult told = FromWire(outcome);
  if (told.position) told.position->offset += first - outcome.sequence();
  auto batch = std::prev(std::upper_bound(
      in_flight_.begin(), in_flight_.end(), first,
      [](uint64_t sequence, const Batch& after) { return sequence < after.first_sequence; }));
  for (uint64_t sequence = first; sequence < end; ++sequence) {
    while (sequence >= batch->end_sequence()) ++batch;
    if (sequence >= batch->first_sequence) {
      SettleAs(*batch, batch->entries[sequence - batch->first_sequence], told, settled);
    }
    if (told.position) ++told.position->offset;
  }
  return end - first;
}

void PublishQueue::SettleAs(const Batch& batch, Pending& pending, const AddResult& told,
                            std::vector<SettledPublish>* settled) {
  if (pending.settled) return;
  AddResult outcome = told;
  // This time it is certainly not there; of the time before nobody can say.
  if (batch.again && told.kind == PublishResult::Kind::kFailed && !IsFinal(told.error)) {
    outcome.kind = PublishResult::Kind::kUnknown;
  }
  if (outcome.kind != PublishResult::Kind::kFailed) {
    NotePassed(batch, pending, settled);
  } else if (OnRejected(batch, pending, outcome.error)) {
    return;
  }
  Settle(pending, std::move(outcome), settled);
}

void PublishQueue::ResumeAfter(uint64_t through, std::vector<SettledPublish>* settled) {
  through = std::min(through, next_sequence_ - 1);
  // What an earlier session used may stand in a log, as another message.
  uint64_t kept = std::max(through, sequences_before_);
  while (!in_flight_.empty() && in_flight_.back().end_sequence() > through + 1) {
    Batch& batch = in_flight_.back();
    const uint64_t arrived = through + 1 - std::min(through + 1, batch.first_sequence);
    if (batch.again) {
      // Another session may have taken it in under its sequence, so it keeps that one.
      kept = std::max(kept, batch.end_sequence() - 1);
      again_.push_front(SplitOff(batch, arrived));
      if (arrived > 0) break;
      in_flight_.pop_back();
      continue;
    }
    Chunk chunk = Unseal(batch, arrived);
    Compact(chunk);
    if (!chunk.entries.empty()) chunks_.push_front(std::move(chunk));
    if (arrived > 0) break;
    in_flight_.pop_back();
  }
  for (const Batch& batch : again_) kept = std::max(kept, batch.end_sequence() - 1);
  next_sequence_ = kept + 1;
  // A write may have broken off before it was reported done, and yet have arrived.
  OnWritten(settled);
}

PublishQueue::Batch PublishQueue::SplitOff(Batch& batch, size_t begin) {
  Batch rest;
  rest.first_sequence = batch.first_sequence + begin;
  rest.buffer = batch.buffer;
  const auto first = batch.entries.begin() + static_cast<std::ptrdiff_t>(begin);
  rest.entries.assign(std::move_iterator(first), std::move_iterator(batch.entries.end()));
  batch.entries.erase(first, batch.entries.end());
  return rest;
}

bool PublishQueue::AnyUnsettled(const Batch& batch) {
  return std::any_of(batch.entries.begin(), batch.entries.end(),
                     [](const Pending& pending) { return !pending.settled; });
}

void PublishQueue::LoseInFlight(std::vector<SettledPublish>* settled) {
  const Error error = MakeError(ErrorCode::kConnectionLost);
  for (auto batch = in_flight_.rbegin(); batch != in_flight_.rend(); ++batch) {
    for (Pending& pending : batch->entries) {
      if (!pending.settled && pending.ack < AckLevel::kStored) {
        NotePassed(*batch, pending, settled);
        SettleNot(pending, PublishResult::Kind::kUnknown, error, settled);
      }
    }
    if (AnyUnsettled(*batch)) again_.push_front(std::move(*batch));
  }
  in_flight_.clear();
  sequences_before_ = next_sequence_ - 1;
}

void PublishQueue::Expire(Instant now, std::vector<SettledPublish>* settled, const Error& why) {
  if (now >= next_retry_) AdvanceRetries(now, settled);
  if (now < next_deadline_) return;
  const Error error = why ? why : MakeError(ErrorCode::kTimeout);
  Instant next = Instant::max();
  const auto visit = [&](Pending& pending, PublishResult::Kind kind) {
    if (pending.settled) return false;
    if (pending.deadline > now) {
      next = std::min(next, pending.deadline);
      return false;
    }
    SettleNot(pending, kind, error, settled);
    return true;
  };
  for (auto* batches : {&in_flight_, &again_}) {
    for (Batch& batch : *batches) {
      for (Pending& pending : batch.entries) {
        if (visit(pending, PublishResult::Kind::kUnknown)) NotePassed(batch, pending, settled);
      }
    }
  }
  std::erase_if(again_, [](const Batch& batch) { return !AnyUnsettled(batch); });
  for (Chunk& chunk : chunks_) {
    for (Pending& pending : chunk.entries) {
      if (visit(pending, PublishResult::Kind::kFailed)) chunk.settled_bytes += pending.size;
    }
    // Without this, one long deadline among many short ones could hold their bytes for ever.
    if (chunk.settled_bytes * 2 > chunk.buffer.size()) Compact(chunk);
  }
  std::erase_if(chunks_, [](const Chunk& chunk) { return chunk.entries.empty(); });
  PopSettled();
  next_deadline_ = next == Instant::max() ? next : std::max(next, now + kExpireInterval);
}

void PublishQueue::CloseAll(std::vector<SettledPublish>* settled) {
  for (auto& [name, topic] : std::exchange(held_, {})) {
    for (auto& [id, retry] : topic.retries) Drop(topic, retry, settled);
  }
  const Error error = MakeError(ErrorCode::kClientClosed);
  for (auto* batches : {&in_flight_, &again_}) {
    for (Batch& batch : *batches) {
      for (Pending& pending : batch.entries) {
        if (!pending.settled) SettleNot(pending, PublishResult::Kind::kUnknown, error, settled);
      }
    }
  }
  for (Chunk& chunk : chunks_) {
    for (Pending& pending : chunk.entries) {
      if (!pending.settled) SettleNot(pending, PublishResult::Kind::kFailed, error, settled);
    }
  }
  in_flight_.clear();
  again_.clear();
  chunks_.clear();
  next_deadline_ = next_retry_ = Instant::max();
}

bool PublishQueue::SettledThrough(uint64_t id) const {
  return (retried_.empty() || *retried_.begin() > id) && PipelineSettledThrough(id);
}

bool PublishQueue::PipelineSettledThrough(uint64_t id) const {
  // The first unsettled one decides.
  for (const auto* batches : {&in_flight_, &again_}) {
    for (const Batch& batch : *batches) {
      for (size_t i = batch.settled_prefix; i < batch.entries.size(); ++i) {
        if (!batch.entries[i].settled) return batch.entries[i].id > id;
      }
    }
  }
  for (const Chunk& chunk : chunks_) {
    for (const Pending& pending : chunk.entries) {
      if (!pending.settled) return pending.id > id;
    }
  }
  return true;
}

void PublishQueue::Settle(Pending& pending, AddResult&& outcome,
                          std::vector<SettledPublish>* settled) {
  switch (outcome.kind) {
    case PublishResult::Kind::kOk:
      ++counts_.ok;
      break;
    case PublishResult::Kind::kFailed:
      ++counts_.failed;
      if (std::holds_alternative<std::monostate>(pending.done)) unheard_failure_ = outcome.error;
      break;
    case PublishResult::Kind::kUnknown:
      ++counts_.unknown;
      abandoned_through_ = std::max(abandoned_through_, pending.sequence);
      break;
  }
  pending.settled = true;
  if (pending.first_id != 0) retried_.erase(pending.first_id);
  const size_t cost = pending.size + kOverheadBytes;
  const bool calls_back = std::holds_alternative<PublishCallback>(pending.done);
  if (!calls_back) bytes_ -= cost;
  if (std::holds_alternative<std::monostate>(pending.done)) return;
  if (std::holds_alternative<AwaitedOutcome*>(pending.done)) {
    return SettledPublish(std::exchange(pending.done, {}), std::move(outcome)).Tell();
  }
  settled->emplace_back(std::move(pending.done), std::move(outcome), calls_back ? cost : 0);
}

void PublishQueue::SettleOk(Pending& pending, std::vector<SettledPublish>* settled) {
  AddResult outcome;
  outcome.kind = PublishResult::Kind::kOk;
  outcome.achieved = pending.ack;
  Settle(pending, std::move(outcome), settled);
}

void PublishQueue::SettleNot(Pending& pending, PublishResult::Kind kind, const Error& error,
                             std::vector<SettledPublish>* settled) {
  AddResult outcome;
  outcome.kind = kind;
  outcome.error = error;
  Settle(pending, std::move(outcome), settled);
}

void PublishQueue::PopSettled() {
  while (!in_flight_.empty()) {
    Batch& batch = in_flight_.front();
    while (batch.settled_prefix < batch.entries.size() &&
           batch.entries[batch.settled_prefix].settled) {
      ++batch.settled_prefix;
    }
    if (batch.settled_prefix < batch.entries.size()) return;
    in_flight_.pop_front();
  }
}

}  // namespace belfry::client
