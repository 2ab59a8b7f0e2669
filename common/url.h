// SPDX-License-Identifier: Apache-2.0
//
// The parts of SCHEME://[USER[:PASSWORD]@]HOSTS[/PATH][?QUERY], for every URL that operators and
// applications give to Belfry. What each part may contain is up to the caller.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace belfry {

struct Url {
  // In lower case.
  std::string scheme{};
  // Both percent-decoded. No user: the URL has no @.
  std::optional<std::string> user{};
  std::optional<std::string> password{};
  // As written: HOST[:PORT], or a list of them.
  std::string hosts{};
  // From the first /, ? or # on.
  std::string rest{};

  // Where the login ends. Passwords are often not percent-encoded, so a URL whose path never has
  // an @ takes the last one.
  enum class Login : bool { kBeforePath, kToLastAt };
  // None: the text does not begin with a scheme.
  static std::optional<Url> Split(std::string_view text, Login login);
};

// HOST or HOST:PORT of a URL or an address.
struct UrlHost {
  // An IPv6 address keeps its brackets.
  std::string host{};
  // None: it has no colon.
  std::optional<std::string> port{};

  static UrlHost Split(std::string_view text);
  // None: the port is not a number from 1 to 65535.
  std::optional<uint16_t> PortOr(uint16_t usual) const;
};

// For messages: a URL or a mistyped one without its login and its query.
std::string WithoutSecrets(std::string_view text);
// Also without its path, which can be a secret in the URL of a webhook.
std::string WithoutPathOrSecrets(std::string_view text);
// WithoutSecrets for each word of a message.
std::string WordsWithoutSecrets(std::string_view text);

}  // namespace belfry
