// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/shared_settings_file.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <string_view>
#include <utility>
#include <vector>

#include "broker/store/file_bytes.h"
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

// Empty: the file is damaged.
std::vector<std::string> MessagesIn(std::string_view file) {
  if (!file.starts_with(kFormat2)) {
    const std::string_view message = file.substr(file.find('\n') + 1);
    if (!file.starts_with(Format1Head(message))) return {};
    return {std::string(message)};
  }
  std::vector<std::string> messages;
  const auto changes = store::JournalFile::ChangesIn(file.substr(kFormat2.size()));
  for (const std::string_view text : changes.value_or(std::vector<std::string_view>())) {
    if (!absl::Base64Unescape({text.data(), text.size()}, &messages.emplace_back())) return {};
  }
  return messages;
}

}  // namespace

StatusOr<SharedSettings> SharedSettingsFile::Read(const std::string& path) {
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
  }
  if (is_intact) return read;
  return DataLoss(
      fmt::format("{} is damaged, or was written by a newer belfryd: move it aside, and the node "
                  "fetches the topic settings from the other nodes",
                  path));
}

Status SharedSettingsFile::Write(const SharedSettings& settings) {
  const auto before = std::exchange(written_, std::nullopt);
  if (!settings.has_partial()) {
    const std::string message = settings.Whole().SerializeAsString();
    return file_.Replace(Format1Head(message) + message);
  }
  // A setting goes only when the node joins a cluster, and then the rules change too.
  const bool appends = before && settings.SameRules(*before) && file_.takes_changes();
  Status status = appends
                      ? file_.Append(TextOf(settings.Since(*before)))
                      : file_.Replace(std::string(kFormat2) +
                                      store::JournalFile::LineOf(TextOf(settings.Whole())) + "\n");
  if (status.ok()) written_ = settings;
  return status;
}

}  // namespace belfry::replicas
