// SPDX-License-Identifier: Apache-2.0
#include "broker/config/ignored_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include "broker/config/key_table.h"
#include "broker/config/key_value.h"
#include "broker/config/origin.h"
#include "broker/config/peer_access.h"
#include "broker/config/topic_tables.h"
#include "broker/config/value_text.h"
#include "common/topic/rule_filter.h"
#include "common/topic/topic_pattern.h"
#include "common/unix_address.h"
#include "common/url.h"

namespace belfry::config {
namespace {

using Sentences = std::vector<std::string>;

void AddUnusedKeys(const Config& config, Sentences& found) {
  const auto unless = [&](bool used, std::string_view because,
                          std::initializer_list<std::string_view> names) {
    for (const std::string_view name : names) {
      const Key& key = *FindKey(name);
      if (used || ValueText(config, key) == ValueText(Config(), key)) continue;
      found.push_back(fmt::format("{} has no effect, because {}", name, because));
    }
  };
  const ListenConfig& listen = config.listen;
  unless(!listen.web.empty(), "listen.web is disabled", {"web.origins", "web.behind_proxy"});
  unless(!listen.http.empty(), "listen.http is disabled", {"console.allow_anonymous"});
  unless(!listen.http.empty() || !listen.metrics.empty(), "listen.http is disabled",
         {"console.origins"});
  unless(!listen.redis.empty(), "listen.redis is disabled", {"redis.master_name"});
  // With users, it is the password of the default user on every listener.
  unless(!listen.redis.empty() || config.has_users(), "listen.redis is disabled",
         {"security.redis_password_file"});
  unless(!config.redis.upstream.empty(), "redis.upstream is not set", {"redis.upstream_database"});
  unless(ListenAddresses::Of(listen.grpc).path || ListenAddresses::Of(listen.redis).path,
         "no listener has a Unix socket", {"listen.socket_mode"});
  unless(!listen.peer.empty(), "listen.peer is disabled",
         {"advertise.peer", "security.peer_tls.cert", "cluster.copy_rate", "cluster.join_timeout"});
  const std::string refusal = WhyPeersAreRefused(config);
  unless(refusal.empty(), refusal, {"listen.peer", "advertise.peer"});
  unless(!config.node.region.empty(), "node.region is not set", {"cluster.trunks"});
  unless(config.log.level <= observability::LogLevel::kInfo, "log.level is above info",
         {"log.traces"});
  unless(config.session.grace != Duration(0), "session.grace is 0", {"session.resume_window"});
}

void AddUnmatchedOrigins(std::string_view key, const std::vector<std::string>& entries,
                         Sentences& found) {
  for (const std::string& entry : entries) {
    const StatusOr<std::string> origin = ParseOrigin(entry);
    if (origin.ok()) continue;
    found.push_back(fmt::format("{} has {}, which matches no page: {}", key,
                                Quoted(WithoutSecrets(entry)), MessageOf(origin.status())));
  }
}

void AddUnexpandedFolder(std::string_view key, const std::string& path, Sentences& found) {
  if (path.find_first_of("~\"'") != 0 && path.find('$') == std::string::npos) return;
  found.push_back(fmt::format(
      "{} = {} is used as it is written, with its quotes, ~ or $; stop the node, move that "
      "directory to where it belongs, and set its full path",
      key, Quoted(path)));
}

void AddMisreadGlobs(const Config& config, Sentences& found) {
  for (auto table = config.topics.begin(); table != config.topics.end(); ++table) {
    const std::string filter = FilterOf(*table);
    const bool has_glob_signs = filter.find_first_of("?[") != std::string::npos;
    if (filter == table->match && (filter.starts_with(kGlobMark) || has_glob_signs)) {
      const size_t mark = filter.starts_with(kGlobMark) ? kGlobMark.size() : 0;
      found.push_back(
          fmt::format("[[topics]] {} is not read as a Redis pattern; for one, write glob = {}",
                      NameOf(*table), Quoted(filter.substr(mark))));
    }
  }
}

void AddUnusedGrants(const Config& config, const std::string& owner, const GrantsConfig& grants,
                     Sentences& found) {
  for (const GrantsConfig::Lists* lists : {&grants.allow, &grants.deny}) {
    for (const std::vector<std::string>& rules : *lists) {
      for (const std::string& rule : rules) {
        if (rule.find_first_of(" ,") == std::string::npos) continue;
        found.push_back(fmt::format("{} of {} is a single rule; write several as [\"a\", \"b\"]",
                                    Quoted(rule), owner));
      }
    }
  }
  if (grants.upstream && config.redis.upstream.empty()) {
    found.push_back(fmt::format(
        "upstream = true of {} has no effect, because redis.upstream is not set", owner));
  }
}

void AddUnusedLogins(const Config& config, Sentences& found) {
  for (const UserConfig& user : config.users) {
    AddUnusedGrants(config, "the user " + user.name, user.grants, found);
    if (user.certificate.empty() || !config.security.tls.client_ca.empty()) continue;
    found.push_back(fmt::format(
        "the certificate of the user {} has no effect, because security.tls.client_ca is not set",
        user.name));
  }
  for (const GroupConfig& role : config.groups) {
    AddUnusedGrants(config, "the role " + role.name, role.grants, found);
  }
  if (!config.groups.empty() && !config.has_users()) {
    found.emplace_back(
        "[[roles]] have no effect without [[users]] or [[issuers]]: every client that can connect "
        "has all permissions");
  }
  for (const IssuerConfig& issuer : config.issuers) {
    AddUnusedGrants(config, "the issuer " + Quoted(issuer.issuer), issuer.grants, found);
    for (const std::string& audience : issuer.audiences) {
      if (audience.find(',') == std::string::npos) continue;
      found.push_back(
          fmt::format("issuers.audience = {} is a single audience; write several as [\"a\", \"b\"]",
                      Quoted(audience)));
    }
  }
}

}  // namespace

std::vector<std::string> IgnoredSettings(const Config& config) {
  Sentences found;
  AddUnusedKeys(config, found);
  AddUnmatchedOrigins("web.origins", config.web.origins, found);
  AddUnmatchedOrigins("console.origins", config.console.origins, found);
  if (std::ranges::count(ValidOrigins(config.console.origins), "*") != 0) {
    found.emplace_back(
        "\"*\" in console.origins has no effect, because it would open the console to every web "
        "site; list the console's own addresses");
  }
  AddUnexpandedFolder("node.data_dir", config.node.data_dir, found);
  AddUnexpandedFolder("node.runtime_dir", config.node.runtime_dir, found);
  AddMisreadGlobs(config, found);
  AddUnusedLogins(config, found);
  return found;
}

}  // namespace belfry::config
