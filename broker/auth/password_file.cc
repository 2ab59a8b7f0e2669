// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/password_file.h"

#include <fmt/format.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <charconv>
#include <sstream>

#include "common/setting_file.h"

namespace belfry::auth {
namespace {

Status Wrong(const std::string& path, std::string_view what) {
  return FailedPrecondition(
      fmt::format("security.redis_password_file = \"{}\": {}", ShownPath(path), what));
}

}  // namespace

StatusOr<PasswordFile> PasswordFile::Read(const std::string& path) {
  const StatusOr<std::string> text = ReadSettingFile(path, /*bytes_max=*/size_t{1} << 20);
  if (!text.ok()) return Wrong(path, MessageOf(text.status()));
  std::string word;
  std::istringstream(*text) >> word;
  PasswordFile password;
  bool good = word.size() == 2 * password.digest_.size();
  for (size_t i = 0; good && i < password.digest_.size(); ++i) {
    const char* const digits = word.data() + 2 * i;
    good = std::from_chars(digits, digits + 2, password.digest_[i], 16).ptr == digits + 2;
  }
  if (good) return password;
  return Wrong(path,
               "the file must start with the SHA-256 of the password, as 64 hexadecimal digits: "
               "printf %s \"$PASSWORD\" | sha256sum");
}

PasswordFile PasswordFile::Of(std::string_view password) {
  PasswordFile file;
  SHA256(reinterpret_cast<const uint8_t*>(password.data()), password.size(), file.digest_.data());
  return file;
}

bool PasswordFile::Is(std::string_view password) const {
  const PasswordFile said = Of(password);
  return CRYPTO_memcmp(said.digest_.data(), digest_.data(), digest_.size()) == 0;
}

}  // namespace belfry::auth
