// SPDX-License-Identifier: Apache-2.0
#include "cli/backup/backup_broker.h"

#include <crypt.h>
#include <fmt/format.h>

#include <charconv>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string_view>
#include <utility>

#include "cli/backup/backup_copy.h"
#include "cli/text/text.h"
#include "common/random_id.h"

namespace belfry::cli {
namespace {

namespace fs = std::filesystem;

constexpr Duration kStartPollInterval = std::chrono::milliseconds(20);

constexpr char kConfig[] = R"([listen]
grpc = "127.0.0.1:0"
peer = ""
http = ""
[store]
ballast = "0B"
[log]
level = "error"
[[topics]]
match = ">"
replay = "disk"
keys = 100000000
[[users]]
name = "restore"
read = [">"]
operate = [">"]
)";

// Uses $TMPDIR if it is set. Otherwise uses the backup's parent directory, which most likely has
// room for a copy.
std::string CopyDirectoryFor(const std::string& backup) {
  const char* const chosen = std::getenv("TMPDIR");
  if (chosen != nullptr && *chosen != '\0') return (fs::path(chosen) / "belfry-restore").string();
  std::error_code ignored;
  const fs::path folder = fs::canonical(backup, ignored);
  return folder.string() + "-restore";
}

// belfryd writes {"grpc":N,...} to the ports file once it accepts clients.
std::string ServerIn(const std::string& ports_file) {
  std::ifstream file(ports_file);
  const std::string text{std::istreambuf_iterator<char>(file), {}};
  constexpr std::string_view kBefore = "\"grpc\":";
  const size_t at = text.find(kBefore);
  int port = 0;
  if (at == std::string::npos) return "";
  std::from_chars(text.data() + at + kBefore.size(), text.data() + text.size(), port);
  return fmt::format("127.0.0.1:{}", port);
}

}  // namespace

// The format is in broker/store/backup/idempotency_key_list.h.
BackupBroker::IdempotencyKeys BackupBroker::ReadIdempotencyKeys() const {
  IdempotencyKeys keys;
  std::ifstream list(copy_.partial() + "/idempotency-keys", std::ios::binary);
  uint64_t offset = 0;
  wire::RestoredKey key;
  for (std::string topic; std::getline(list, topic) && (list >> offset).ignore() &&
                          list.read(reinterpret_cast<char*>(&key), sizeof(key));) {
    keys[topic][offset] = key;
  }
  return keys;
}

StatusOr<BackupBroker> BackupBroker::Start(const std::string& backup, const std::string& filter,
                                           Interrupt& interrupt, Progress& progress) {
  auto copy = FileCopy::Begin(CopyDirectoryFor(backup));
  if (!copy.ok()) {
    return Unavailable(
        fmt::format("{}; set TMPDIR to a directory with enough space for a copy of the backup",
                    MessageOf(copy.status())));
  }
  auto checked = CopyBackup(backup, *copy, interrupt, progress, filter);
  if (!checked.ok()) return checked.status();
  const std::string folder = copy->partial();
  std::error_code ignored;
  fs::remove(folder + "/topic-settings", ignored);

  GlobalOptions access;
  access.user = "restore";
  access.password = fmt::format("{:016x}{:016x}", RandomId(), RandomId());
  crypt_data room{};
  const char* const hash = crypt_r(access.password.c_str(), "$6$belfry$", &room);
  Status written = copy->Append("belfry.toml", kConfig);
  if (written.ok()) written = copy->Append("password", fmt::format("restore:{}\n", hash));
  if (!written.ok()) return written;

  const std::string ports = folder + "/ports";
  auto belfryd = BelfrydProcess::Start(
      {"--config", folder + "/belfry.toml", "--set", "node.data_dir=" + folder, "--set",
       "node.runtime_dir=" + folder + "/run", "--set",
       "security.password_file=" + folder + "/password", "--ports-file", ports});
  if (!belfryd.ok()) return belfryd.status();
  while (!fs::exists(ports, ignored)) {
    if (belfryd->AwaitEnd(interrupt, kStartPollInterval)) {
      return Unavailable(fmt::format("nothing was restored, because the backup cannot be read: {}",
                                     TerminalText(belfryd->LastLine())));
    }
    if (interrupt.Ending()) return Unavailable(kRestoreInterrupted);
  }
  access.servers = {ServerIn(ports)};
  return BackupBroker(*std::move(copy), *std::move(belfryd), std::move(access),
                      std::move(checked->damage));
}

}  // namespace belfry::cli
