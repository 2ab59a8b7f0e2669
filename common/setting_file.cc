// SPDX-License-Identifier: Apache-2.0
#include "common/setting_file.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <memory>

#include "common/quantity.h"

namespace belfry {
namespace {

StatusOr<std::string> ReadVariable(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  if (value == nullptr) return FailedPrecondition("the environment variable is not set");
  std::string text = value;
  if (text.size() >= 2 && (text.front() == '"' || text.front() == '\'') &&
      text.back() == text.front()) {
    text = text.substr(1, text.size() - 2);
  }
  if (text.find('\n') != std::string::npos) return text;
  for (const std::string_view escape : {"\\r\\n", "\\n"}) {
    for (size_t at = 0; (at = text.find(escape, at)) != std::string::npos;) {
      text.replace(at, escape.size(), "\n");
    }
  }
  return text;
}

bool LooksLikePath(std::string_view text) {
  constexpr size_t kPathBytesMax = 200;
  constexpr size_t kExtensionBytesMax = 8;
  if (text.size() > kPathBytesMax || text.find_first_of("\n$=") != std::string_view::npos) {
    return false;
  }
  const size_t dot = text.rfind('.');
  return text.starts_with(kVariableScheme) || text.find_first_of("/~.") == 0 ||
         (dot != std::string_view::npos && text.size() - dot - 1 <= kExtensionBytesMax);
}

}  // namespace

StatusOr<std::string> ReadSettingFile(const std::string& path, size_t bytes_max) {
  if (path.starts_with(kVariableScheme) && access(path.c_str(), F_OK) != 0) {
    return ReadVariable(path.substr(kVariableScheme.size()));
  }
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "re"),
                                                             &std::fclose);
  if (file == nullptr) return FailedPrecondition(std::strerror(errno));
  constexpr size_t kChunkBytes = size_t{64} << 10;
  std::string text;
  while (text.size() <= bytes_max && std::feof(file.get()) == 0) {
    const size_t before = text.size();
    text.resize(before + kChunkBytes);
    text.resize(before + std::fread(text.data() + before, 1, kChunkBytes, file.get()));
    if (std::ferror(file.get()) != 0) return FailedPrecondition(std::strerror(errno));
  }
  if (text.size() <= bytes_max) return text;
  return FailedPrecondition(fmt::format("is larger than {}", FormatSize(bytes_max)));
}

std::string ShownPath(const std::string& path) {
  const bool is_there = access(path.c_str(), F_OK) == 0 || errno == EACCES;
  return is_there || LooksLikePath(path) ? path : "***";
}

}  // namespace belfry
