// SPDX-License-Identifier: Apache-2.0
#include "cli/broker_url.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <charconv>

#include "cli/option_values.h"
#include "common/unix_address.h"

namespace belfry::cli {
namespace {

// A % without two hexadecimal digits stands for itself.
std::string PercentDecoded(std::string_view text) {
  std::string decoded;
  for (size_t at = 0; at < text.size(); ++at) {
    const std::string_view digits = text.substr(at + 1, 2);
    uint8_t byte = 0;
    const bool is_escape =
        text[at] == '%' && digits.size() == 2 &&
        std::from_chars(digits.data(), digits.data() + 2, byte, 16).ptr == digits.data() + 2;
    decoded += is_escape ? static_cast<char>(byte) : text[at];
    if (is_escape) at += 2;
  }
  return decoded;
}

std::string WithDefaultPorts(std::string_view hosts) {
  std::vector<std::string> servers = absl::StrSplit(std::string(hosts), ',');
  for (std::string& server : servers) {
    if (server.ends_with(']') || server.find(':') == std::string::npos) server += ":7450";
  }
  return absl::StrJoin(servers, ",");
}

}  // namespace

StatusOr<BrokerUrl> ParseBrokerUrl(std::string_view text) {
  constexpr std::string_view kScheme = "belfry://";
  BrokerUrl url;
  std::string servers(text);
  const bool is_url = text.starts_with(kScheme);
  if (is_url) {
    text.remove_prefix(kScheme.size());
    if (const size_t at = text.rfind('@'); at != std::string_view::npos) {
      const size_t colon = std::min(text.find(':'), at);
      url.user = PercentDecoded(text.substr(0, colon));
      if (colon != at) url.password = PercentDecoded(text.substr(colon + 1, at - colon - 1));
      if (url.user.empty())
        return InvalidArgument("the URL has no user; use belfry://user:secret@host:7450");
      text.remove_prefix(at + 1);
    }
    if (text.ends_with('/')) text.remove_suffix(1);
    servers = WithDefaultPorts(text);
  } else if (text.find('@') != std::string_view::npos && !IsUnixAddress(text)) {
    return InvalidArgument("a URL must begin with belfry://; use belfry://user:secret@host:7450");
  }
  auto parsed = ParseServers(servers);
  if (!parsed.ok() && is_url) {
    // What stands in the host's place may be a password.
    return InvalidArgument("the URL has no valid host; use belfry://user:secret@host:7450");
  }
  if (!parsed.ok()) return parsed.status();
  url.servers = *std::move(parsed);
  return url;
}

}  // namespace belfry::cli
