// SPDX-License-Identifier: Apache-2.0
//
// Whether other nodes may connect. A peer reads and publishes every topic, so a node that asks its
// clients for a login must not take a connection from loopback for one.
//
// Threads: pure functions.
#pragma once

#include <string>

#include "broker/config/config.h"

namespace belfry::config {

// Empty unless the node has a login, and neither security.peer_tls nor security.insecure. Otherwise
// the cause and both fixes, to follow "because".
std::string WhyPeersAreRefused(const Config& config);

// A peer that proves nothing would bypass this node's logins.
bool PeersBypassLogins(const Config& config);

}  // namespace belfry::config
