// SPDX-License-Identifier: Apache-2.0
#include "broker/rights/users.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/config/user_rules.h"
#include "common/check.h"

namespace belfry::rights {
namespace {

// Returns false if the user's name cannot be substituted into a rule.
bool AddTo(Grants& grants, Grants::Effect effect, const config::GrantsConfig::Lists& lists,
           std::string_view user, const std::string& from) {
  for (size_t right = 0; right < kRights; ++right) {
    for (const std::string& rule : lists[right]) {
      StatusOr<TopicPattern> pattern = config::PatternFor(user, rule);
      if (!pattern.ok()) return false;
      grants.Add(static_cast<Right>(right), effect, *std::move(pattern), from);
    }
  }
  return true;
}
bool AddTo(Grants& grants, const config::GrantsConfig& config, std::string_view user,
           const std::string& from) {
  if (config.upstream) grants.AllowUpstream();
  return AddTo(grants, Grants::Effect::kAllow, config.allow, user, from) &&
         AddTo(grants, Grants::Effect::kDeny, config.deny, user, from);
}

// Sets each limit that `own` lacks to the highest limit among the roles in `groups`.
void TakeFrom(const std::vector<std::string>& groups,
              const TopicMap<const config::GroupConfig*, std::string_view>& all,
              config::UserLimits& own) {
  for (const auto limit :
       {&config::UserLimits::connections, &config::UserLimits::subscriptions,
        &config::UserLimits::publishes_per_second, &config::UserLimits::bytes_per_second}) {
    if (own.*limit != 0) continue;
    for (const std::string& group : groups) {
      own.*limit = std::max(own.*limit, all.at(group)->grants.limits.*limit);
    }
  }
}

}  // namespace

Users::Users(const config::Config& config, bool anonymous) : anonymous_(anonymous) {
  TopicMap<const config::GroupConfig*, std::string_view> groups;
  for (const config::GroupConfig& group : config.groups) groups.emplace(group.name, &group);
  for (const config::UserConfig& user : config.users) {
    auto grants = std::make_shared<Grants>();
    bool sound = AddTo(*grants, user.grants, user.name, fmt::format("user {}", user.name));
    for (const std::string& group : user.groups) {
      sound = AddTo(*grants, groups.at(group)->grants, user.name, fmt::format("group {}", group)) &&
              sound;
    }
    // The configuration's rules were already validated with each user's name.
    BELFRY_CHECK(sound);
    config::UserLimits limits = user.grants.limits;
    TakeFrom(user.groups, groups, limits);
    users_.emplace(user.name,
                   std::make_shared<Access>(user.name, Access::Layers{std::move(grants)}, limits));
    if (!user.certificate.empty()) certificates_.emplace(user.certificate, user.name);
  }
  for (const config::IssuerConfig& issuer : config.issuers) {
    Issuer& known = issuers_[issuer.issuer];
    known.limits = issuer.grants.limits;
    TakeFrom(issuer.groups, groups, known.limits);
    known.rules.emplace_back(fmt::format("issuer {}", issuer.issuer), issuer.grants);
    for (const std::string& group : issuer.groups) {
      known.rules.emplace_back(fmt::format("group {}", group), groups.at(group)->grants);
    }
    const bool depend = std::any_of(known.rules.begin(), known.rules.end(), [](const auto& each) {
      return config::DependOnUser(each.second);
    });
    if (!depend) known.common = GrantsFor("", known);
  }
}

std::shared_ptr<const Grants> Users::GrantsFor(std::string_view user, const Issuer& issuer) {
  auto grants = std::make_shared<Grants>();
  for (const auto& [from, config] : issuer.rules) {
    if (!AddTo(*grants, config, user, from)) return nullptr;
  }
  return grants;
}

std::shared_ptr<const Access> Users::OfIssuer(const Identity& identity) const {
  const auto issuer = issuers_.find(identity.issuer);
  // A token for the name of one of our users does not make its bearer that user.
  if (issuer == issuers_.end() || users_.contains(identity.user)) return nullptr;
  std::shared_ptr<const Grants> grants = issuer->second.common;
  if (grants == nullptr) grants = GrantsFor(identity.user, issuer->second);
  if (grants == nullptr) return nullptr;
  Access::Layers layers{std::move(grants)};
  if (identity.claims != nullptr) layers.push_back(identity.claims);
  return std::make_shared<Access>(
      identity.user, std::move(layers), issuer->second.limits,
      identity.as_everybody && anonymous_ ? Find(kDefaultUser) : nullptr);
}

std::shared_ptr<const Access> Users::Find(std::string_view user) const {
  const auto found = users_.find(user);
  return found == users_.end() ? nullptr : found->second;
}

std::shared_ptr<const Access> Users::Of(const Identity& identity) const {
  if (identity.access != nullptr) return identity.access;
  if (!any()) return Access::Everything(identity.certificate);
  if (!identity.issuer.empty()) return OfIssuer(identity);
  if (!identity.user.empty()) return Find(identity.user);
  if (identity.certificate.empty()) return anonymous_ ? Find(kDefaultUser) : nullptr;
  const auto user = certificates_.find(identity.certificate);
  return user == certificates_.end() ? nullptr : Find(user->second);
}

}  // namespace belfry::rights
