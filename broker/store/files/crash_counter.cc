// SPDX-License-Identifier: Apache-2.0
#include "broker/store/files/crash_counter.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <filesystem>

#include "broker/store/files/file_bytes.h"
#include "common/fnv1a.h"

namespace belfry::store {
namespace {

constexpr std::string_view kAbort = "abort ";
constexpr std::string_view kStart = "start ";
constexpr size_t kWordBytes = 6;
static_assert(kAbort.size() == kWordBytes && kStart.size() == kWordBytes);
constexpr size_t kDigits = 20;
constexpr size_t kLineBytes = kWordBytes + kDigits + 1;
// More lines than a minute of restarts can make; the file begins anew when none of them counts.
constexpr size_t kCrashFileBytesMax = size_t{1} << 20;

// What the handler writes to; open for the rest of the process.
std::atomic<int> crashes_fd{-1};

// Only what is safe in a signal handler. False: the line could not be written.
bool AppendLine(std::string_view word, uint64_t seconds) {
  const int fd = crashes_fd.load(std::memory_order_relaxed);
  char line[kLineBytes];
  std::memcpy(line, word.data(), kWordBytes);
  for (size_t digit = kDigits; digit-- > 0; seconds /= 10) {
    line[kWordBytes + digit] = static_cast<char>('0' + seconds % 10);
  }
  line[kLineBytes - 1] = '\n';
  // O_APPEND: one write, one line.
  return fd >= 0 && write(fd, line, kLineBytes) == static_cast<ssize_t>(kLineBytes);
}

// The signal is raised again, and ends the process as soon as this returns (SA_RESETHAND): not
// every SIGABRT is of abort(), systemd's watchdog sends it.
void OnAbort(int) {
  const int saved = errno;
  timespec now;
  if (clock_gettime(CLOCK_REALTIME, &now) == 0) {
    // There is nothing to be done if it fails.
    AppendLine(kAbort, static_cast<uint64_t>(now.tv_sec));
  }
  raise(SIGABRT);
  errno = saved;
}

std::string PathIn(const std::string& runtime_dir) { return runtime_dir + "/crashes"; }

// Of this user and data directory.
std::string TemporaryFolder(const std::string& data_dir) {
  std::error_code no_temporary;
  std::error_code unknown;
  const std::filesystem::path temporary = std::filesystem::temp_directory_path(no_temporary);
  const std::filesystem::path data =
      std::filesystem::weakly_canonical(std::filesystem::absolute(data_dir, unknown), unknown);
  return fmt::format("{}/belfry-{}-{:016x}", no_temporary ? "/tmp" : temporary.string(), geteuid(),
                     Fnv1a(data.empty() ? data_dir : data.string()));
}

}  // namespace

Status CheckRuntimeDirectory(const std::string& folder) {
  struct stat status;
  if (lstat(folder.c_str(), &status) != 0) {
    return FailedPrecondition(
        fmt::format("cannot use the runtime directory {}: {}", folder, std::strerror(errno)));
  }
  if (!S_ISDIR(status.st_mode) || status.st_uid != geteuid()) {
    return FailedPrecondition(
        fmt::format("the runtime directory {} is not a directory owned by this user; set "
                    "node.runtime_dir to one that is",
                    folder));
  }
  return {};
}

StatusOr<CrashCounter> CrashCounter::Open(const std::string& runtime_dir,
                                          int64_t now_unix_seconds) {
  if (Status status = MakeFolder(runtime_dir); !status.ok()) return status;
  if (Status status = CheckRuntimeDirectory(runtime_dir); !status.ok()) return status;
  const std::string path = PathIn(runtime_dir);
  Failures recent;
  const StatusOr<std::string> text = ReadWholeFile(path, kCrashFileBytesMax);
  if (text.ok()) {
    recent = CountRecent(*text, now_unix_seconds);
  } else if (text.status().code() != StatusCode::kNotFound) {
    return text.status();
  }
  const int flags = O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW;
  const int fd =
      open(path.c_str(), recent.aborts + recent.starts == 0 ? flags | O_TRUNC : flags, 0600);
  if (fd < 0) {
    return FailedPrecondition(fmt::format("cannot write {}: {}", path, std::strerror(errno)));
  }
  if (const int old = crashes_fd.exchange(fd); old >= 0) close(old);
  struct sigaction action = {};
  action.sa_handler = OnAbort;
  action.sa_flags = static_cast<int>(SA_RESETHAND);
  if (sigaction(SIGABRT, &action, nullptr) != 0) {
    return FailedPrecondition(fmt::format("cannot handle SIGABRT: {}", std::strerror(errno)));
  }
  return CrashCounter(recent);
}

CrashCounter::Failures CrashCounter::CountRecent(std::string_view text, int64_t now) {
  Failures row;
  int64_t last = 0;
  for (; text.size() >= kLineBytes; text.remove_prefix(kLineBytes)) {
    const std::string_view word = text.substr(0, kWordBytes);
    int64_t at = 0;
    const char* const digits = text.data() + kWordBytes;
    const auto [rest, error] = std::from_chars(digits, digits + kDigits, at);
    if (error != std::errc() || rest != digits + kDigits) continue;
    // A time to come is of a clock that was wrong.
    if (at > now) continue;
    if (at - last >= kApartSeconds) row = {};
    last = at;
    if (word == kAbort) ++row.aborts;
    if (word == kStart) ++row.starts;
  }
  return now - last < kWindowSeconds ? row : Failures();
}

bool CrashCounter::MayEndStart(int64_t now_unix_seconds) const {
  return recent_.aborts + recent_.starts + 1 < kFailuresMax &&
         AppendLine(kStart, static_cast<uint64_t>(now_unix_seconds));
}

void CrashCounter::TidyUp(const std::string& runtime_dir, const std::string& data_dir,
                          int64_t now_unix_seconds) {
  if (runtime_dir != TemporaryFolder(data_dir)) return;
  const std::string path = PathIn(runtime_dir);
  const StatusOr<std::string> text = ReadWholeFile(path, kCrashFileBytesMax);
  if (!text.ok()) return;
  const Failures recent = CountRecent(*text, now_unix_seconds);
  if (recent.aborts + recent.starts != 0) return;
  unlink(path.c_str());
  // Only if it is empty. On a tmpfs it has a VisibleFile, which tells a copy that is put back.
  rmdir(runtime_dir.c_str());
}

std::string GivenRuntimeDirectory() {
  const char* const given = std::getenv("RUNTIME_DIRECTORY");
  return given == nullptr ? "" : std::string(given, std::strcspn(given, ":"));
}

std::string RuntimeDirectory(const std::string& configured, const std::string& data_dir) {
  if (!configured.empty()) return configured;
  std::string given = GivenRuntimeDirectory();
  return given.empty() ? TemporaryFolder(data_dir) : given;
}

}  // namespace belfry::store
