// SPDX-License-Identifier: Apache-2.0
#include "broker/store/entries/value_table.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <iterator>
#include <new>

#include "common/topic/topic.h"
#include "common/wire/message_view.h"
#include "common/wire/wire_writer.h"

namespace belfry::store {
namespace {

using core::Offset;

// A lookup by offset scans one segment. This size must fit in Header::position.
constexpr size_t kSegmentBytesMax = 32 << 10;
// How many keys are prefetched at a time.
constexpr size_t kPrefetchBatch = 16;

struct Layout {
  uint32_t key_at = 0;
  uint32_t message_size = 0;
};
// The width of Header's layout fields, which is enough for most messages.
constexpr int kSmallBits = 14;

}  // namespace

struct [[gnu::packed]] ValueTable::Header {
  // The entry's distance from the start of its segment, in bytes and in offsets.
  uint16_t position = 0;
  uint16_t distance = 0;
  uint16_t key_size = 0;
  // The fields of Layout. They are unused if `is_large` is set.
  uint32_t key_at : kSmallBits = 0;
  uint32_t message_size : kSmallBits = 0;
  bool is_hole : 1 = false;
  // If set, the expiry time follows the header.
  bool expires : 1 = false;
  // If set, a Layout precedes the message.
  bool is_large : 1 = false;
  // If set, the message is stored without ValueTable::topic_field_.
  bool shortened : 1 = false;

  const char* begin() const { return reinterpret_cast<const char*>(this); }
  size_t message_at() const {
    return sizeof(Header) + (expires ? sizeof(int64_t) : 0) + (is_large ? sizeof(Layout) : 0);
  }
  Layout layout() const {
    Layout found{.key_at = key_at, .message_size = message_size};
    if (is_large) std::memcpy(&found, begin() + message_at() - sizeof found, sizeof found);
    return found;
  }
  size_t size() const { return message_at() + layout().message_size; }
  std::string_view message() const { return {begin() + message_at(), layout().message_size}; }
  std::string_view key() const { return {begin() + message_at() + layout().key_at, key_size}; }
  Offset first_of_segment() const {
    Offset first = 0;
    std::memcpy(&first, begin() - position, sizeof first);
    return first;
  }
  Offset offset() const { return first_of_segment() + distance; }
  int64_t expires_us() const {
    int64_t time = 0;
    if (expires) std::memcpy(&time, begin() + sizeof(Header), sizeof time);
    return time;
  }

  // Calls visit(const Header&) for each live entry of a segment, until `visit` returns false.
  template <class Visit>
  static bool ForEach(const Segment& segment, const Visit& visit) {
    for (size_t at = sizeof(Offset); at < segment.bytes.size();) {
      const Header& header = *reinterpret_cast<const Header*>(segment.bytes.data() + at);
      if (!header.is_hole && !visit(header)) return false;
      at += header.size();
    }
    return true;
  }
};

size_t ValueTable::ByKey::operator()(std::string_view key) const { return TopicHash(key); }
size_t ValueTable::ByKey::operator()(Slot slot) const { return TopicHash(slot.header->key()); }
bool ValueTable::ByKey::operator()(Slot slot, std::string_view key) const {
  return slot.header->key() == key;
}
bool ValueTable::ByKey::operator()(Slot one, Slot other) const {
  return one.header->key() == other.header->key();
}

ValueTable::ValueTable(std::string_view topic, core::MemoryBudget* budget)
    : topic_field_(wire::BytesFieldSize(wire::kTopicField, topic.size()), '\0'), budget_(budget) {
  wire::WireWriter(topic_field_.data()).BytesField(wire::kTopicField, topic);
}

ValueTable::~ValueTable() {
  if (budget_ != nullptr) budget_->Release(bytes_);
}

// ---- reading

ValueTable::Entry ValueTable::EntryOf(const Header& header) const {
  return {.value = {.offset = header.offset(), .expires_us = header.expires_us()},
          .key = header.key(),
          .head = header.shortened ? std::string_view(topic_field_) : "",
          .rest = header.message()};
}

std::optional<ValueTable::Entry> ValueTable::Find(std::string_view key) const {
  const auto found = index_.find(key);
  if (found == index_.end()) return std::nullopt;
  return EntryOf(*found->header);
}

template <class KeyOf>
void ValueTable::Prefetch(size_t begin, std::span<size_t> hashes, const KeyOf& key_of) const {
  constexpr size_t kCacheLine = 64;
  constexpr size_t kPrefetchedBytes = 4 * kCacheLine;
  for (size_t i = 0; i < hashes.size(); ++i) {
    hashes[i] = TopicHash(key_of(begin + i));
    index_.prefetch(Hash{hashes[i]});
  }
  for (const size_t hash : hashes) {
    const auto likely = index_.find(Hash{hash});
    for (size_t at = 0; likely != index_.end() && at < kPrefetchedBytes; at += kCacheLine) {
      __builtin_prefetch(likely->header->begin() + at);
    }
  }
}

void ValueTable::PrefetchAhead(size_t step, size_t count,
                               absl::FunctionRef<std::string_view(size_t step)> key_of) const {
  if (step % kPrefetchBatch != 0) return;
  std::array<size_t, kPrefetchBatch> hashes{};
  Prefetch(step, std::span(hashes).first(std::min(kPrefetchBatch, count - step)), key_of);
}

template <class Keys, class Visit>
void ValueTable::FindHeaders(const Keys& keys, const Visit& visit) const {
  std::array<size_t, kPrefetchBatch> hashes{};
  for (size_t begin = 0; begin < keys.size(); begin += kPrefetchBatch) {
    const size_t count = std::min(kPrefetchBatch, keys.size() - begin);
    Prefetch(begin, std::span(hashes).first(count),
             [&](size_t index) { return std::string_view(keys[index]); });
    for (size_t i = 0; i < count; ++i) {
      const auto found = index_.find(HashedKey{keys[begin + i], hashes[i]});
      if (found != index_.end()) visit(begin + i, *found->header);
    }
  }
}

void ValueTable::FindAll(std::span<const std::string_view> keys,
                         absl::FunctionRef<void(size_t index, const Entry&)> visit) const {
  FindHeaders(keys, [&](size_t index, const Header& header) { visit(index, EntryOf(header)); });
}

std::optional<ValueTable::Entry> ValueTable::At(Offset offset) const {
  std::optional<Entry> found;
  ForEach(offset, offset + 1, [&](const Entry& entry) {
    found = entry;
    return false;
  });
  return found;
}

void ValueTable::ForEach(Offset from, Offset to,
                         absl::FunctionRef<bool(const Entry&)> visit) const {
  auto segment = segments_.upper_bound(from);
  if (segment != segments_.begin()) --segment;
  const auto take = [&](const Header& header) {
    return header.offset() < from || (header.offset() < to && visit(EntryOf(header)));
  };
  while (segment != segments_.end() && Header::ForEach(segment->second, take)) ++segment;
}

void ValueTable::Read(ValueChunk& chunk) const {
  const core::ReadRequest& request = chunk.request();
  const auto add = [&](const Entry& entry) {
    return chunk.Add(entry.value, entry.head, entry.rest);
  };
  if (request.keys.empty()) return ForEach(request.from, request.to, add);
  std::vector<std::pair<Offset, const Header*>> wanted;
  wanted.reserve(request.keys.size());
  FindHeaders(request.keys, [&](size_t, const Header& header) {
    const Offset offset = header.offset();
    if (offset >= request.from && offset < request.to) wanted.emplace_back(offset, &header);
  });
  std::ranges::sort(wanted, {}, &std::pair<Offset, const Header*>::first);
  wanted.erase(std::ranges::unique(wanted).begin(), wanted.end());
  for (const auto& [offset, header] : wanted) {
    if (!add(EntryOf(*header))) break;
  }
}

std::vector<ValueTable::Entry> ValueTable::Expired(int64_t now_us, size_t most) const {
  std::vector<Offset> segments;
  size_t values = 0;
  for (const auto& [due, count] : due_) {
    if (due.time_us > now_us || values >= most) break;
    segments.push_back(due.segment);
    values += count;
  }
  std::ranges::sort(segments);
  segments.erase(std::ranges::unique(segments).begin(), segments.end());
  std::vector<Entry> expired;
  for (const Offset first : segments) {
    Header::ForEach(segments_.at(first), [&](const Header& header) {
      if (expired.size() == most) return false;
      if (header.expires && header.expires_us() <= now_us) expired.push_back(EntryOf(header));
      return true;
    });
  }
  return expired;
}

// ---- changing

void ValueTable::Set(const Value& value, std::string_view message, std::string_view key) {
  message_bytes_ += message.size();
  const bool shortened = message.starts_with(topic_field_);
  if (shortened) message.remove_prefix(topic_field_.size());
  const Layout layout{
      .key_at = key.empty() ? 0 : static_cast<uint32_t>(key.data() - message.data()),
      .message_size = static_cast<uint32_t>(message.size())};
  Header header = {.key_size = static_cast<uint16_t>(key.size()),
                   .key_at = layout.key_at,
                   .message_size = layout.message_size,
                   .expires = value.expires_us != 0,
                   .is_large = message.size() >> kSmallBits != 0,
                   .shortened = shortened};
  const size_t size = header.message_at() + message.size();
  auto& [first, segment] = *SegmentFor(value.offset, size);
  header.position = static_cast<uint16_t>(segment.bytes.size());
  header.distance = static_cast<uint16_t>(value.offset - first);
  segment.bytes.resize(segment.bytes.size() + header.message_at());
  segment.bytes.insert(segment.bytes.end(), message.begin(), message.end());
  segment.live += size;
  char* const room = segment.bytes.data() + header.position;
  auto* const stored = new (room) Header(header);
  if (header.expires) {
    std::memcpy(room + sizeof(Header), &value.expires_us, sizeof value.expires_us);
    ++due_[{.time_us = value.expires_us, .segment = first}];
  }
  if (header.is_large) {
    std::memcpy(room + header.message_at() - sizeof layout, &layout, sizeof layout);
  }
  const auto [slot, added] = index_.insert({stored});
  if (!added) Release(*std::exchange(slot->header, stored));
}

void ValueTable::Remove(std::string_view key) {
  const auto found = index_.find(key);
  if (found == index_.end()) return;
  Header& header = *found->header;
  index_.erase(found);
  Release(header);
  // A hash table does not shrink by itself.
  if (index_.size() < index_.capacity() / 16) index_.rehash(0);
}

void ValueTable::RemoveBefore(Offset end) {
  std::vector<std::string> keys;
  ForEach(0, end, [&](const Entry& entry) {
    keys.emplace_back(entry.key);
    return true;
  });
  for (const std::string& key : keys) Remove(key);
}

ValueTable::Segment ValueTable::NewSegment(Offset first, size_t room) {
  Segment segment;
  segment.bytes.reserve(sizeof first + room);
  segment.bytes.resize(sizeof first);
  std::memcpy(segment.bytes.data(), &first, sizeof first);
  bytes_ += segment.bytes.capacity();
  if (budget_ != nullptr) budget_->Charge(segment.bytes.capacity());
  return segment;
}

ValueTable::Segments::iterator ValueTable::SegmentFor(Offset offset, size_t size) {
  if (!segments_.empty()) {
    const auto last = std::prev(segments_.end());
    const std::vector<char>& bytes = last->second.bytes;
    if (bytes.size() + size <= bytes.capacity() &&
        offset - last->first <= std::numeric_limits<uint16_t>::max()) {
      return last;
    }
    PackIfSparse(last->first);
  }
  // A small table reserves little spare capacity, because there may be a hundred thousand tables.
  const size_t room = std::max(size, std::min(bytes_ / 8, kSegmentBytesMax));
  return segments_.emplace_hint(segments_.end(), offset, NewSegment(offset, room));
}

void ValueTable::Release(Header& header) {
  const Offset first = header.first_of_segment();
  if (header.expires) {
    const auto due = due_.find({.time_us = header.expires_us(), .segment = first});
    if (--due->second == 0) due_.erase(due);
  }
  message_bytes_ -= header.message().size() + (header.shortened ? topic_field_.size() : 0);
  header.is_hole = true;
  Segment& segment = segments_.find(first)->second;
  segment.live -= header.size();
  if (segment.live == 0) PackIfSparse(first);
  const Offset earlier = std::exchange(latest_hole_, first);
  // The last segment is still being filled.
  if (earlier != first && !segments_.empty() && earlier != segments_.rbegin()->first) {
    PackIfSparse(earlier);
  }
}

void ValueTable::PackIfSparse(Offset first) {
  const auto segment = segments_.find(first);
  if (segment == segments_.end()) return;
  const Segment& old = segment->second;
  const size_t capacity = old.bytes.capacity();
  if (3 * old.live >= 2 * (capacity - sizeof first)) return;
  bytes_ -= capacity;
  if (budget_ != nullptr) budget_->Release(capacity);
  if (old.live == 0) {
    segments_.erase(segment);
    return;
  }
  Segment packed = NewSegment(first, old.live);
  packed.live = old.live;
  Header::ForEach(old, [&](const Header& header) {
    const size_t position = packed.bytes.size();
    packed.bytes.insert(packed.bytes.end(), header.begin(), header.begin() + header.size());
    auto* const moved = reinterpret_cast<Header*>(packed.bytes.data() + position);
    moved->position = static_cast<uint16_t>(position);
    index_.find(header.key())->header = moved;
    return true;
  });
  segment->second = std::move(packed);
}

}  // namespace belfry::store
