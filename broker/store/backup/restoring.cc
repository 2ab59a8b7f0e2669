// SPDX-License-Identifier: Apache-2.0
#include "broker/store/backup/restoring.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/store/backup/group_state_file.h"
#include "broker/store/backup/restore_marker.h"
#include "broker/store/disk/disk_log.h"
#include "broker/store/files/file_bytes.h"
#include "broker/store/files/pending_changes.h"
#include "broker/store/settings/settings_file.h"

namespace belfry::store {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kPartsMagic = "belfry-backup 1\n";
constexpr size_t kPartsBytesMax = 1 << 20;
constexpr size_t kGroupStateBytesMax = size_t{16} << 30;
// The approximate size of one write to the new store.
constexpr size_t kRowsBytes = 8 << 20;

// Returns the directories of the backup's stores, shards first. Empty if there is only store/db.
StatusOr<std::set<std::string>> FindParts(const std::string& data_dir) {
  std::set<std::string> parts;
  const auto text = ReadWholeFile(data_dir + "/parts", kPartsBytesMax);
  if (text.status().code() == StatusCode::kNotFound) return parts;
  if (!text.ok()) return text.status();
  std::string_view rest = *text;
  if (!rest.starts_with(kPartsMagic) || !rest.ends_with('\n')) {
    return DataLoss("its file \"parts\" is damaged, or was written by a newer release");
  }
  for (const std::string kind : {"groups", "nodes"}) {
    std::error_code none;
    for (const fs::directory_entry& entry : fs::directory_iterator(data_dir + "/" + kind, none)) {
      if (!fs::exists(entry.path() / "db/CURRENT", none)) continue;
      parts.insert(kind + "/" + entry.path().filename().string());
    }
  }
  for (rest.remove_prefix(kPartsMagic.size()); !rest.empty();) {
    const std::string part(rest.substr(0, rest.find('\n')));
    if (!parts.contains(part)) return DataLoss(fmt::format("{} is missing", part));
    rest.remove_prefix(part.size() + 1);
  }
  return parts;
}

// Moves the logs of `from` to `to`. Describes the corrupt data that was skipped in `damage`.
Status MoveLogs(TopicStore& from, TopicStore& to, std::vector<std::string>& damage) {
  std::map<std::string, core::TopicSettings, std::less<>> logs;
  PendingChanges sealed;
  from.ForEach([&](const Ref<const core::ReplayTopic>& log, const core::TopicSettings& settings) {
    // A node may have a stale, unserved log of a topic that is now stored in a shard. Skip it.
    if (to.Find(log->name())) return;
    logs.emplace(log->name(), settings);
    sealed.Await([&](auto done) { return from.Seal(log->name(), std::move(done)); });
  });
  sealed.Wait();
  const auto settings = [&logs](std::string_view name) { return logs.find(name)->second; };
  std::string rows;
  for (const auto& [name, unused] : logs) {
    MovingPlace place{.skip_damaged = true};
    while (!place.whole) {
      if (Status read = from.Export(name, kRowsBytes, place, rows); !read.ok()) return read;
      if (rows.size() < kRowsBytes) continue;
      if (Status written = to.Import(rows, settings).status(); !written.ok()) return written;
      rows.clear();
    }
    if (place.skipped_messages != 0) {
      damage.push_back(fmt::format("{} messages of topic {}", place.skipped_messages, name));
    }
    if (place.skipped_values) damage.push_back(fmt::format("key-value entries of topic {}", name));
  }
  return rows.empty() ? Status() : to.Import(rows, settings).status();
}

Status MoveForgotten(TopicStore& from, TopicStore& to) {
  const auto settings = [](std::string_view) { return core::TopicSettings(); };
  const ForgottenSearch all = {.prefixes = {""}, .settings_if_leaving = settings};
  std::string after;
  do {
    std::string rows;
    // Without its row, a topic merely starts again at offset 0.
    if (!from.ExportForgotten(all, kRowsBytes, after, rows).ok()) return {};
    if (rows.empty()) continue;
    if (Status written = to.Import(rows, settings).status(); !written.ok()) return written;
  } while (!after.empty());
  return {};
}

Status MergeStores(const std::string& data_dir, const std::set<std::string>& parts,
                   const Clock& clock, observability::Log& log, std::vector<std::string>& damage) {
  core::NoCommitListener listener;
  const auto open = [&](const std::string& folder) {
    return DiskLog::Open({.directory = folder, .ballast = 0}, listener, clock, log);
  };
  const std::string store = data_dir + "/store";
  if (Status made = MakeFolder(store); !made.ok()) return made;
  const auto whole = open(store);
  if (!whole.ok()) return whole.status();
  for (const std::string& part : parts) {
    const auto from = open(data_dir + "/" + part);
    if (!from.ok()) return from.status();
    if (Status moved = MoveLogs(**from, **whole, damage); !moved.ok()) return moved;
    if (Status moved = MoveForgotten(**from, **whole); !moved.ok()) return moved;
  }
  const std::string path = fmt::format("{}/{}", data_dir, kGroupStateFile);
  const auto groups = ReadWholeFile(path, kGroupStateBytesMax);
  if (groups.status().code() == StatusCode::kNotFound) return {};
  RemoveAll(path);
  return groups.ok() ? RestoreGroupState(*groups, **whole) : groups.status();
}

// RocksDB opens a store with a missing or truncated log or MANIFEST as one that is merely shorter.
Status CheckCopiedTip(const std::string& data_dir, const CheckedStore& store) {
  const std::string path = data_dir + "/store/copied-tip";
  const auto tip = TipFile::Read(path);
  std::error_code ignored;
  fs::remove(path, ignored);
  if (!tip.ok() || !*tip || (*tip)->store != store.id || (*tip)->sequence <= store.sequence) {
    return {};
  }
  return DataLoss(
      "a file in store/db is missing or truncated, because the store ends before its tip; delete "
      "store/tip to restore what is left");
}

}  // namespace

StatusOr<CheckedStore> CompleteRestore(const std::string& data_dir, const Clock& clock,
                                       observability::Log& log) {
  const auto parts = FindParts(data_dir);
  if (!parts.ok()) return parts.status();
  TopicRules settings;
  if (Status read = ReadSettingsFile(SettingsFilePath(data_dir), settings); !read.ok()) return read;
  std::vector<std::string> damage;
  if (!parts->empty()) {
    Status made = MergeStores(data_dir, *parts, clock, log, damage);
    if (made.ok()) made = MarkRestored(data_dir);
    if (!made.ok()) return made;
    // Delete the tip file too. With it, the store would look as if no message were missing.
    for (const char* const rest : {"nodes", "groups", "parts", "store/tip", "store/lock"}) {
      std::error_code ignored;
      fs::remove_all(fs::path(data_dir) / rest, ignored);
    }
  }
  auto checked = CheckStore(data_dir + "/store", log);
  if (!checked.ok()) return checked;
  if (Status whole = CheckCopiedTip(data_dir, *checked); !whole.ok()) return whole;
  constexpr size_t kNamedMax = 10;
  if (damage.size() > kNamedMax) {
    damage[kNamedMax] = fmt::format("more in {} other places", damage.size() - kNamedMax);
    damage.resize(kNamedMax + 1);
  }
  if (!damage.empty()) checked->damage = fmt::format("{}", fmt::join(damage, ", "));
  return checked;
}

}  // namespace belfry::store
