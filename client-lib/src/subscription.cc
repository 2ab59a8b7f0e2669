// SPDX-License-Identifier: Apache-2.0
#include "belfry/subscription.h"

#include <utility>

#include "client-lib/src/local_subscription.h"
#include "client-lib/src/make_error.h"
#include "common/no_cancellation.h"

namespace belfry {

Subscription::Subscription() = default;
Subscription::Subscription(std::shared_ptr<client::LocalSubscription> local)
    : local_(std::move(local)) {}
Subscription::Subscription(Subscription&& other) noexcept = default;
Subscription& Subscription::operator=(Subscription&& other) noexcept {
  if (this != &other) {
    Unsubscribe();
    local_ = std::move(other.local_);
  }
  return *this;
}
Subscription::~Subscription() { Unsubscribe(); }

const TopicFilter& Subscription::filter() const {
  static const TopicFilter kNone;
  return local_ != nullptr ? local_->filter() : kNone;
}

bool Subscription::confirmed() const {
  return local_ != nullptr && !local_->forked() && local_->confirmed();
}

bool Subscription::WaitUntilConfirmed(std::chrono::milliseconds timeout) {
  return local_ != nullptr && !local_->forked() && local_->WaitUntilConfirmed(timeout);
}

bool Subscription::WaitUntilComplete(std::chrono::milliseconds timeout) {
  return local_ != nullptr && !local_->forked() && local_->WaitUntilComplete(timeout);
}

Error Subscription::error() const {
  if (local_ == nullptr) return Error();
  return local_->forked() ? client::ForkedError() : local_->error();
}
uint64_t Subscription::dropped() const { return local_ != nullptr ? local_->dropped() : 0; }
size_t Subscription::queued() const { return local_ != nullptr ? local_->queued() : 0; }
Positions Subscription::positions() const {
  return local_ != nullptr ? local_->positions() : Positions();
}

Error Subscription::SetKeys(std::vector<std::string> keys) {
  if (local_ == nullptr || local_->forked()) return Error();
  return local_->SetKeys(std::move(keys));
}

void Subscription::Unsubscribe() {
  const NoCancellation no_cancellation;
  if (local_ != nullptr && !local_->forked()) local_->End();
}

}  // namespace belfry
