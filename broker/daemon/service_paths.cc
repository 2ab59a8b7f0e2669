// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/service_paths.h"

#include <fmt/format.h>
#include <pwd.h>
#include <unistd.h>

#include <filesystem>

namespace belfry::daemon {
namespace {

constexpr std::string_view kStateDirectory = "/var/lib/belfry";

// Returns "/tmp/NAME" or "/var/tmp/NAME" for a path in such a directory, and otherwise "".
std::string ScratchDirectoryOf(const std::string& name) {
  namespace fs = std::filesystem;
  std::error_code unknown;
  const std::string path = fs::weakly_canonical(fs::absolute(name, unknown), unknown) / "";
  for (const std::string_view root : {"/tmp/", "/var/tmp/"}) {
    if (path.starts_with(root)) return path.substr(0, path.find('/', root.size()));
  }
  return "";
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

std::optional<std::string> WarnIfTemporary(const std::string& data_dir,
                                           const CommandLine& command_line) {
  const std::string scratch = ScratchDirectoryOf(data_dir);
  if (scratch.empty() || command_line.dev) return std::nullopt;
  for (const std::string& own : {std::string("."), command_line.config_path.value_or("."),
                                 command_line.ports_path.value_or(".")}) {
    if (ScratchDirectoryOf(own) == scratch) return std::nullopt;
  }
  return fmt::format(
      "node.data_dir = \"{}\" is in a temporary directory, which the systemd unit erases whenever "
      "the broker stops, and other systems at a reboot; stored messages are lost then. Use a "
      "directory such as {}/belfry-data",
      data_dir, kStateDirectory);
}

}  // namespace belfry::daemon
