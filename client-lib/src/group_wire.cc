// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/group_wire.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "client-lib/src/gap_convert.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/put_fields.h"
#include "common/topic/group_topics.h"
#include "common/wire/wire_reader.h"

namespace belfry::client {
namespace {

std::string EncodeSettings(const GroupSettings& settings) {
  std::string out;
  const auto put_time = [&](uint32_t field, std::optional<std::chrono::milliseconds> time) {
    if (time) PutNumber(out, field, static_cast<uint64_t>(time->count()));
  };
  put_time(1, settings.deadline);
  if (settings.max_attempts) PutNumber(out, 2, *settings.max_attempts);
  put_time(3, settings.backoff);
  if (settings.dead_letter) PutBytes(out, 4, *settings.dead_letter);
  if (settings.order_by_key) PutNumber(out, 5, *settings.order_by_key ? 1 : 0);
  put_time(6, settings.expire_after);
  return out;
}

std::string EncodeStart(const Start& start) {
  const auto micros = [](auto time) {
    const int64_t count = std::chrono::duration_cast<std::chrono::microseconds>(time).count();
    return static_cast<uint64_t>(std::max<int64_t>(count, 0));
  };
  std::string out;
  if (start.kind() == Start::Kind::kNow) {
    PutNumber(out, 1, 1);
  } else if (const auto since = start.since()) {
    PutNumber(out, 3, micros(std::chrono::steady_clock::now() - *since));
  } else if (start.kind() == Start::Kind::kTime) {
    PutNumber(out, 2, micros(start.time().time_since_epoch()));
  }
  if (start.skips_damaged()) PutNumber(out, 4, 1);
  return out;
}

// Calls visit(field, number, bytes) for each field. Returns false if the message is malformed or
// `visit` returns false.
template <class Visit>
bool ReadFields(std::string_view message, const Visit& visit) {
  wire::WireReader reader(message);
  while (!reader.done()) {
    uint32_t field = 0;
    wire::WireType type{};
    uint64_t number = 0;
    std::string_view bytes;
    if (!reader.ReadTag(&field, &type)) return false;
    const bool read = type == wire::WireType::kVarint    ? reader.ReadVarint(&number)
                      : type == wire::WireType::kFixed64 ? reader.ReadFixed64(&number)
                      : type == wire::WireType::kBytes   ? reader.ReadBytes(&bytes)
                                                         : reader.Skip(type);
    if (!read || !visit(field, number, bytes)) return false;
  }
  return true;
}

// GroupRequest.clock_ms must not be 0.
constexpr Instant kClockOrigin = Instant() - std::chrono::milliseconds(1);

template <class Time>
uint64_t WholeMillis(Time time) {
  return static_cast<uint64_t>(std::chrono::floor<std::chrono::milliseconds>(time).count());
}

// Clamps the duration, so that adding it to an instant or subtracting it cannot overflow.
Duration FromMillis(uint64_t millis) {
  constexpr uint64_t kMillisMax = uint64_t{1} << 41;  // 70 years
  return std::chrono::milliseconds(std::min(millis, kMillisMax));
}

void PutReceipts(std::string& out, uint32_t field, const std::vector<uint64_t>& ids) {
  std::string packed;
  for (const uint64_t id : ids) PutVarint(packed, id);
  PutBytes(out, field, packed);
}

void PutFailure(std::string& out, uint32_t field, uint64_t id, std::string_view reason) {
  std::string failure;
  PutNumber(failure, 1, id);
  PutBytes(failure, 2, reason);
  PutBytes(out, field, failure);
}

bool ParseDelivery(std::string_view encoded, Instant now, WorkerReply::Delivery& delivery) {
  Record& record = delivery.record;
  record.arrived = now;
  record.deadline = &delivery.deadline;
  Position position;
  const bool read = ReadFields(encoded, [&](uint32_t field, uint64_t number, auto bytes) {
    if (field == 1) delivery.id = number;
    if (field == 2) record.attempt = static_cast<uint32_t>(number);
    if (field == 3) position.epoch = number;
    if (field == 4) position.offset = number;
    if (field == 5) record.encoded = bytes;
    if (field == 6) record.arrived = now - FromMillis(number);
    return true;
  });
  if (position.epoch != 0) record.position = position;
  return read && wire::MessageView::Parse(record.encoded, &record.view);
}

}  // namespace

void WorkResults::Append(const WorkResults& more) {
  done.insert(done.end(), more.done.begin(), more.done.end());
  failed.insert(failed.end(), more.failed.begin(), more.failed.end());
  returned.insert(returned.end(), more.returned.begin(), more.returned.end());
}

void RecentResults::Add(uint64_t id, const std::optional<std::string>& failure, Instant sent,
                        Instant now) {
  // The group does not store delivery attempts that are shorter than this.
  constexpr Duration kSlow = std::chrono::milliseconds(50);
  // Keeps a request below its limit of 1 MiB.
  constexpr size_t kResultsMax = 2048;
  if (now - sent < kSlow) return;
  if (results_.size() == kResultsMax) results_.pop_front();
  std::string& field = results_.emplace_back(now, "").second;
  failure ? PutFailure(field, 3, id, ShortenReason(*failure)) : PutNumber(field, 2, id);
}

std::string RecentResults::Inventory(const std::vector<uint64_t>& held, Instant now) {
  constexpr Duration kRepeatFor = std::chrono::seconds(10);
  while (!results_.empty() && now - results_.front().first >= kRepeatFor) results_.pop_front();
  std::string out;
  PutReceipts(out, 1, held);
  for (const auto& [time, field] : results_) out += field;
  return out;
}

std::string Encode(const Membership& membership, const WorkerRequest& request,
                   const WorkResults& results) {
  std::string out;
  PutNumber(out, 1, static_cast<uint8_t>(request.kind));
  PutBytes(out, 2, membership.group);
  PutBytes(out, 3, request.mailbox);
  PutBytes(out, 4, membership.filter);
  PutBytes(out, 5, EncodeSettings(membership.options.settings));
  PutBytes(out, 6, EncodeStart(membership.options.start));
  PutBytes(out, 7, request.worker);
  PutNumber(out, 8, membership.options.concurrency);
  PutNumber(out, 9, request.window);
  PutNumber(out, 10, request.held);
  PutReceipts(out, 11, results.done);
  for (const auto& [id, reason] : results.failed) PutFailure(out, 12, id, reason);
  PutNumber(out, 13, WholeMillis(request.now - kClockOrigin));
  if (!results.returned.empty()) PutReceipts(out, 14, results.returned);
  for (const auto& [id, due] : request.extended) {
    std::string extension;
    PutNumber(extension, 1, id);
    PutNumber(extension, 2, WholeMillis(due - request.now) + 1);
    PutBytes(out, 15, extension);
  }
  PutNumber(out, 18, 1);
  if (request.inventory) PutBytes(out, 19, *request.inventory);
  return out;
}

std::shared_ptr<const WorkerReply> ParseWorkerReply(const Message& carrier, Instant now,
                                                    std::function<void()> on_extended) {
  auto reply = std::make_shared<WorkerReply>(WorkerReply{carrier});
  reply->group.on_extended = std::move(on_extended);
  Instant& sent = reply->sent = now;
  uint64_t code = 0;
  std::string_view text;
  const bool read = ReadFields(carrier.payload(), [&](uint32_t field, uint64_t number, auto bytes) {
    if (field == 1) code = number;
    if (field == 2) text = bytes;
    if (field == 3) reply->group.deadline = FromMillis(number);
    if (field == 4) return ParseDelivery(bytes, now, reply->deliveries.emplace_back());
    if (field == 8 && number != 0) sent = std::min(now, kClockOrigin + FromMillis(number));
    if (field == 9) reply->give_back = number != 0;
    if (field == 12) reply->gaps_receipt = number;
    if (field == 13) reply->voided.push_back(number);
    if (field != 5) return true;
    v1::Gap gap;
    if (!gap.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return false;
    reply->gaps.push_back(GapFromWire(gap));
    return true;
  });
  for (WorkerReply::Delivery& delivery : reply->deliveries) {
    delivery.deadline.Begin(sent + reply->group.deadline, reply->group);
  }
  if (code != 0) reply->error = MakeError(static_cast<ErrorCode>(code), text);
  return read ? reply : nullptr;
}

}  // namespace belfry::client
