// SPDX-License-Identifier: Apache-2.0
#include "broker/store/backup/group_state_file.h"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "broker/store/files/pending_changes.h"
#include "broker/store/files/store_bytes.h"
#include "common/fnv1a.h"
#include "common/topic/group_topics.h"

namespace belfry::store {
namespace {

using GroupEntries = std::vector<Ref<core::Record>>;

// Returns the entries by topic.
std::optional<std::map<std::string, GroupEntries>> ParseGroupState(std::string_view file) {
  if (!file.starts_with(kGroupStateMagic)) return std::nullopt;
  std::map<std::string, GroupEntries> topics;
  for (BytesReader reader(file.substr(kGroupStateMagic.size()));;) {
    const auto size = reader.Take<uint32_t>();
    const auto check = reader.Take<uint64_t>();
    const std::string_view message = reader.TakeBytes(size);
    if (!reader.good() || Fnv1a(message) != check) return std::nullopt;
    if (size == 0) return topics;
    const Ref<core::Record> record = core::Record::Copy(message, {});
    if (!record) return std::nullopt;
    topics[std::string(record->topic())].push_back(record);
  }
}

Status WriteGroupEntries(const std::string& topic, const TopicSettings& settings,
                         const GroupEntries& entries, TopicStore& store) {
  constexpr size_t kAppendBytes = 1 << 20;
  const Ref<const core::ReplayTopic> log = store.Create(topic, settings);
  for (auto entry = entries.begin(); entry != entries.end();) {
    core::Append append{.topic = log};
    for (size_t bytes = 0; entry != entries.end() && bytes < kAppendBytes; ++entry) {
      bytes += (*entry)->bytes().size();
      append.records.push_back(*entry);
    }
    append.sequences = {{.first = 1, .count = static_cast<uint32_t>(append.records.size())}};
    store.Append(std::move(append));
    // Configure completes only after the earlier appends, so it serves as a barrier.
    PendingChanges stored;
    store.Configure(topic, settings, stored.Add());
    stored.Wait();
  }
  if (log->head() == entries.size()) return {};
  return FailedPrecondition(fmt::format("{} cannot be written; check the free disk space", topic));
}

}  // namespace

void AddGroupStateEntry(std::string_view message, std::string& file) {
  PutNumber(file, static_cast<uint32_t>(message.size()));
  PutNumber(file, Fnv1a(message));
  file += message;
}

Status RestoreGroupState(std::string_view file, TopicStore& store) {
  const auto topics = ParseGroupState(file);
  if (!topics) {
    return DataLoss(fmt::format("its file \"{}\" is damaged, or was written by a newer release",
                                kGroupStateFile));
  }
  std::map<std::string, TopicSettings> groups;
  PendingChanges deleted;
  store.ForEach([&](const Ref<const core::ReplayTopic>& log, const TopicSettings& settings) {
    if (!log->name().starts_with(kGroupStatePrefix) || settings.keys == 0) return;
    groups.emplace(log->name(), settings);
    store.Delete(log->name(), deleted.Add());
  });
  deleted.Wait();
  for (const auto& [topic, entries] : *topics) {
    const auto group = groups.find(topic);
    // The group was deleted during the backup.
    if (group == groups.end()) continue;
    Status written = WriteGroupEntries(topic, group->second, entries, store);
    if (!written.ok()) return written;
  }
  return {};
}

}  // namespace belfry::store
