// SPDX-License-Identifier: Apache-2.0
//
// The configured users of this node, and their permissions.
//
// Threads: Immutable.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/config/config.h"
#include "broker/rights/access.h"
#include "common/topic/topic_map.h"

namespace belfry::rights {

// The user of clients that do not log in, unless this user has a password.
inline constexpr std::string_view kDefaultUser = "default";

// How a client has authenticated.
enum class Proof : uint8_t { kNone, kCertificate, kPassword, kToken };

struct Identity {
  Proof proof = Proof::kNone;
  // The user named by a password login or a token. Empty for a certificate or an anonymous client.
  std::string user{};
  // The issuer of the signed token. Empty if this node knows the user itself.
  std::string issuer{};
  // The token's permissions, within those of its issuer. Null grants all of the issuer's.
  std::shared_ptr<const Grants> claims{};
  // Like `claims`, with a broader glob for each URL pattern. For subscriptions whose messages are
  // then checked one by one. Null if the token has no URL pattern.
  std::shared_ptr<const Grants> broad_claims{};
  // True if the user also has the permissions of anonymous clients. Mercure tokens name only the
  // additional permissions.
  bool as_everybody = false;
  // What others see of the user in Mercure channels: pairs of a Redis topic pattern and JSON. The
  // first match applies.
  std::vector<std::pair<std::string, std::string>> payloads{};
  // The name in the client's certificate. Empty if the client has presented none.
  std::string certificate{};
  // When the token expires. 0 means never.
  int64_t expires_unix_us = 0;
  // If set, the client is not a configured user, and has these permissions on any node.
  std::shared_ptr<const Access> access{};
};

class Users {
 public:
  // Without users, no client has to log in.
  Users() = default;
  // With `anonymous`, clients that do not log in are the default user, if there is one.
  Users(const config::Config& config, bool anonymous);

  // Returns false if there are no users or issuers, in which case every client may do everything.
  bool any() const { return !users_.empty() || !issuers_.empty(); }
  // Returns null if the identity matches no user.
  std::shared_ptr<const Access> Of(const Identity& identity) const;
  std::shared_ptr<const Access> Find(std::string_view user) const;

 private:
  TopicMap<std::shared_ptr<const Access>> users_;
  // Maps certificate names to user names.
  TopicMap<std::string> certificates_;
  // A token issuer, whose users are not known until they connect.
  struct Issuer {
    // Each set of rules, with the name of the place that defines it.
    std::vector<std::pair<std::string, config::GrantsConfig>> rules;
    config::UserLimits limits;
    // The permissions of all the issuer's users. Null if they depend on the user's name.
    std::shared_ptr<const Grants> common;
  };
  std::shared_ptr<const Access> OfIssuer(const Identity& identity) const;
  // Returns null if the user's name cannot be substituted into a rule.
  static std::shared_ptr<const Grants> GrantsFor(std::string_view user, const Issuer& issuer);

  TopicMap<Issuer> issuers_;
  bool anonymous_ = false;
};

}  // namespace belfry::rights
