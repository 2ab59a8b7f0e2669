// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/shared_settings_file.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <filesystem>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/node/mutant.h"
#include "broker/store/files/file_bytes.h"
#include "broker/store/settings/settings_file.h"
#include "common/fnv1a.h"

namespace belfry::replicas {
namespace {

constexpr std::string_view kFormat2 = "belfry-shared-settings 2\n";
constexpr size_t kBytesMax = size_t{256} << 20;

std::string Format1Head(std::string_view message) {
  return fmt::format("belfry-shared-settings 1 {:016x}\n", Fnv1a(message));
}

std::string TextOf(const peer::v1::SharedSettings& message) {
  return absl::Base64Escape(message.SerializeAsString());
}

// Returns no messages if the file is damaged.
std::vector<std::string> MessagesIn(std::string_view file) {
  if (!file.starts_with(kFormat2)) {
    const std::string_view message = file.substr(file.find('\n') + 1);
    if (!file.starts_with(Format1Head(message))) return {};
    return {std::string(message)};
  }
  file.remove_prefix(kFormat2.size());
  const auto whole = store::JournalFile::TakeText(file);
  auto texts = whole ? store::JournalFile::ChangesIn(file) : std::nullopt;
  if (!texts) return {};
  texts->insert(texts->begin(), *whole);
  std::vector<std::string> messages;
  for (const std::string_view text : *texts) {
    if (!absl::Base64Unescape({text.data(), text.size()}, &messages.emplace_back())) return {};
  }
  return messages;
}

}  // namespace

StatusOr<SharedSettings> SharedSettingsFile::Read(const std::string& path,
                                                  std::optional<peer::v1::LocalSettings>* local) {
  SharedSettings read;
  const StatusOr<std::string> bytes = store::ReadWholeFile(path, kBytesMax);
  if (bytes.status().code() == StatusCode::kNotFound) return read;
  if (!bytes.ok()) return bytes.status();
  const std::vector<std::string> messages = MessagesIn(*bytes);
  bool is_intact = !messages.empty();
  for (const std::string& encoded : messages) {
    peer::v1::SharedSettings message;
    is_intact = is_intact && message.ParseFromString(encoded);
    read.Take(message);
    if (local == nullptr || !message.has_local()) continue;
    if (*local && !message.local().has_leases()) {
      *message.mutable_local()->mutable_leases() = (*local)->leases();
    }
    *local = message.local();
  }
  if (is_intact) return read;
  return DataLoss(
      fmt::format("{} is damaged, or was written by a newer belfryd: move it aside, and the node "
                  "fetches the topic settings from the other nodes",
                  path));
}

StatusOr<std::string> SharedSettingsFile::DeriveTopicSettings(const std::string& data_dir,
                                                              store::TopicCatalog& topics) {
  const StatusOr<SharedSettings> shared = Read(PathIn(data_dir));
  if (!shared.ok()) return shared.status();
  if (shared->rules_version() == 0 || core::Mutated(core::Mutant::kRecordNotFirst)) return "";
  store::TopicRules rules;
  shared->PutInto(rules);
  topics.StartFrom(rules);
  const std::string path = store::SettingsFilePath(data_dir);
  store::TopicRules derived;
  if (store::ReadSettingsFile(path, derived).ok() && derived.SameAtRunTime(rules)) return "";
  std::error_code missing;
  std::filesystem::rename(path, path + ".old", missing);
  std::string warning =
      missing ? "topic-settings was missing; rebuilt it from shared-settings"
              : "topic-settings differed from the cluster's settings, because of a crash or of "
                "changes while this node ran standalone; rebuilt it from shared-settings, and kept "
                "the old file as topic-settings.old";
  if (const Status written = store::WriteSettingsFile(path, rules); !written.ok()) {
    warning = fmt::format("topic-settings cannot be rebuilt from shared-settings: {}",
                          MessageOf(written));
  }
  return warning;
}

Status SharedSettingsFile::ForgetVotes(const std::string& data_dir) {
  std::optional<peer::v1::LocalSettings> local;
  const StatusOr<SharedSettings> settings = Read(PathIn(data_dir), &local);
  // The start reports a damaged file, with the remedy.
  if (!settings.ok() || settings->rules_version() == 0) return {};
  // Releases without ballots stored no local settings.
  if (!local) local.emplace().set_met(true);
  local->clear_promise();
  local->clear_counts();
  return SharedSettingsFile(PathIn(data_dir)).Write(*settings, &*local);
}

Status SharedSettingsFile::Write(const SharedSettings& settings,
                                 const peer::v1::LocalSettings* local) {
  const auto before = std::exchange(written_, std::nullopt);
  // A setting goes only when the node joins a cluster, and then the rules change too.
  const bool appends =
      settings.has_partial() && before && settings.SameRules(*before) && file_.takes_changes();
  peer::v1::SharedSettings message = appends ? settings.Since(*before) : settings.Whole();
  if (local != nullptr) {
    *message.mutable_local() = *local;
    const std::string leases = local->leases().SerializeAsString();
    if (std::exchange(written_leases_, leases) == leases && appends) {
      message.mutable_local()->clear_leases();
    }
  }
  if (!settings.has_partial()) {
    const std::string bytes = message.SerializeAsString();
    return file_.Replace(Format1Head(bytes) + bytes, /*with_mark=*/false);
  }
  Status status =
      appends ? file_.Append(TextOf(message))
              : file_.Replace(std::string(kFormat2) + store::JournalFile::LineOf(TextOf(message)),
                              /*with_mark=*/true);
  if (status.ok()) written_ = settings;
  return status;
}

}  // namespace belfry::replicas
