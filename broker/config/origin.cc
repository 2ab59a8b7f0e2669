// SPDX-License-Identifier: Apache-2.0
#include "broker/config/origin.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>

#include "common/local_host.h"
#include "common/url.h"

namespace belfry::config {
namespace {

constexpr std::string_view kSubdomains = "*.";

bool IsPartOfOriginHost(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '-' || c == '_';
}

Status CheckOriginHost(std::string_view host) {
  if (host.starts_with('[') && host.ends_with(']')) return {};
  const bool has_wildcard = host.starts_with(kSubdomains);
  if (has_wildcard) host.remove_prefix(kSubdomains.size());
  if (host.find('*') != std::string_view::npos ||
      (has_wildcard && host.find('.') == std::string_view::npos && host != "localhost")) {
    return InvalidArgument("* must stand before a domain, as in https://*.shop.example");
  }
  if (!host.empty() && !host.starts_with('.') && std::ranges::all_of(host, IsPartOfOriginHost)) {
    return {};
  }
  return InvalidArgument(
      "write one origin for each entry, in ASCII (punycode), as in https://shop.example");
}

}  // namespace

StatusOr<std::string> ParseOrigin(std::string_view text) {
  std::string lower = absl::AsciiStrToLower({text.data(), text.size()});
  absl::StripAsciiWhitespace(&lower);
  // Pages in a sandbox and in local files send "null".
  if (lower == "*" || lower == "null") return lower;
  // Django's spelling.
  if (lower.starts_with('.')) lower.insert(0, "*");
  if (lower.find("://") == std::string::npos) {
    lower.insert(0, IsLocalOrAddress(lower.substr(0, lower.find('/'))) ? "http://" : "https://");
  }
  const std::optional<Url> url = Url::Split(lower, Url::Login::kBeforePath);
  if (!url || url->user) return InvalidArgument("write it as https://shop.example");
  std::string scheme = url->scheme;
  if (scheme == "ws" || scheme == "wss") scheme.replace(0, 2, "http");
  const UrlHost address = UrlHost::Split(url->hosts);
  if (Status host = CheckOriginHost(address.host); !host.ok()) return host;
  const std::string site = fmt::format("{}://{}", scheme, address.host);
  if (!address.port) return site;
  if (address.port == "*") return site + ":*";
  const std::optional<uint16_t> port = address.PortOr(0);
  if (!port) return InvalidArgument("its port must be a number from 1 to 65535, or *");
  const bool is_usual = (scheme == "http" && port == 80) || (scheme == "https" && port == 443);
  return is_usual ? site : fmt::format("{}:{}", site, *port);
}

std::vector<std::string> ValidOrigins(const std::vector<std::string>& entries) {
  std::vector<std::string> origins;
  for (const std::string& entry : entries) {
    if (StatusOr<std::string> origin = ParseOrigin(entry); origin.ok()) origins.push_back(*origin);
  }
  return origins;
}

bool OriginMatches(std::string_view allowed, std::string_view origin) {
  if (allowed.ends_with(":*")) {
    allowed.remove_suffix(2);
    const size_t colon = origin.find_last_not_of("0123456789");
    if (colon != std::string_view::npos && origin[colon] == ':') origin = origin.substr(0, colon);
  }
  const size_t star = allowed.find(kSubdomains);
  if (star == std::string_view::npos) return allowed == origin;
  const std::string_view domain = allowed.substr(star + 1);
  return origin.size() > star + domain.size() && origin.starts_with(allowed.substr(0, star)) &&
         origin.ends_with(domain) &&
         std::ranges::all_of(origin.substr(star, origin.size() - star - domain.size()),
                             IsPartOfOriginHost);
}

}  // namespace belfry::config
