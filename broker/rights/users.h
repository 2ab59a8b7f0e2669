// SPDX-License-Identifier: Apache-2.0
//
// The users of this node and what each may do, as the configuration has them.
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

// Stands for clients that do not log in, unless it has a password.
inline constexpr std::string_view kDefaultUser = "default";

// What a client has shown who it is by.
enum class Proof : uint8_t { kNone, kCertificate, kPassword, kToken };

struct Identity {
  Proof proof = Proof::kNone;
  // By password or token; empty: by certificate, or not at all.
  std::string user{};
  // Who says so by a signed token; empty: this node knows the user itself.
  std::string issuer{};
  // What that token permits, within the rights of its issuer. Null: all of them.
  std::shared_ptr<const Grants> claims{};
  // The same with a glob for each URL pattern, which permits more: for subscriptions whose messages
  // are then checked one by one. Null: the token has no such pattern.
  std::shared_ptr<const Grants> broad_claims{};
  // The user also has the rights of everybody: tokens of Mercure name only what is permitted
  // beyond those.
  bool as_everybody = false;
  // What others see of the user in channels of Mercure: a Redis pattern of topics, and JSON. The
  // first that matches counts.
  std::vector<std::pair<std::string, std::string>> payloads{};
  // The name in its certificate; empty: it has shown none.
  std::string certificate{};
  // When its token ends; 0: never.
  int64_t expires_unix_us = 0;
  // Not null: it is no user of the configuration, and has these permissions on any node.
  std::shared_ptr<const Access> access{};
};

class Users {
 public:
  // Nobody has to log in.
  Users() = default;
  // `anonymous`: clients that do not log in are the default user, if there is one.
  Users(const config::Config& config, bool anonymous);

  // Otherwise everybody may do everything.
  bool any() const { return !users_.empty() || !issuers_.empty(); }
  // Null: it is nobody here.
  std::shared_ptr<const Access> Of(const Identity& identity) const;
  std::shared_ptr<const Access> Find(std::string_view user) const;

 private:
  TopicMap<std::shared_ptr<const Access>> users_;
  // To their users.
  TopicMap<std::string> certificates_;
  // For users who are not known before they come.
  struct Issuer {
    // With where they stand.
    std::vector<std::pair<std::string, config::GrantsConfig>> rules;
    config::UserLimits limits;
    // The rights of each user; null if they depend on the user's name.
    std::shared_ptr<const Grants> common;
  };
  std::shared_ptr<const Access> OfIssuer(const Identity& identity) const;
  // Null: a rule cannot take the user's name.
  static std::shared_ptr<const Grants> GrantsFor(std::string_view user, const Issuer& issuer);

  TopicMap<Issuer> issuers_;
  bool anonymous_ = false;
};

}  // namespace belfry::rights
