// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/password_hashes.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <crypt.h>
#include <fmt/format.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <algorithm>
#include <cstring>
#include <memory>

#include "broker/auth/password_file.h"
#include "common/saved_text.h"
#include "common/setting_file.h"
#include "common/trimmed.h"

namespace belfry::auth {
namespace {

constexpr size_t kDigestDigits = 2 * SHA256_DIGEST_LENGTH;

std::string DigitsOf(std::span<const uint8_t> digest) {
  return absl::BytesToHexString({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

std::string Digest(std::string_view text) { return DigitsOf(PasswordFile::Of(text).digest()); }

bool Same(std::string_view left, std::string_view right) {
  return left.size() == right.size() && CRYPTO_memcmp(left.data(), right.data(), left.size()) == 0;
}

// Empty: crypt(3) does not take the hash.
std::string Crypt(const std::string& password, const std::string& hash) {
  // 32 KiB, too much for a stack.
  const auto room = std::make_unique<crypt_data>();
  const char* const result = crypt_rn(password.c_str(), hash.c_str(), room.get(), sizeof(*room));
  return result == nullptr ? std::string() : std::string(result);
}

}  // namespace

StatusOr<PasswordHashes> PasswordHashes::Read(const std::string& path) {
  const StatusOr<std::string> bytes = ReadSettingFile(path, /*bytes_max=*/size_t{1} << 30);
  if (!bytes.ok()) {
    return FailedPrecondition(fmt::format("security.password_file = \"{}\": {}", ShownPath(path),
                                          MessageOf(bytes.status())));
  }
  const StatusOr<std::string> text = DecodeSavedText(*bytes);
  if (!text.ok()) {
    return FailedPrecondition(
        fmt::format("security.password_file = \"{}\" {}", path, MessageOf(text.status())));
  }
  return Parse(*text, path);
}

StatusOr<PasswordHashes> PasswordHashes::Parse(std::string_view text, const std::string& where) {
  PasswordHashes hashes;
  for (int number = 1; !text.empty(); ++number) {
    const size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = Trimmed(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty() || line.front() == '#') continue;
    const auto wrong = [&](std::string_view what) {
      return FailedPrecondition(fmt::format("{}:{}: {}", where, number, what));
    };
    const size_t colon = line.find(':');
    if (colon == std::string_view::npos || colon == 0) {
      return wrong(
          "expected user:hash, such as \"chat:\" followed by the output of `openssl passwd -6`");
    }
    const std::string user(Trimmed(line.substr(0, colon)));
    if (hashes.Has(user)) {
      return wrong(
          fmt::format("the user {} already has a line; put all of the user's hashes on one line, "
                      "separated by \":\"",
                      user));
    }
    for (line.remove_prefix(colon); !line.empty();) {
      line.remove_prefix(1);
      const std::string_view hash = line.substr(0, line.find(':'));
      // sha256sum writes the name of its input behind it.
      const std::string_view first = Trimmed(hash).substr(0, Trimmed(hash).find(' '));
      if (!hashes.Add(user, first)) {
        return wrong(fmt::format(
            "invalid password hash or duplicate token for the user {}; hash a password with "
            "`openssl passwd -6`, or a long random token with `printf %s \"$TOKEN\" | sha256sum`",
            user));
      }
      line.remove_prefix(hash.size());
    }
  }
  return hashes;
}

void PasswordHashes::AddToken(const std::string& user, std::span<const uint8_t> digest) {
  Add(user, DigitsOf(digest));
}

bool PasswordHashes::Add(const std::string& user, std::string_view hash) {
  Hashes& of_user = users_[user];
  const bool hex = hash.size() == kDigestDigits &&
                   hash.find_first_not_of("0123456789abcdefABCDEF") == std::string_view::npos;
  if (hex) {
    std::string digits = absl::AsciiStrToLower({hash.data(), hash.size()});
    // Whose it is would be a matter of chance.
    if (!tokens_.emplace(digits, user).second) return false;
    of_user.quick.push_back(std::move(digits));
    return true;
  }
  std::string text(hash);
  // "*0" and the like are how crypt(3) says no; DES and other short ones are no protection.
  if (text.empty() || text.front() != '$' || crypt_checksalt(text.c_str()) != CRYPT_SALT_OK) {
    return false;
  }
  any_slow_ = text;
  of_user.slow.push_back(std::move(text));
  return true;
}

std::vector<std::string> PasswordHashes::users() const {
  std::vector<std::string> names;
  for (const auto& [user, hashes] : users_) names.push_back(user);
  return names;
}

const std::string* PasswordHashes::UserOfToken(std::string_view token) const {
  const auto found = tokens_.find(Digest(token));
  return found == tokens_.end() ? nullptr : &found->second;
}

bool PasswordHashes::IsToken(const std::string& user, std::string_view token) const {
  const auto found = users_.find(user);
  if (found == users_.end() || found->second.quick.empty()) return false;
  const std::string digits = Digest(token);
  return std::any_of(found->second.quick.begin(), found->second.quick.end(),
                     [&](const std::string& hash) { return Same(hash, digits); });
}

bool PasswordHashes::IsPassword(const std::string& user, const std::string& password) const {
  const auto found = users_.find(user);
  if (found == users_.end() || found->second.slow.empty()) {
    if (!any_slow_.empty()) Crypt(password, any_slow_);
    return false;
  }
  return std::any_of(found->second.slow.begin(), found->second.slow.end(),
                     [&](const std::string& hash) { return Same(Crypt(password, hash), hash); });
}

}  // namespace belfry::auth
