// SPDX-License-Identifier: Apache-2.0
#include "belfry/login.h"

#include <fstream>
#include <string_view>
#include <utility>

#include "client-lib/src/make_error.h"
#include "common/saved_text.h"
#include "common/setting_file.h"

namespace belfry {
namespace {

// No token is longer; this stops at a device or a log given by mistake.
constexpr size_t kSecretBytesMax = size_t{64} << 10;

Credentials Nothing(const std::string& path, std::string_view what) {
  Credentials none;
  none.error = client::MakeError(ErrorCode::kInvalidOption,
                                 "the token file \"" + ShownPath(path) + "\" " + std::string(what));
  return none;
}

Credentials ReadToken(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string bytes(kSecretBytesMax + 1, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  // At the end of a short file there are fewer; what cannot be read has none.
  if (!file.eof() && !file) return Nothing(path, "cannot be read");
  bytes.resize(static_cast<size_t>(file.gcount()));
  if (bytes.size() > kSecretBytesMax)
    return Nothing(path, "is larger than 64 KiB, so it cannot be a token file");
  const StatusOr<std::string> text = DecodeSavedText(bytes);
  if (!text.ok()) return Nothing(path, MessageOf(text.status()));
  const std::string_view line = std::string_view(*text).substr(0, text->find('\n'));
  const size_t end = line.find_last_not_of(" \t\r");
  if (end == std::string_view::npos) return Nothing(path, "has no token on its first line");
  Credentials credentials;
  credentials.token = line.substr(0, end + 1);
  return credentials;
}

}  // namespace

Login PasswordLogin(std::string user, std::string password) {
  Credentials credentials;
  credentials.user = std::move(user);
  credentials.password = std::move(password);
  return [credentials = std::move(credentials)] { return credentials; };
}

Login TokenFileLogin(std::string path) {
  return [path = std::move(path)] { return ReadToken(path); };
}

}  // namespace belfry
