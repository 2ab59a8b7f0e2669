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

// No token is this long. The limit stops the read if the path names a device or a log by mistake.
constexpr size_t kSecretBytesMax = size_t{64} << 10;

Credentials TokenFileError(const std::string& path, std::string_view what) {
  Credentials none;
  none.error = client::MakeError(ErrorCode::kInvalidOption,
                                 "the token file \"" + ShownPath(path) + "\" " + std::string(what));
  return none;
}

Credentials ReadToken(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string bytes(kSecretBytesMax + 1, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  // A short file sets both eofbit and failbit. A failure without eofbit is a real error.
  if (!file.eof() && !file) return TokenFileError(path, "cannot be read");
  bytes.resize(static_cast<size_t>(file.gcount()));
  if (bytes.size() > kSecretBytesMax)
    return TokenFileError(path, "is larger than 64 KiB, so it cannot be a token file");
  const StatusOr<std::string> text = DecodeSavedText(bytes);
  if (!text.ok()) return TokenFileError(path, MessageOf(text.status()));
  const std::string_view line = std::string_view(*text).substr(0, text->find('\n'));
  const size_t end = line.find_last_not_of(" \t\r");
  if (end == std::string_view::npos) return TokenFileError(path, "has no token on its first line");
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
