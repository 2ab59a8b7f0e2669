// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/service_paths.h"

#include <fmt/format.h>
#include <pwd.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace belfry::daemon {
namespace {

constexpr std::string_view kStateDirectory = "/var/lib/belfry";

// Returns the absolute path, with a slash at its end.
std::string FullPathOf(const std::string& name) {
  namespace fs = std::filesystem;
  std::error_code unknown;
  return fs::weakly_canonical(fs::absolute(name, unknown), unknown) / "";
}

// Returns "/tmp/NAME" or "/var/tmp/NAME" for a path in such a directory, and otherwise "".
std::string ScratchDirectoryOf(const std::string& name) {
  const std::string path = FullPathOf(name);
  for (const std::string_view root : {"/tmp/", "/var/tmp/"}) {
    if (path.starts_with(root)) return path.substr(0, path.find('/', root.size()));
  }
  return "";
}

bool HasPrivateTmp() {
  std::ifstream mounts("/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    if (line.contains("/systemd-private-") && line.contains("/tmp /tmp ")) return true;
  }
  return false;
}

// Terminals inherit $INVOCATION_ID from a desktop's services, so that proves nothing.
bool IsService(const CommandLine& command_line) {
  if (command_line.check_config && command_line.config_path &&
      FullPathOf(*command_line.config_path).starts_with("/etc/belfry/")) {
    return true;
  }
  const char* const started = std::getenv("SYSTEMD_EXEC_PID");
  return std::getenv("NOTIFY_SOCKET") != nullptr || std::getenv("STATE_DIRECTORY") != nullptr ||
         (started != nullptr && started == std::to_string(getpid())) || HasPrivateTmp();
}

}  // namespace

std::optional<std::string> ServiceDirectory(const std::string& config_path) {
  std::error_code unknown;
  const auto file = std::filesystem::absolute(config_path, unknown).lexically_normal();
  const bool is_of_unit = file.parent_path() == "/etc/belfry" && file.extension() == ".toml";
  const std::string directory = is_of_unit && file.stem() != "belfry"
                                    ? fmt::format("{}-{}", kStateDirectory, file.stem().string())
                                    : std::string(kStateDirectory);
  const passwd* const user = getpwuid(geteuid());
  const bool is_service_user = user != nullptr && user->pw_dir == kStateDirectory;
  if (is_service_user || (is_of_unit && access(directory.c_str(), X_OK) == 0)) return directory;
  return std::nullopt;
}

Status CheckNotErased(const std::string& data_dir, const CommandLine& command_line) {
  const char* const runtime = std::getenv("RUNTIME_DIRECTORY");
  const std::string path = FullPathOf(data_dir);
  const bool is_erased = WarnIfTemporary(data_dir, command_line) ||
                         path.starts_with("/run/belfry/") ||
                         (runtime != nullptr && path.starts_with(FullPathOf(runtime)));
  if (!is_erased || command_line.dev || !IsService(command_line)) return {};
  return FailedPrecondition(fmt::format(
      "node.data_dir = \"{}\" is in a temporary directory, which systemd erases with the stored "
      "messages when the broker or the machine restarts; use a directory such as {}/belfry-data",
      data_dir, kStateDirectory));
}

std::optional<std::string> WarnIfTemporary(const std::string& data_dir,
                                           const CommandLine& command_line) {
  const std::string scratch = ScratchDirectoryOf(data_dir);
  if (scratch.empty() || command_line.dev) return std::nullopt;
  for (const std::string& own : {std::string("."), command_line.config_path.value_or("."),
                                 command_line.ports_path.value_or(".")}) {
    if (ScratchDirectoryOf(own) == scratch) return std::nullopt;
  }
  return fmt::format(
      "node.data_dir = \"{}\" is in a temporary directory, which many systems erase at a reboot; "
      "use a directory such as {}/belfry-data",
      data_dir, kStateDirectory);
}

}  // namespace belfry::daemon
