// SPDX-License-Identifier: Apache-2.0
#include "common/url.h"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "common/percent_encoding.h"

namespace belfry {
namespace {

constexpr std::string_view kAfterScheme = "://";

// 0: the text has no scheme.
size_t SchemeBytes(std::string_view text) {
  const size_t end = text.find(kAfterScheme);
  if (end == std::string_view::npos) return 0;
  const bool is_scheme = std::ranges::all_of(text.substr(0, end), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '+' || c == '-' || c == '.';
  });
  return is_scheme ? end : 0;
}

}  // namespace

std::optional<Url> Url::Split(std::string_view text, Login login) {
  const size_t scheme = SchemeBytes(text);
  if (scheme == 0) return std::nullopt;
  Url url;
  for (const unsigned char c : text.substr(0, scheme)) {
    url.scheme += static_cast<char>(std::tolower(c));
  }
  text.remove_prefix(scheme + kAfterScheme.size());
  const size_t last = login == Login::kToLastAt ? text.size() : text.find_first_of("/?#");
  if (const size_t at = text.rfind('@', last); at != std::string_view::npos) {
    const size_t colon = std::min(text.find(':'), at);
    url.user = PercentDecode(text.substr(0, colon));
    if (colon != at) url.password = PercentDecode(text.substr(colon + 1, at - colon - 1));
    text.remove_prefix(at + 1);
  }
  const size_t end = std::min(text.find_first_of("/?#"), text.size());
  url.hosts = text.substr(0, end);
  url.rest = text.substr(end);
  return url;
}

UrlHost UrlHost::Split(std::string_view text) {
  const size_t bracket = text.find(']');
  const size_t colon = text.find(':', bracket == std::string_view::npos ? 0 : bracket);
  if (colon == std::string_view::npos) return {.host = std::string(text)};
  return {.host = std::string(text.substr(0, colon)), .port = std::string(text.substr(colon + 1))};
}

std::optional<uint16_t> UrlHost::PortOr(uint16_t usual) const {
  if (!port) return usual;
  uint16_t number = 0;
  const char* const end = port->data() + port->size();
  const auto [rest, error] = std::from_chars(port->data(), end, number);
  return error == std::errc() && rest == end && number != 0 ? std::optional(number) : std::nullopt;
}

std::string WithoutSecrets(std::string_view text) {
  std::string shown;
  const size_t scheme = SchemeBytes(text);
  if (scheme != 0) {
    shown = text.substr(0, scheme + kAfterScheme.size());
    text.remove_prefix(shown.size());
  }
  const size_t at = text.rfind('@');
  const size_t colon = text.find(':');
  // Without a scheme and a colon, it may be an email address.
  if (at != std::string_view::npos && (scheme != 0 || colon != std::string_view::npos)) {
    shown += "***";
    text.remove_prefix(at);
  } else if (scheme != 0) {
    // A URL that ends with its password.
    const UrlHost host = UrlHost::Split(text.substr(0, text.find_first_of("/?#,")));
    if (!host.PortOr(1) && host.port != "*" && host.port != "0") return shown + host.host + ":***";
  }
  // The connection strings of .NET and Azure.
  constexpr std::string_view kPassword = "assword=";
  if (const size_t key = text.find(kPassword); key < text.find('?')) {
    return shown.append(text.substr(0, key + kPassword.size())) + "***";
  }
  const size_t query = scheme == 0 ? std::string_view::npos : text.find('?');
  shown += text.substr(0, query);
  return query == std::string_view::npos ? shown : shown + "?***";
}

std::string WithoutPathOrSecrets(std::string_view text) {
  const size_t scheme = SchemeBytes(text);
  const size_t hosts = scheme == 0 ? 0 : scheme + kAfterScheme.size();
  const size_t path = std::min(text.find_first_of("/?#", hosts), text.size());
  // An @ may end a login whose password has a slash, or stand within a secret.
  if (text.find('@', path) != std::string_view::npos) {
    return std::string(text.substr(0, hosts)) + "***";
  }
  const std::string_view rest = text.substr(path);
  return WithoutSecrets(text.substr(0, path)).append(rest.size() > 1 ? "/***" : rest);
}

std::string WordsWithoutSecrets(std::string_view text) {
  std::string shown;
  for (size_t space = 0; space != std::string_view::npos; text.remove_prefix(space + 1)) {
    space = text.find(' ');
    shown += WithoutSecrets(text.substr(0, space)) + (space == std::string_view::npos ? "" : " ");
  }
  return shown;
}

}  // namespace belfry
