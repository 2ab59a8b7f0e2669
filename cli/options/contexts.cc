// SPDX-License-Identifier: Apache-2.0
#include "cli/options/contexts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <sstream>
#include <system_error>

#include "cli/text/text.h"
#include "common/saved_text.h"
#include "common/setting_file.h"
#include "common/trimmed.h"

namespace belfry::cli {
namespace {

namespace fs = std::filesystem;

// Returns an empty path if neither XDG_CONFIG_HOME nor HOME is set.
fs::path ContextsHome() {
  const char* const config = std::getenv("XDG_CONFIG_HOME");
  if (config != nullptr && *config != '\0') return fs::path(config) / "belfry";
  const char* const home = std::getenv("HOME");
  return home != nullptr && *home != '\0' ? fs::path(home) / ".config/belfry" : fs::path();
}

fs::path ContextPath(const std::string& name) { return ContextsHome() / "contexts" / name; }
fs::path CurrentContextPath() { return ContextsHome() / "current-context"; }

StatusOr<std::string> ReadContextFile(const fs::path& path) {
  if (ContextsHome().empty()) return NotFound("HOME is not set");
  const StatusOr<std::string> bytes = ReadSettingFile(path, /*bytes_max=*/size_t{1} << 20);
  return bytes.ok() ? DecodeSavedText(*bytes) : bytes;
}

// Replaces the file atomically: a reader sees either the old content or the new.
Status ReplaceContextFile(const fs::path& path, const std::string& text) {
  if (ContextsHome().empty()) return FailedPrecondition("contexts need HOME or XDG_CONFIG_HOME");
  std::error_code ignored;
  fs::create_directories(path.parent_path(), ignored);
  std::string fresh = path.parent_path() / ".new-XXXXXX";
  const int file = mkstemp(fresh.data());
  const bool written = file >= 0 &&
                       write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
                       fsync(file) == 0 && std::rename(fresh.c_str(), path.c_str()) == 0;
  const int error = errno;
  if (file >= 0) close(file);
  if (written) return {};
  fs::remove(fresh, ignored);
  return FailedPrecondition(fmt::format("cannot write {}: {}; check its directory",
                                        TerminalText(path.string()), std::strerror(error)));
}

Status NoContext(const std::string& name) {
  return NotFound(fmt::format("there is no context {}; belfry contexts lists them", name));
}

}  // namespace

StatusOr<std::string> ParseContextName(const std::string& name) {
  constexpr size_t kBytesMax = 100;
  const bool is_plain = PlainLength(name) == name.size() && name.size() <= kBytesMax &&
                        name.find_first_of("/ ") == std::string::npos;
  if (is_plain && !name.empty() && name.find_first_of(".-") != 0) return name;
  return InvalidArgument(
      fmt::format("'{}' is not a context name; use letters, digits, - and _, such as prod-eu",
                  TerminalText(name.substr(0, name.find(':')))));
}

std::vector<std::string> ListContexts() {
  std::vector<std::string> names;
  if (ContextsHome().empty()) return names;
  std::error_code error;
  for (fs::directory_iterator entry(ContextPath(""), error);
       !error && entry != fs::directory_iterator(); entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (ParseContextName(name).ok()) names.push_back(name);
  }
  std::ranges::sort(names);
  return names;
}

StatusOr<Context> ReadContext(const std::string& name) {
  if (std::ranges::count(ListContexts(), name) == 0) return NoContext(TerminalText(name));
  const std::string path = TerminalText(ContextPath(name).string());
  const StatusOr<std::string> text = ReadContextFile(ContextPath(name));
  if (!text.ok()) {
    return FailedPrecondition(
        fmt::format("cannot read {}: {}; check the file", path, MessageOf(text.status())));
  }
  Context context;
  std::istringstream lines(*text);
  size_t number = 0;
  for (std::string whole; std::getline(lines, whole);) {
    ++number;
    const std::string_view line = Trimmed(whole);
    if (line.empty() || line.starts_with('#')) continue;
    const size_t equals = std::min(line.find('='), line.size() - 1);
    const std::string_view option = Trimmed(line.substr(0, equals));
    const std::string_view value = Unquoted(line.substr(equals + 1));
    if (std::ranges::count(kContextOptions, option) == 0 || value.empty() ||
        !context.emplace(option, value).second) {
      return InvalidArgument(
          fmt::format("{}:{} is not valid; write OPTION = VALUE, at most once for each of {}", path,
                      number, fmt::join(kContextOptions, ", ")));
    }
  }
  return context;
}

Status WriteContext(const std::string& name, const Context& context) {
  std::string text;
  for (const auto& [option, given] : context) {
    if (given.find_first_of("\r\n") != std::string::npos) {
      return InvalidArgument(fmt::format("--{} has a line break; remove it", option));
    }
    const bool is_path = option != "server" && option != "user" && given != "-" &&
                         !given.starts_with(kVariableScheme);
    std::error_code ignored;
    text +=
        fmt::format("{} = {}\n", option, is_path ? fs::absolute(given, ignored).string() : given);
  }
  return ReplaceContextFile(ContextPath(name), text);
}

Status DeleteContext(const std::string& name) {
  if (std::ranges::count(ListContexts(), name) == 0) return NoContext(name);
  // Unset the current context first, so that it never names a deleted context.
  if (CurrentContext() == name) {
    if (Status unset = SetCurrentContext(""); !unset.ok()) return unset;
  }
  std::error_code error;
  fs::remove(ContextPath(name), error);
  if (!error) return {};
  return FailedPrecondition(
      fmt::format("cannot delete context {}: {}; check its directory", name, error.message()));
}

StatusOr<std::string> ReadCurrentContext() {
  std::error_code error;
  const fs::path path = CurrentContextPath();
  // Under sudo, HOME may belong to another user and be unreadable.
  const bool is_hidden = !fs::exists(ContextsHome(), error);
  if (is_hidden || fs::symlink_status(path, error).type() == fs::file_type::not_found) {
    return std::string();
  }
  const StatusOr<std::string> text = ReadContextFile(path);
  // `belfry context use --none` writes a newline, so an empty file has lost its content.
  if (text.ok() && !text->empty()) return std::string(Trimmed(*text));
  return FailedPrecondition(fmt::format(
      "cannot read the current context from {}: {}; pass --context or --server, or run "
      "belfry context use",
      TerminalText(path.string()), text.ok() ? "the file is empty" : MessageOf(text.status())));
}

std::string CurrentContext() { return ReadCurrentContext().value_or(""); }

Status SetCurrentContext(const std::string& name) {
  return ReplaceContextFile(CurrentContextPath(), name + "\n");
}

}  // namespace belfry::cli
