// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/claim.h"

#include <absl/cleanup/cleanup.h>

#include "client-lib/src/client_core.h"
#include "client-lib/src/deadline.h"
#include "client-lib/src/held_values.h"
#include "client-lib/src/make_error.h"
#include "common/no_cancellation.h"

namespace belfry {
namespace client {

bool Claim::WaitUntilHeld(std::chrono::milliseconds timeout) const {
  if (origin_.forked()) return false;
  const Instant until = DeadlineAfter(std::chrono::steady_clock::now(), timeout);
  MutexLock lock(mutex_);
  while (stage_ == Stage::kWaiting) {
    if (changed_.wait_until(lock, until) == std::cv_status::timeout) break;
  }
  return stage_ == Stage::kHeld;
}

bool Claim::held() const {
  if (origin_.forked() || !CheckContact()) return false;
  MutexLock lock(mutex_);
  return stage_ == Stage::kHeld;
}

std::optional<uint64_t> Claim::fencing_token() const {
  if (origin_.forked() || wanted_.kind != Kind::kLease || !CheckContact()) return std::nullopt;
  MutexLock lock(mutex_);
  return stage_ == Stage::kHeld ? std::optional(number_) : std::nullopt;
}

bool Claim::IsOverdue(Duration danger) const {
  MutexLock lock(mutex_);
  return wanted_.kind == Kind::kLease && stage_ == Stage::kHeld &&
         danger >= wanted_.options.leave_after * 3 / 4;
}

bool Claim::CheckContact() const {
  const auto core = core_.lock();
  if (core == nullptr) return false;
  const Duration danger = core->DangerOf(wanted_.topic);
  if (!IsOverdue(danger)) return true;
  core->held_values().OnDanger(wanted_.topic, danger);
  return false;
}

Error Claim::error() const {
  if (origin_.forked()) return ForkedError();
  MutexLock lock(mutex_);
  return error_;
}

void Claim::Update(std::string data) {
  const auto core = origin_.forked() ? nullptr : core_.lock();
  if (core != nullptr) core->held_values().Update(shared_from_this(), std::move(data));
}

void Claim::Release() {
  if (origin_.forked() || released_.exchange(true)) return;
  const NoCancellation no_cancellation;
  OnEnded(Error());
  const auto core = core_.lock();
  if (core == nullptr) return;
  // Wait for running callbacks before the release, so that none works under a lease that another
  // client already holds.
  if (!core->InsideCallback()) {
    const std::lock_guard calls(calling_);
    const std::lock_guard announcements(announcing_);
  }
  core->held_values().Remove(shared_from_this());
}

void Claim::OnHeld(uint64_t number) {
  uint64_t grant = 0;
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kWaiting) return;
    stage_ = Stage::kHeld;
    number_ = number;
    grant = ++grants_;
    changed_.notify_all();
    if (losses_due_ > 0) return;
  }
  CallHeld(grant);
}

void Claim::CallHeld(uint64_t grant) {
  if (!wanted_.on_held) return;
  Call([this, grant] {
    if (!CheckContact()) return;
    const std::lock_guard announcing(announcing_);
    uint64_t number = 0;
    {
      MutexLock lock(mutex_);
      // Another client may have the lease by now.
      if (stage_ != Stage::kHeld || grants_ != grant) return;
      announced_ = grant;
      number = number_;
    }
    wanted_.on_held(number);
  });
}

void Claim::OnLost(const Error& why) {
  const auto core = core_.lock();
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kHeld) return;
    stage_ = Stage::kWaiting;
    if (core == nullptr || !wanted_.on_lost || (wanted_.on_held && announced_ != grants_)) return;
    ++losses_due_;
  }
  if (wanted_.options.on_lost_at_once) {
    return core->CallAtOnce([self = shared_from_this(), why] { self->RunLost(why); });
  }
  core->CallInOrder([self = shared_from_this(), why] {
    const std::lock_guard calling(self->calling_);
    self->RunLost(why);
  });
}

void Claim::RunLost(const Error& why) {
  // Runs even if on_lost throws.
  const absl::Cleanup go_on = [this] {
    uint64_t grant = 0;
    {
      MutexLock lock(mutex_);
      if (--losses_due_ > 0) return;
      changed_.notify_all();
      if (stage_ != Stage::kHeld) return;
      grant = grants_;
    }
    CallHeld(grant);
  };
  const std::lock_guard announcing(announcing_);
  if (!released_) wanted_.on_lost(why);
}

bool Claim::AwaitLoss(Instant until) const {
  MutexLock lock(mutex_);
  while (losses_due_ > 0) {
    if (changed_.wait_until(lock, until) == std::cv_status::timeout) break;
  }
  return losses_due_ == 0;
}

void Claim::OnEnded(const Error& why) {
  if (why) OnLost(why);
  {
    MutexLock lock(mutex_);
    if (std::exchange(stage_, Stage::kEnded) == Stage::kEnded) return;
    error_ = why;
    changed_.notify_all();
  }
  if (!why || why.code == Error::kClientClosed) return;
  if (wanted_.options.on_refused) return Call([this, why] { wanted_.options.on_refused(why); });
  const std::string kind = wanted_.kind == Kind::kLease ? "the lease " : "the member ";
  if (const auto core = core_.lock())
    core->TellRefusal(kind + wanted_.key + " of " + wanted_.topic, why);
}

void Claim::Call(std::function<void()> callback) {
  const auto core = core_.lock();
  if (core == nullptr) return;
  core->CallInOrder([self = shared_from_this(), callback = std::move(callback)] {
    const std::lock_guard lock(self->calling_);
    if (!self->released_) callback();
  });
}

Server Claim::MakeServer(ClientCore& core) {
  Server server = core.serving().MakeServer(/*subscriber=*/"", wanted_.options.on_request);
  server.answer = [self = shared_from_this(), runner = core.runner().shared_from_this(),
                   server](const Message& request) {
    std::unique_lock lock(self->calling_, std::try_to_lock);
    if (!lock) {
      const CallbackRunner::Waiting waiting(*runner);
      lock.lock();
    }
    const bool has_lost = self->wanted_.kind == Kind::kLease && !self->fencing_token();
    (self->released_ || has_lost ? server.decline : server.answer)(request);
  };
  return server;
}

}  // namespace client

Hold::Hold() = default;
Hold::Hold(std::shared_ptr<client::Claim> claim) : claim_(std::move(claim)) {}
Hold::Hold(Hold&& other) noexcept = default;
Hold& Hold::operator=(Hold&& other) noexcept {
  if (this != &other) {
    Release();
    claim_ = std::move(other.claim_);
  }
  return *this;
}
Hold::~Hold() { Release(); }

bool Hold::WaitUntilHeld(std::chrono::milliseconds timeout) const {
  return claim_ != nullptr && claim_->WaitUntilHeld(timeout);
}
bool Hold::held() const { return claim_ != nullptr && claim_->held(); }
std::optional<uint64_t> Hold::fencing_token() const {
  return claim_ != nullptr ? claim_->fencing_token() : std::nullopt;
}
Error Hold::error() const { return claim_ != nullptr ? claim_->error() : Error(); }
void Hold::Update(std::string_view data) {
  if (claim_ != nullptr) claim_->Update(std::string(data));
}
void Hold::Release() {
  if (claim_ != nullptr) claim_->Release();
}

}  // namespace belfry
