// SPDX-License-Identifier: Apache-2.0
#include "broker/config/upstream_url.h"

#include <fmt/format.h>

#include <climits>
#include <optional>
#include <string>

#include "broker/config/address.h"
#include "broker/config/value_text.h"
#include "common/system_authorities.h"
#include "common/url.h"

namespace belfry::config {
namespace {

constexpr uint16_t kRedisPort = 6379;

struct RedisUrl {
  Url parts;
  std::string address;
  uint64_t database = 0;
};

std::optional<RedisUrl> ParseRedisUrl(std::string_view text) {
  const std::optional<Url> url = Url::Split(text, Url::Login::kToLastAt);
  if (!url || (url->scheme != "redis" && url->scheme != "rediss")) return std::nullopt;
  const UrlHost server = UrlHost::Split(url->hosts);
  const std::string address =
      fmt::format("{}:{}", server.host, server.PortOr(kRedisPort).value_or(0));
  const bool has_database = url->rest.size() > 1 && url->rest.front() == '/';
  const std::optional<uint64_t> database = has_database ? ParseInteger(url->rest.substr(1)) : 0;
  const bool has_more = !has_database && !url->rest.empty() && url->rest != "/";
  if (!ParseHostPort(address).ok() || !database || *database > INT_MAX || has_more) {
    return std::nullopt;
  }
  return RedisUrl{*url, address, *database};
}

Status SetTwice(std::string_view what, std::string_view key) {
  return InvalidArgument(fmt::format(
      "the URL in redis.upstream and redis.{} both give a {}; remove one of them", key, what));
}

}  // namespace

bool IsRedisServer(std::string_view text) {
  return ParseHostPort(text).ok() || ParseRedisUrl(text).has_value();
}

Status ExpandUpstreamUrl(RedisConfig& redis) {
  const std::optional<RedisUrl> url = ParseRedisUrl(redis.upstream);
  if (!url) return {};
  redis.upstream = url->address;
  std::string user = url->parts.user.value_or("");
  redis.upstream_password = url->parts.password.value_or("");
  // As redis-cli reads redis://secret@host.
  if (!url->parts.password && redis.upstream_password_file.empty()) {
    user.swap(redis.upstream_password);
  }
  if (!redis.upstream_password.empty() && !redis.upstream_password_file.empty()) {
    return SetTwice("password", "upstream_password_file");
  }
  if (!user.empty() && !redis.upstream_user.empty() && user != redis.upstream_user) {
    return SetTwice("user", "upstream_user");
  }
  // Servers before Redis 6 know no user names.
  if (!user.empty() && user != "default") redis.upstream_user = user;
  if (url->database != 0 && redis.upstream_database != 0 &&
      url->database != redis.upstream_database) {
    return SetTwice("database", "upstream_database");
  }
  if (url->database != 0) redis.upstream_database = url->database;
  if (url->parts.scheme == "rediss" && redis.upstream_ca.empty()) {
    redis.upstream_ca = SystemAuthoritiesFile();
  }
  return {};
}

}  // namespace belfry::config
