// SPDX-License-Identifier: Apache-2.0
//
// Authorizes every action of a client. Each session and each call has its own guard, which caches
// the topics that the client may publish to.
//
// Threads: Confined to the reactor of its session or call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "broker/rights/login.h"
#include "common/clock.h"
#include "common/right.h"
#include "common/topic/filter.h"
#include "common/topic/topic_map.h"

namespace belfry::rights {

class Guard {
 public:
  // Permits everything. For work that no client has requested.
  Guard() = default;
  explicit Guard(std::shared_ptr<const Login> login);

  // Reports each refusal to the observer of UsersInForce.
  [[nodiscard]] bool Authorize(Right right, FilterView what) {
    return PermitsEverything() || Decide(right, what);
  }
  // `hash` is TopicHash(topic), which publishing needs anyway.
  [[nodiscard]] bool AuthorizePublish(std::string_view topic, uint64_t hash) {
    if (PermitsEverything()) return true;
    return permitted_.find(topic, hash) != permitted_.end() || DecidePublish(topic);
  }
  [[nodiscard]] bool AuthorizePublish(std::string_view topic) {
    return AuthorizePublish(topic, TopicHash(topic));
  }
  // Like Authorize, but reports no refusal. For lists that omit what the client may not see.
  [[nodiscard]] bool Shows(Right right, FilterView what);
  // Charges one message to the user's rate limits. Returns false, and reports it, if the message
  // would exceed a limit.
  [[nodiscard]] bool TakeRate(size_t bytes, const Clock& clock) {
    return usage_ == nullptr || TakeRate(bytes, clock.Now());
  }
  // Has and HasUpstream check permissions that concern no particular topic.
  [[nodiscard]] bool Has(Right right);
  [[nodiscard]] bool HasUpstream();

  // Returns true if the login matches no user of this node, for example after a reload.
  bool nobody() const { return login_ != nullptr && access_->nobody(); }
  // Returns true if the login's token has expired.
  bool Ended(const Clock& clock) const { return login_ != nullptr && login_->Ended(clock); }

  // Returns true if the permissions may have changed since the last call.
  [[nodiscard]] bool TakeChange();
  const std::shared_ptr<const Login>& login() const { return login_; }
  // Returns the permissions as of the last check. Null without a login, which permits everything.
  const Access* access() const { return access_.get(); }

 private:
  // The capacity of `permitted_`, which is cleared when it is full.
  static constexpr size_t kRememberedMax = 4'096;

  // Refreshes the permissions first if the users have changed.
  bool PermitsEverything() {
    if (login_ == nullptr) return true;
    if (login_->users().version() != version_) Refresh();
    return access_->everything();
  }
  void Refresh();
  bool TakeRate(size_t bytes, Instant now);
  bool Decide(Right right, FilterView what) const;
  bool DecidePublish(std::string_view topic);

  std::shared_ptr<const Login> login_;
  std::shared_ptr<const Access> access_;
  // Null if the user has no rate limit.
  std::shared_ptr<Usage> usage_;
  uint64_t version_ = 0;
  uint64_t taken_version_ = 0;
  // Caches the topics that the client may publish to. Refusals are not cached, because each is
  // reported.
  TopicSet permitted_;
};

}  // namespace belfry::rights
