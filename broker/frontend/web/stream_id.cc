// SPDX-License-Identifier: Apache-2.0
//
// The bytes of a StreamId; numbers are varints, stores and epochs fixed64:
//
//     id       := filters flags time stores (store sequence)* [sweep] position*
//     sweep    := below count (0 store sequence | place difference)*        only in version 3
//     flags    := DefaultStart::Kind | kCoversAll | kHasHole
//     position := filter shared length rest-of-topic epoch offset
//
// A topic is the first `shared` bytes of its filter, and the rest. A sweep names a store that the
// id has already by its place there, from 1, and by the difference of the sequences.
#include "broker/frontend/web/stream_id.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "broker/core/message/message_id.h"
#include "common/random_id.h"
#include "common/wire/wire_reader.h"

namespace belfry::frontend::web {
namespace {

using At = core::ReplayStart::At;

constexpr std::string_view kVersionMark = "2.";
constexpr std::string_view kSweepVersionMark = "3.";
constexpr std::string_view kTimeMark = "urn:belfry:";
constexpr uint64_t kKindBits = 3;
constexpr uint64_t kCoversAll = 4;
constexpr uint64_t kHasHole = 8;

void PutVarint(uint64_t number, std::string& out) {
  for (; number >= 0x80; number >>= 7) out += static_cast<char>(number | 0x80);
  out += static_cast<char>(number);
}

void PutFixed(uint64_t number, std::string& out) {
  out.append(reinterpret_cast<const char*>(&number), sizeof number);
}

std::string HeadBytes(const StreamIdWriter::Head& head) {
  std::string bytes;
  PutVarint(head.filters, bytes);
  PutVarint(static_cast<uint64_t>(head.rest.kind) | (head.covers_all ? kCoversAll : 0) |
                (head.has_hole ? kHasHole : 0),
            bytes);
  PutVarint(head.rest.time_unix_us, bytes);
  PutVarint(head.rest.as_of.size(), bytes);
  for (const core::StorePosition& store : head.rest.as_of) {
    PutFixed(store.store, bytes);
    PutVarint(store.sequence, bytes);
  }
  return bytes;
}

std::string SweepBytes(const DefaultStart& rest) {
  std::string bytes;
  PutVarint(rest.swept.below, bytes);
  PutVarint(rest.swept.as_of.size(), bytes);
  for (const core::StorePosition& store : rest.swept.as_of) {
    const auto known = std::ranges::find(rest.as_of, store.store, &core::StorePosition::store);
    const bool is_known = known != rest.as_of.end();
    PutVarint(is_known ? static_cast<uint64_t>(known - rest.as_of.begin()) + 1 : 0, bytes);
    if (!is_known) PutFixed(store.store, bytes);
    PutVarint(store.sequence - (is_known ? known->sequence : 0), bytes);
  }
  return bytes;
}

bool ReadSweep(wire::WireReader& reader, DefaultStart& rest) {
  uint64_t count = 0;
  if (!reader.ReadVarint(&rest.swept.below) || !reader.ReadVarint(&count)) return false;
  for (; count > 0; --count) {
    uint64_t place = 0;
    uint64_t more = 0;
    if (!reader.ReadVarint(&place) || place > rest.as_of.size()) return false;
    core::StorePosition store = place == 0 ? core::StorePosition() : rest.as_of[place - 1];
    if ((place == 0 && !reader.ReadFixed64(&store.store)) || !reader.ReadVarint(&more))
      return false;
    rest.swept.as_of.push_back({store.store, store.sequence + more});
  }
  return rest.swept.below <= UINT32_MAX;
}

// Of a literal filter with a position: should the position be dropped later, nothing is known.
core::ReplayStart FromEarliest() { return {.at = At::kResume, .others_from_earliest = true}; }

std::optional<Resume> ReadId(std::string_view bytes, const std::vector<Filter>& filters,
                             bool has_sweep) {
  wire::WireReader reader(bytes);
  uint64_t count = 0;
  uint64_t flags = 0;
  uint64_t stores = 0;
  DefaultStart rest;
  if (!reader.ReadVarint(&count) || count != filters.size() || !reader.ReadVarint(&flags) ||
      !reader.ReadVarint(&rest.time_unix_us) || !reader.ReadVarint(&stores)) {
    return std::nullopt;
  }
  rest.kind = static_cast<DefaultStart::Kind>(flags & kKindBits);
  for (; stores > 0; --stores) {
    core::StorePosition& store = rest.as_of.emplace_back();
    if (!reader.ReadFixed64(&store.store) || !reader.ReadVarint(&store.sequence)) return {};
  }
  if (has_sweep && !ReadSweep(reader, rest)) return std::nullopt;
  Resume resume{.has_hole = (flags & kHasHole) != 0};
  resume.starts.resize(count);
  if (rest.kind != DefaultStart::Kind::kNone) resume.starts.assign(count, rest.Start());
  while (!reader.done()) {
    uint64_t index = 0;
    uint64_t shared = 0;
    std::string_view end;
    core::Position next;
    if (!reader.ReadVarint(&index) || index >= count || !reader.ReadVarint(&shared) ||
        !reader.ReadBytes(&end) || !reader.ReadFixed64(&next.epoch) ||
        !reader.ReadVarint(&next.offset)) {
      return std::nullopt;
    }
    const Filter& filter = filters[index];
    std::optional<core::ReplayStart>& start = resume.starts[index];
    if (!start || (filter.kind == FilterKind::kLiteral && (flags & kCoversAll) == 0)) {
      start = FromEarliest();
    }
    start->topics.push_back({filter.text.substr(0, shared).append(end), next});
  }
  return resume;
}

}  // namespace

core::ReplayStart DefaultStart::Start() const {
  // The core ignores the value of a resume; the next id takes its time from there.
  return {.at = kind == Kind::kTime ? At::kTime : At::kResume,
          .value = time_unix_us,
          .others_from_earliest = kind == Kind::kEarliest,
          .others_after = as_of,
          .reported = kind == Kind::kTime ? as_of : std::vector<core::StorePosition>(),
          .resumes_by_time = kind == Kind::kTime,
          .swept = swept};
}

void DefaultStart::FallBackToTime() {
  kind = Kind::kTime;
  std::erase_if(as_of, [](const auto& one) { return !core::IsMemoryStore(one.store); });
}

StreamIdWriter::StreamIdWriter(Head head, size_t id_bytes_max)
    : bytes_max_((id_bytes_max - kVersionMark.size()) * 3 / 4), bytes_(HeadBytes(head)) {
  // A third of the id is kept for positions.
  const size_t head_bytes_max = bytes_max_ * 2 / 3;
  if (bytes_.size() > head_bytes_max) {
    head.rest.FallBackToTime();
    bytes_ = HeadBytes(head);
  }
  if (bytes_.size() > head_bytes_max) {
    head.rest.as_of.clear();
    bytes_ = HeadBytes(head);
  }
  if (head.rest.swept.below == 0) return;
  const std::string sweep = SweepBytes(head.rest);
  has_sweep_ = bytes_.size() + sweep.size() <= head_bytes_max;
  if (has_sweep_) bytes_ += sweep;
}

bool StreamIdWriter::Add(size_t index, const Filter& filter, std::string_view topic,
                         const core::Position& next) {
  const size_t before = bytes_.size();
  const auto shared =
      static_cast<size_t>(std::ranges::mismatch(topic, filter.text).in1 - topic.begin());
  PutVarint(index, bytes_);
  PutVarint(shared, bytes_);
  PutVarint(topic.size() - shared, bytes_);
  bytes_ += topic.substr(shared);
  PutFixed(next.epoch, bytes_);
  PutVarint(next.offset, bytes_);
  if (bytes_.size() <= bytes_max_) return true;
  bytes_.resize(before);
  return false;
}

std::string StreamIdWriter::Finish() const {
  return std::string(has_sweep_ ? kSweepVersionMark : kVersionMark) +
         absl::WebSafeBase64Escape(bytes_);
}

std::optional<Resume> ParseStreamId(std::string_view id, const std::vector<Filter>& filters) {
  if (id == kLiveId) return Resume{.has_hole = true};
  if (const std::optional<core::Position> last = core::ParseId(id)) {
    if (filters.size() != 1 || filters.front().kind != FilterKind::kLiteral) {
      return Resume{.after_message = last};
    }
    core::ReplayStart start = FromEarliest();
    start.topics.push_back({filters.front().text, {last->epoch, last->offset + 1}});
    return Resume{.starts = {std::move(start)}};
  }
  if (id.starts_with(kTimeMark)) {
    uint64_t time = 0;
    const auto [end, error] = std::from_chars(id.begin() + kTimeMark.size(), id.end(), time);
    if (error != std::errc() || end == id.end() || *end != ':') return std::nullopt;
    return Resume{.after_unix_us = time};
  }
  const bool has_sweep = id.starts_with(kSweepVersionMark);
  if ((!has_sweep && !id.starts_with(kVersionMark)) || id.size() > kIdBytesMax) return std::nullopt;
  id.remove_prefix(kVersionMark.size());
  std::string bytes;
  if (!absl::WebSafeBase64Unescape({id.data(), id.size()}, &bytes)) return std::nullopt;
  return ReadId(bytes, filters, has_sweep);
}

std::string IdOfTime(int64_t unix_us) {
  return fmt::format("{}{}:{:016x}", kTimeMark, unix_us, RandomId());
}

}  // namespace belfry::frontend::web
