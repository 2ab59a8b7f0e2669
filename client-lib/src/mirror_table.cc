// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/mirror_table.h"

#include <exception>
#include <utility>

#include "client-lib/src/record.h"

namespace belfry::client {

bool MirrorTable::Take(const Message& message) {
  MutexLock lock(mutex_);
  const auto place = topics_.try_emplace(std::string(message.topic())).first;
  Topic& topic = place->second;
  const auto known = topic.entries.find(message.key());
  if (message.payload().empty()) {
    const bool had_value = known != topic.entries.end();
    if (had_value) topic.entries.erase(known);
    size_ -= had_value ? 1 : 0;
    if (topic.entries.empty()) topics_.erase(place);
    return had_value;
  }
  if (known != topic.entries.end() && known->second.message.position() == message.position()) {
    known->second.pass = topic.pass;
    return false;
  }
  // Copy the record, so that the entry does not keep its whole frame alive.
  const Entry entry{Message(CopyRecord(*message.record_)), topic.pass};
  if (topic.entries.insert_or_assign(std::string(message.key()), entry).second) ++size_;
  return true;
}

void MirrorTable::OnMessage(const Message& message) {
  // A message without a position is from a topic without a log, which has no values.
  if (message.position() && Take(message) && on_change_) {
    on_change_(message, message.payload().empty());
  }
}

void MirrorTable::OnAttached(const TopicAttached& attached) {
  // Keep the known values until the new ones have arrived.
  if (attached.verdict == Verdict::kResumed) return;
  {
    MutexLock lock(mutex_);
    ++topics_[attached.topic].pass;
  }
  // No values follow for a new, empty log.
  if (attached.head == 0) OnValuesSent(attached.topic);
}

void MirrorTable::OnValuesSent(std::string_view name) {
  std::vector<Message> removed;
  {
    MutexLock lock(mutex_);
    const auto topic = topics_.find(name);
    if (topic == topics_.end()) return;
    std::erase_if(topic->second.entries, [&](const auto& entry) {
      if (entry.second.pass == topic->second.pass) return false;
      removed.push_back(entry.second.message);
      return true;
    });
    size_ -= removed.size();
    if (topic->second.entries.empty()) topics_.erase(topic);
  }
  if (!on_change_) return;
  std::exception_ptr thrown;
  for (const Message& message : removed) {
    try {
      on_change_(message, true);
    } catch (...) {
      thrown = std::current_exception();
    }
  }
  if (thrown) std::rethrow_exception(thrown);
}

std::optional<Message> MirrorTable::Get(std::string_view topic, std::string_view key) const {
  MutexLock lock(mutex_);
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return std::nullopt;
  const auto entry = found->second.entries.find(key);
  return entry == found->second.entries.end() ? std::nullopt : std::optional(entry->second.message);
}

std::vector<Message> MirrorTable::Values(std::string_view topic) const {
  MutexLock lock(mutex_);
  std::vector<Message> values;
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return values;
  values.reserve(found->second.entries.size());
  for (const auto& [key, entry] : found->second.entries) values.push_back(entry.message);
  return values;
}

std::vector<Message> MirrorTable::Values() const {
  MutexLock lock(mutex_);
  std::vector<Message> values;
  values.reserve(size_);
  for (const auto& [name, topic] : topics_) {
    for (const auto& [key, entry] : topic.entries) values.push_back(entry.message);
  }
  return values;
}

size_t MirrorTable::size() const {
  MutexLock lock(mutex_);
  return size_;
}

}  // namespace belfry::client
