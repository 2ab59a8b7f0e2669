// SPDX-License-Identifier: Apache-2.0
#include "cli/backup/backup_copy.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string_view>

#include "cli/backup/backup_manifest.h"
#include "cli/backup/belfryd_process.h"
#include "cli/terminal/printer.h"
#include "cli/text/amount_text.h"
#include "cli/text/text.h"
#include "common/clock.h"
#include "common/data_dir_claim.h"

namespace belfry::cli {
namespace {

namespace fs = std::filesystem;

constexpr size_t kReadBytes = 1 << 20;
constexpr Duration kCheckPollInterval = std::chrono::milliseconds(500);

// Renames the tip of a data directory that was copied by hand. With its tip the store would look
// complete, and would assign offsets a second time. The renamed tip is only used to verify the
// copy.
std::string NameInCopy(const std::string& name) {
  return name == "store/tip" ? "store/copied-tip" : name;
}

// Stale replicas would also assign offsets a second time, and would have forgotten their votes. The
// other excluded files hold no data.
bool IsLeftOut(std::string_view name) {
  return name == "store/copied-tip" || name == "store/lock" || name == "store/ballast" ||
         name == "store/origin" || name == kManifestFile || name.starts_with("backup/") ||
         name.starts_with("replicas/");
}

Status CopyFile(const fs::path& from, const std::string& name, FileCopy& copy) {
  std::ifstream file(from, std::ios::binary);
  std::string bytes(kReadBytes, '\0');
  Status status = copy.Append(name, {});
  while (status.ok() && file.good()) {
    file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
    status =
        copy.Append(name, std::string_view(bytes).substr(0, static_cast<size_t>(file.gcount())));
  }
  if (!status.ok() || file.eof()) return status;
  return Unavailable(
      fmt::format("cannot read {}: {}", TerminalText(from.string()), std::strerror(errno)));
}

// Runs belfryd to complete and verify the copy. Returns its report, or why the copy is unusable.
StatusOr<CheckedBackup> Complete(const std::string& folder, const std::string& filter,
                                 Interrupt& interrupt, Progress& progress) {
  std::vector<std::string> options = {"--complete-restore", folder};
  if (!filter.empty()) options.push_back("--list-idempotency-keys=" + filter);
  auto belfryd = BelfrydProcess::Start(options);
  if (!belfryd.ok()) return belfryd.status();
  while (!belfryd->AwaitEnd(interrupt, kCheckPollInterval)) {
    if (interrupt.Ending()) return Unavailable(kRestoreInterrupted);
    progress.Show([] { return std::string("verifying the restored topics"); });
  }
  const bool succeeded = belfryd->Succeeded();
  const std::string said = belfryd->LastLine();
  CheckedBackup checked;
  const char* const end = said.data() + said.size();
  const auto [rest, wrong] = std::from_chars(said.data(), end, checked.topics);
  if (!succeeded || wrong != std::errc() || rest == end) return DataLoss(said);
  checked.damage.assign(rest + 1, end);
  return checked;
}

}  // namespace

std::string WhyNoBackup(const std::string& folder) {
  const fs::path backup = folder;
  int fd = -1;
  // A cluster backup has a "parts" file, and a single-node backup has a store.
  for (const char* const file : {"parts", "store/db/CURRENT"}) {
    if (fd < 0) fd = open((backup / file).c_str(), O_RDONLY | O_CLOEXEC);
  }
  const int error = errno;
  if (fd >= 0) close(fd);
  if (fd < 0 && error != ENOENT) {
    return fmt::format("cannot read {}: {}; check its permissions", TerminalText(folder),
                       std::strerror(error));
  }
  if (fd < 0) {
    return fmt::format(
        "{} is not a backup, because it has no store/db; specify a directory created by belfry "
        "backup",
        TerminalText(folder));
  }
  if (!IsStoreLocked(folder)) return "";
  return fmt::format("{} is the data directory of a running broker; back it up with belfry backup",
                     TerminalText(folder));
}

StatusOr<CheckedBackup> CopyBackup(const std::string& backup, FileCopy& copy, Interrupt& interrupt,
                                   Progress& progress, const std::string& filter) {
  if (Status whole = CheckManifest(backup); !whole.ok()) {
    if (whole.code() != StatusCode::kDataLoss) return whole;
    return DataLoss(fmt::format(
        "nothing was restored, because {} cannot be used ({}); use another backup, or delete its "
        "file \"{}\" to restore what is left",
        TerminalText(backup), MessageOf(whole), kManifestFile));
  }
  std::error_code error;
  if (fs::exists(fs::path(backup) / "replicas", error)) {
    Remark(
        "# left out the replicated topics, which a copy of a data directory cannot restore; a node "
        "rebuilds its replicas from the other nodes");
  }
  for (fs::recursive_directory_iterator at(backup, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().lexically_relative(backup).generic_string();
    if (IsLeftOut(name) || !at->is_regular_file(error)) continue;
    if (Status copied = CopyFile(at->path(), NameInCopy(name), copy); !copied.ok()) return copied;
    if (interrupt.Ending()) return Unavailable(kRestoreInterrupted);
    progress.Show([&] { return fmt::format("copied {}", BytesText(copy.bytes())); });
  }
  progress.Clear();
  if (error) {
    return Unavailable(fmt::format("cannot read {}: {}; check its permissions",
                                   TerminalText(backup), error.message()));
  }
  auto checked = Complete(copy.partial(), filter, interrupt, progress);
  progress.Clear();
  if (interrupt.Ending()) return Unavailable(kRestoreInterrupted);
  if (checked.ok()) return checked;
  return DataLoss(
      fmt::format("nothing was restored, because {} cannot be used ({}); use another backup",
                  TerminalText(backup), TerminalText(MessageOf(checked.status()))));
}

}  // namespace belfry::cli
