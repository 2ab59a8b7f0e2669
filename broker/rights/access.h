// SPDX-License-Identifier: Apache-2.0
//
// The permissions of one user. A token with permissions of its own narrows those of its issuer, so
// every layer must permit an action. The permissions of anonymous clients (`everybody`) may be
// added.
//
// Threads: Immutable.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/config.h"
#include "broker/rights/grants.h"

namespace belfry::rights {

class Access {
 public:
  using Layers = std::vector<std::shared_ptr<const Grants>>;

  // An Access without layers permits nothing of its own.
  Access(std::string user, Layers layers, const config::UserLimits& limits = {},
         std::shared_ptr<const Access> everybody = nullptr)
      : user_(std::move(user)),
        layers_(std::move(layers)),
        limits_(limits),
        everybody_(std::move(everybody)) {}
  // Returns the unrestricted access that applies on a node without users.
  static std::shared_ptr<const Access> Everything(std::string user);

  // Empty if the client has not logged in.
  const std::string& user() const { return user_; }
  const Layers& layers() const { return layers_; }
  const config::UserLimits& limits() const { return limits_; }
  bool everything() const { return everything_; }
  bool nobody() const { return !everything_ && layers_.empty(); }

  Decision Decide(Right right, FilterView what) const;
  // The rules that have an effect. A permission that another layer narrows is left out: with
  // rooms.> from the issuer and rooms.1 from the token, it is rooms.1 alone.
  struct Rule {
    Grants::Effect effect;
    // Valid as long as the layers live.
    const Grants::Rule* rule;
  };
  std::vector<Rule> RulesFor(Right right) const;
  // Returns true if the user has an allow rule for `right` in every layer, or as `everybody`, or
  // may do everything.
  bool Has(Right right) const;
  bool HasUpstream() const;

 private:
  std::string user_;
  Layers layers_;
  config::UserLimits limits_;
  // The permissions of anonymous clients, if the user has them too; otherwise null.
  std::shared_ptr<const Access> everybody_;
  bool everything_ = false;
};

}  // namespace belfry::rights
