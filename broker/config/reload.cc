// SPDX-License-Identifier: Apache-2.0
#include "broker/config/reload.h"

#include <algorithm>

#include "broker/config/key_table.h"
#include "broker/config/key_value.h"
#include "broker/config/validate.h"

namespace belfry::config {
namespace {

// TLS, or client certificates, on in one and off in the other.
bool SwitchesTls(const TlsConfig& running, const TlsConfig& loaded) {
  return running.cert.empty() != loaded.cert.empty() ||
         running.client_ca.empty() != loaded.client_ca.empty();
}

// Users change in a reload, but the other ways to keep strangers out do not, and open connections
// have never passed those.
Status CheckStaysClosed(const Config& running, const Config& loaded) {
  const auto has_users = [](const Config& config) {
    return !config.users.empty() || !config.issuers.empty();
  };
  const auto has_other_guard = [](const Config& config) {
    return !config.security.tls.client_ca.empty() || !config.security.redis_password_file.empty() ||
           !config.pusher.empty();
  };
  if (has_users(running) && !has_users(loaded) &&
      (has_other_guard(running) || has_other_guard(loaded))) {
    return FailedPrecondition(
        "removing the last of [[users]] and [[issuers]] needs a restart with "
        "security.tls.client_ca, security.redis_password_file or [[pusher]]");
  }
  return {};
}

}  // namespace

StatusOr<ReloadPlan> PlanReload(const Config& running, const Config& loaded) {
  ReloadPlan plan;
  plan.config = running;
  const bool keep_tls = SwitchesTls(running.security.tls, loaded.security.tls);
  // All three are set, or none.
  const bool keep_peer_tls =
      running.security.peer_tls.cert.empty() != loaded.security.peer_tls.cert.empty();
  for (const Key& key : Keys()) {
    if (ValueText(running, key) == ValueText(loaded, key)) continue;
    if (!key.reloadable || (keep_tls && key.name.starts_with("security.tls.")) ||
        (keep_peer_tls && key.name.starts_with("security.peer_tls."))) {
      plan.kept.emplace_back(key.name);
      continue;
    }
    CopyValue(loaded, plan.config, key);
    plan.changed.emplace_back(key.name);
  }
  if (running.redis.upstream_password != loaded.redis.upstream_password &&
      running.redis.upstream == loaded.redis.upstream) {
    plan.kept.emplace_back("redis.upstream");
  }
  // As a whole: their order is their meaning.
  for (const TableList& list : TableLists()) {
    if (list.same(running, loaded)) continue;
    list.copy(loaded, plan.config);
    plan.changed.emplace_back(list.name);
  }
  if (Status status = CheckStaysClosed(running, loaded); !status.ok()) return status;
  // Each config is sound by itself; their mixture need not be.
  if (Status status = Validate(plan.config); !status.ok()) return status;
  return plan;
}

Status CheckGuardsInForce(const Config& running, const ReloadPlan& plan, bool admits_anonymous) {
  const Config& next = plan.config;
  const bool opens_web = !running.pusher.empty() && next.pusher.empty() && !next.has_users();
  const auto guard = std::ranges::find_if(plan.kept, [](const std::string& key) {
    return key.starts_with("listen.") || key.starts_with("security.") || key == "web.behind_proxy";
  });
  if ((!admits_anonymous && !opens_web) || guard == plan.kept.end()) return {};
  return FailedPrecondition(
      "the new configuration admits clients without a login, and also changes " + *guard +
      ", which needs a restart; restart the node");
}

}  // namespace belfry::config
