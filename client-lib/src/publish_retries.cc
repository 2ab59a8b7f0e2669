// SPDX-License-Identifier: Apache-2.0
//
// The part of PublishQueue that waits for a topic's leader (ADR 0039). After an OWNER_AWAY, the
// topic's publishes are held in order. The first is retried alone, and the others follow once it is
// no longer rejected. Other topics are not held up.
#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "client-lib/src/publish_queue.h"
#include "common/check.h"
#include "common/headers.h"
#include "common/wire/message_view.h"
#include "common/wire/wire_reader.h"

namespace belfry::client {
namespace {

constexpr Duration kRetryInterval = std::chrono::milliseconds(200);
// A publish must have this much more time left than the last retry took to be rejected, so that it
// ends with a known result.
constexpr Duration kRetryMargin = std::chrono::milliseconds(100);

// Returns nothing for a request, which is not stored.
std::string_view StoredTopicOf(std::string_view field) {
  wire::WireReader reader(field);
  uint32_t number = 0;
  wire::WireType type{};
  std::string_view bytes;
  wire::PublishView publish;
  BELFRY_CHECK(reader.ReadTag(&number, &type) && reader.ReadBytes(&bytes));
  if (!wire::PublishView::Parse(bytes, &publish)) return {};
  publish.headers.ForEach([&](const wire::HeaderView& header) {
    if (header.key == kReplyToHeader) publish.topic = {};
  });
  return publish.topic;
}

}  // namespace

bool PublishQueue::OnRejected(const Batch& batch, Pending& pending, const Error& error) {
  if (error.code != Error::kOwnerAway || !error.retryable) return false;
  std::string field = batch.buffer->substr(pending.offset, pending.size);
  const std::string name(StoredTopicOf(field));
  if (name.empty()) return false;
  if (held_.empty()) next_retry_ = Instant();
  HeldTopic& topic =
      held_.try_emplace(name, HeldTopic{.error = error, .sent_through = last_id_}).first->second;
  topic.was_rejected = true;
  Hold(topic, {std::exchange(pending, {}), std::move(field)});
  pending.settled = true;
  return true;
}

void PublishQueue::Hold(HeldTopic& topic, Retry retry) {
  const uint64_t id = retry.pending.first_id == 0 ? retry.pending.id : retry.pending.first_id;
  retry.pending.first_id = id;
  retried_.insert(id);
  held_bytes_ += retry.field.size() + kOverheadBytes;
  topic.retries.emplace(id, std::move(retry));
}

void PublishQueue::NotePassed(const Batch& batch, const Pending& pending,
                              std::vector<SettledPublish>* settled) {
  if (held_.empty()) return;
  const auto held = held_.find(
      StoredTopicOf(std::string_view(*batch.buffer).substr(pending.offset, pending.size)));
  if (held == held_.end()) return;
  auto& retries = held->second.retries;
  const uint64_t id = pending.first_id == 0 ? pending.id : pending.first_id;
  while (!retries.empty() && retries.begin()->first < id) {
    Drop(held->second, retries.extract(retries.begin()).mapped(), settled);
  }
}

void PublishQueue::AdvanceRetries(Instant now, std::vector<SettledPublish>* settled) {
  for (auto held = held_.begin(); held != held_.end();) {
    HeldTopic& topic = held->second;
    auto& retries = topic.retries;
    const bool is_settled = PipelineSettledThrough(topic.sent_through);
    const bool is_measured = is_settled && topic.was_rejected && topic.retried_at;
    const Instant answer_by =
        now + (is_measured ? now - *topic.retried_at : kRetryInterval) + kRetryMargin;
    for (auto each = retries.begin(); each != retries.end();) {
      // Half of the buffer stays free for other topics.
      const bool stays = each->second.pending.deadline > answer_by && held_bytes_ <= bytes_max_ / 2;
      if (!stays) Drop(topic, each->second, settled);
      each = stays ? std::next(each) : retries.erase(each);
    }
    if (!is_settled) {
      ++held;
    } else if (std::exchange(topic.was_rejected, false) && !retries.empty()) {
      Resend(std::move(retries.extract(retries.begin()).mapped()));
      topic.sent_through = last_id_;
      topic.retried_at = now;
      ++held;
    } else {
      for (auto& [id, retry] : retries) Resend(std::move(retry));
      held = held_.erase(held);
    }
  }
  next_retry_ = held_.empty() ? Instant::max() : now + kRetryInterval;
}

void PublishQueue::Resend(Retry retry) {
  held_bytes_ -= retry.field.size() + kOverheadBytes;
  Chunk& chunk = ChunkFor(retry.field.size());
  Pending& pending = chunk.entries.emplace_back(std::move(retry.pending));
  pending.id = ++last_id_;
  pending.offset = static_cast<uint32_t>(chunk.buffer.size());
  chunk.buffer += retry.field;
  next_deadline_ = std::min(next_deadline_, pending.deadline);
}

void PublishQueue::Drop(const HeldTopic& topic, Retry& retry,
                        std::vector<SettledPublish>* settled) {
  held_bytes_ -= retry.field.size() + kOverheadBytes;
  SettleNot(retry.pending, PublishResult::Kind::kFailed, topic.error, settled);
}

}  // namespace belfry::client
