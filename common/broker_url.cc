// SPDX-License-Identifier: Apache-2.0
#include "common/broker_url.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "common/trimmed.h"
#include "common/unix_address.h"
#include "common/url.h"

namespace belfry {
namespace {

constexpr uint16_t kUsualPort = 7450;
constexpr std::string_view kUrlForm = "use belfry://user:secret@host:7450";

std::optional<Url> AsBrokerUrl(std::string_view text) {
  std::optional<Url> url = Url::Split(Trimmed(text), Url::Login::kToLastAt);
  if (url && url->scheme != "belfry" && url->scheme != "belfrys") url.reset();
  return url;
}

// Cuts the list in front of each URL. Other commas may be part of a password.
std::vector<std::string_view> SplitBeforeUrls(std::string_view text) {
  std::vector<std::string_view> parts;
  for (size_t comma = text.find(','); comma != std::string_view::npos;) {
    if (!AsBrokerUrl(text.substr(comma + 1))) {
      comma = text.find(',', comma + 1);
      continue;
    }
    parts.push_back(text.substr(0, comma));
    text.remove_prefix(comma + 1);
    comma = text.find(',');
  }
  parts.push_back(text);
  return parts;
}

StatusOr<std::string> ParseServerAddress(std::string_view text) {
  if (const auto path = UnixPathOf(text)) {
    if (IsUnixPath(*path)) return std::string(text);
    return InvalidArgument(fmt::format("'{}': {}", text, kUnixPathRule));
  }
  if (text.find_first_of("@/") != std::string_view::npos) {
    return InvalidArgument(
        fmt::format("a URL must begin with belfry:// or belfrys://; {}", kUrlForm));
  }
  const UrlHost address = UrlHost::Split(text);
  const std::string& host = address.host;
  const bool is_host = host.starts_with('[')
                           ? host.size() > 2 && host.ends_with(']')
                           : host.find_first_of("[] \t") == std::string::npos &&
                                 host.find_first_not_of("0123456789") != std::string::npos;
  const std::optional<uint16_t> port = address.PortOr(kUsualPort);
  if (is_host && port) return fmt::format("{}:{}", host, *port);
  return InvalidArgument(
      fmt::format("'{}' is not a server address; use HOST:PORT, such as 127.0.0.1:7450", text));
}

Status AddServerAddresses(std::string_view list, std::vector<std::string>& servers) {
  // A comma in the password of a mistyped URL would have its first part quoted.
  if (list.find('@') != std::string_view::npos && list.find("unix:") == std::string_view::npos &&
      !IsUnixAddress(Trimmed(list))) {
    return ParseServerAddress("@").status();
  }
  for (size_t comma = 0; comma != std::string_view::npos; list.remove_prefix(comma + 1)) {
    comma = list.find(',');
    StatusOr<std::string> server = ParseServerAddress(Trimmed(list.substr(0, comma)));
    if (!server.ok()) return server.status();
    servers.push_back(*std::move(server));
  }
  return {};
}

Status AddBrokerUrl(const Url& url, BrokerUrl& all) {
  if (url.rest.find('?') != std::string::npos) {
    return InvalidArgument("the URL takes no query; for TLS, begin it with belfrys://");
  }
  if ((!url.rest.empty() && url.rest != "/") || !AddServerAddresses(url.hosts, all.servers).ok()) {
    return InvalidArgument(fmt::format("the URL has no valid host; {}", kUrlForm));
  }
  if (!url.user) return {};
  if (url.user->empty()) return InvalidArgument(fmt::format("the URL has no user; {}", kUrlForm));
  if (!all.user.empty() && (all.user != *url.user || all.password != url.password)) {
    return InvalidArgument("the URLs have different users or passwords; give all the same login");
  }
  all.user = *url.user;
  all.password = url.password;
  return {};
}

}  // namespace

StatusOr<BrokerUrl> ParseBrokerUrls(std::span<const std::string> texts) {
  BrokerUrl all;
  bool has_plain_url = false;
  for (const std::string& text : texts) {
    for (const std::string_view part : SplitBeforeUrls(Unquoted(text))) {
      const std::optional<Url> url = AsBrokerUrl(part);
      const Status added = url ? AddBrokerUrl(*url, all) : AddServerAddresses(part, all.servers);
      if (!added.ok()) return added;
      if (url) (url->scheme == "belfrys" ? all.tls : has_plain_url) = true;
    }
  }
  if (all.tls && has_plain_url) {
    return InvalidArgument("only some of the URLs ask for TLS; begin all with belfrys://");
  }
  return all;
}

}  // namespace belfry
