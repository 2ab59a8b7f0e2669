// SPDX-License-Identifier: Apache-2.0
#include "broker/store/memory_values.h"

#include <algorithm>
#include <string>

#include "broker/core/node/mutant.h"
#include "common/wire/wire_writer.h"

namespace belfry::store {

using core::Offset;
using core::Record;

std::optional<MemoryValues::Value> MemoryValues::Find(std::string_view key) const {
  const auto found = places_.find(key);
  if (found == places_.end()) return std::nullopt;
  return found->second;
}

Ref<const Record> MemoryValues::MessageAt(Offset offset) const {
  const auto found = messages_.find(offset);
  return found == messages_.end() ? Ref<const Record>() : found->second;
}

void MemoryValues::Set(const std::optional<Value>& before, const Value& value,
                       Ref<const Record> message) {
  if (before) Drop(*before);
  places_.insert_or_assign(std::string(message->key()), value);
  if (value.expires_us != 0) due_.emplace(value.expires_us, value.offset);
  messages_.emplace_hint(messages_.end(), value.offset, std::move(message));
}

void MemoryValues::Remove(std::string_view key, const Value& before) {
  Drop(before);
  places_.erase(places_.find(key));
}

void MemoryValues::Drop(const Value& value) {
  messages_.erase(value.offset);
  due_.erase({value.expires_us, value.offset});
}

core::ReadAnswer MemoryValues::Read(const core::ReadRequest& request, int64_t now_us,
                                    core::MemoryBudget* budget) const {
  core::ReadAnswer answer{.through = request.to};
  std::vector<std::pair<Offset, const Record*>> found;
  size_t bytes = 0;
  // False: it is for the next read.
  const auto take = [&](Offset offset, const Record& message) {
    const std::optional<Value> value = Find(message.key());
    const bool expired = value->expires_us != 0 && value->expires_us <= now_us;
    if (expired && !core::Mutated(core::Mutant::kExpiredValueRead)) return true;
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
    std::set<Offset> places;
    for (const std::string& key : request.keys) {
      if (const auto value = Find(key)) places.insert(value->offset);
    }
    for (const Offset offset : places) {
      if (offset < request.from || offset >= request.to) continue;
      if (!take(offset, *messages_.at(offset))) break;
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
