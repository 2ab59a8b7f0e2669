// SPDX-License-Identifier: Apache-2.0
#include "broker/config/peer_access.h"

#include <fmt/format.h>

#include <string_view>

namespace belfry::config {
namespace {

// A setting that makes clients prove who they are. Empty: there is none.
std::string_view LoginSettingOf(const Config& config) {
  if (!config.users.empty()) return "[[users]]";
  if (!config.issuers.empty()) return "[[issuers]]";
  if (!config.pusher.empty()) return "[[pusher]]";
  if (!config.security.tls.client_ca.empty()) return "security.tls.client_ca";
  if (!config.security.redis_password_file.empty()) return "security.redis_password_file";
  return "";
}

}  // namespace

bool PeersBypassLogins(const Config& config) {
  return !config.listen.peer.empty() && config.security.peer_tls.ca.empty() &&
         !LoginSettingOf(config).empty();
}

std::string WhyPeersAreRefused(const Config& config) {
  if (config.security.insecure || !PeersBypassLogins(config)) return "";
  return fmt::format(
      "any program that reaches listen.peer could join and bypass {}; set security.peer_tls.cert, "
      ".key and .ca, or security.insecure = true to trust them all, and restart",
      LoginSettingOf(config));
}

}  // namespace belfry::config
