// SPDX-License-Identifier: Apache-2.0
#include "broker/store/memory_values.h"

#include <algorithm>

#include "broker/core/node/mutant.h"
#include "common/wire/wire_writer.h"

namespace belfry::store {

using core::Offset;
using core::Record;

std::optional<MemoryValues::Value> MemoryValues::Find(std::string_view key) const {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return std::nullopt;
  return found->value;
}

Ref<const Record> MemoryValues::MessageAt(Offset offset) const {
  const auto found = messages_.find(offset);
  return found == messages_.end() ? Ref<const Record>() : found->second;
}

void MemoryValues::Set(const Value& value, Ref<const Record> message) {
  Remove(message->key());
  entries_.insert({.message = message.get(), .value = value});
  if (value.expires_us != 0) due_.emplace(value.expires_us, value.offset);
  messages_.emplace_hint(messages_.end(), value.offset, std::move(message));
}

void MemoryValues::Remove(std::string_view key) {
  const auto found = entries_.find(key);
  if (found == entries_.end()) return;
  const Value value = found->value;
  entries_.erase(found);
  messages_.erase(value.offset);
  if (value.expires_us != 0) due_.erase({value.expires_us, value.offset});
}

std::vector<MemoryValues::Entry> MemoryValues::EntriesOf(const core::ReadRequest& request) const {
  std::vector<Entry> entries;
  entries.reserve(request.keys.size());
  for (const std::string_view key : request.keys) {
    const auto found = entries_.find(key);
    if (found == entries_.end()) continue;
    const Offset offset = found->value.offset;
    if (offset >= request.from && offset < request.to) entries.push_back(*found);
  }
  const auto offset_of = [](const Entry& entry) { return entry.value.offset; };
  std::ranges::sort(entries, {}, offset_of);
  entries.erase(std::ranges::unique(entries, {}, offset_of).begin(), entries.end());
  return entries;
}

core::ReadAnswer MemoryValues::Read(const core::ReadRequest& request, int64_t now_us,
                                    core::MemoryBudget* budget) const {
  core::ReadAnswer answer{.through = request.to};
  std::vector<std::pair<Offset, const Record*>> found;
  size_t bytes = 0;
  const bool any_expired = due_us() <= now_us && !core::Mutated(core::Mutant::kExpiredValueRead);
  // False: it is for the next read.
  const auto take = [&](Offset offset, const Record& message) {
    const int64_t expires_us = any_expired ? entries_.find(message.key())->value.expires_us : 0;
    if (expires_us != 0 && expires_us <= now_us) return true;
    const size_t size = wire::BytesFieldSize(core::kMessagesField, message.bytes().size());
    if (!found.empty() && bytes + size > request.bytes_max) {
      answer.through = offset;
      return false;
    }
    bytes += size;
    found.emplace_back(offset, &message);
    return true;
  };
  if (!request.keys.empty()) {
    for (const Entry& entry : EntriesOf(request)) {
      if (!take(entry.value.offset, *entry.message)) break;
    }
  } else {
    for (auto at = messages_.lower_bound(request.from);
         at != messages_.end() && at->first < request.to && take(at->first, *at->second);) {
      ++at;
    }
  }
  if (found.empty()) return answer;
  const auto chunk = core::RecordBatch::Make(request.topic, found.front().first,
                                             static_cast<uint32_t>(found.size()), bytes, budget);
  wire::WireWriter writer(chunk->data());
  for (const auto& [offset, message] : found) {
    writer.BytesField(core::kMessagesField, message->bytes());
    answer.offsets.push_back(offset);
  }
  answer.chunk = chunk;
  return answer;
}

std::vector<std::pair<Offset, Ref<const Record>>> MemoryValues::Expired(int64_t now_us) const {
  std::vector<std::pair<Offset, Ref<const Record>>> expired;
  for (const auto& [expires_us, offset] : due_) {
    if (expires_us > now_us) break;
    expired.emplace_back(offset, messages_.at(offset));
  }
  return expired;
}

}  // namespace belfry::store
