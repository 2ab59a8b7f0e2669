// SPDX-License-Identifier: Apache-2.0
//
// Asked before everything that a client wants to do: whether it may. Each session and each call has
// its own, which remembers the answers for topics that are published to again and again.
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
  // Permits everything, for what is no client's.
  Guard() = default;
  explicit Guard(std::shared_ptr<const Login> login);

  // What is refused is reported to the observer of the users in force.
  [[nodiscard]] bool Authorize(Right right, FilterView what) {
    return PermitsEverything() || Decide(right, what);
  }
  // `hash`: TopicHash(topic), which publishing needs anyway.
  [[nodiscard]] bool AuthorizePublish(std::string_view topic, uint64_t hash) {
    if (PermitsEverything()) return true;
    return permitted_.find(topic, hash) != permitted_.end() || DecidePublish(topic);
  }
  [[nodiscard]] bool AuthorizePublish(std::string_view topic) {
    return AuthorizePublish(topic, TopicHash(topic));
  }
  // The same without a report, for lists that leave out what the client may not see.
  [[nodiscard]] bool Shows(Right right, FilterView what);
  // Of what the user may send in a second. False: it has sent all of it, which is reported.
  [[nodiscard]] bool TakeRate(size_t bytes, const Clock& clock) {
    return usage_ == nullptr || TakeRate(bytes, clock.Now());
  }
  // For what is about no topic.
  [[nodiscard]] bool Has(Right right);
  [[nodiscard]] bool HasUpstream();

  // The client was a user of this node, and is none any more.
  bool nobody() const { return login_ != nullptr && access_->nobody(); }
  // Its token has ended.
  bool Ended(const Clock& clock) const { return login_ != nullptr && login_->Ended(clock); }

  // The rights may be others than when this was called last.
  [[nodiscard]] bool TakeChange();
  const std::shared_ptr<const Login>& login() const { return login_; }
  // Of the last question. Null: everything is permitted to everybody.
  const Access* access() const { return access_.get(); }

 private:
  // With more topics, all are asked about again.
  static constexpr size_t kRememberedMax = 4'096;

  // With the rights that are in force by now.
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
  // Null: the user may send as much as it likes.
  std::shared_ptr<Usage> usage_;
  uint64_t version_ = 0;
  uint64_t taken_version_ = 0;
  // Topics that it may publish to. Others are asked about each time, because each refusal is
  // reported.
  TopicSet permitted_;
};

}  // namespace belfry::rights
