// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/secret_file.h"

#include <fmt/format.h>

#include "common/setting_file.h"

namespace belfry::auth {
namespace {

constexpr size_t kSecretFileBytesMax = size_t{1} << 20;

}  // namespace

StatusOr<std::string> ReadSecret(std::string_view key, const std::string& path) {
  const auto wrong = [&](std::string_view what) {
    return FailedPrecondition(fmt::format("{} = \"{}\": {}", key, ShownPath(path), what));
  };
  const StatusOr<std::string> text = ReadSettingFile(path, kSecretFileBytesMax);
  if (!text.ok()) return wrong(MessageOf(text.status()));
  std::string secret = text->substr(0, text->find('\n'));
  if (secret.ends_with('\r')) secret.pop_back();
  if (secret.empty()) return wrong("its first line is empty; write the secret there");
  return secret;
}

}  // namespace belfry::auth
