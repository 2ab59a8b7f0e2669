// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/key_renewal.h"

#include <pthread.h>

#include <random>
#include <utility>

namespace belfry::auth {

KeyRenewal::KeyRenewal(http_client::WebAddress address, const Clock& clock, OnAnswer on_answer)
    : address_(std::move(address)),
      clock_(clock),
      on_answer_(std::move(on_answer)),
      reactor_(0, clock),
      times_(clock.Now(), std::random_device()()),
      wait_(reactor_, [this] { Look(); }) {
  reactor_.Post([this] { Look(); });
  thread_ = std::thread([this] {
    pthread_setname_np(pthread_self(), "issuer-keys");
    reactor_.Run();
  });
}

KeyRenewal::~KeyRenewal() {
  reactor_.Stop();
  thread_.join();
}

void KeyRenewal::Miss() {
  if (missed_.exchange(true)) return;
  reactor_.Post([this] {
    missed_.store(false);
    times_.Miss();
    Look();
  });
}

void KeyRenewal::Hurry() {
  reactor_.Post([this] {
    if (!get_.has_value()) Begin();
  });
}

void KeyRenewal::Look() {
  if (get_.has_value()) return;
  const Duration left = times_.due() - clock_.Now();
  if (left <= Duration(0)) return Begin();
  wait_.StartOnce(left);
}

void KeyRenewal::Begin() {
  wait_.Cancel();
  begun_ = clock_.Now();
  times_.Begin(begun_);
  get_.emplace(reactor_, address_, http_client::HttpGet::Bounds{},
               [this](const auto& text) { Take(text); });
}

void KeyRenewal::Take(const StatusOr<std::string>& text) {
  if (on_answer_(text, begun_)) {
    times_.Succeed();
  } else {
    times_.Fail(clock_.Now());
  }
  get_.reset();
  Look();
}

}  // namespace belfry::auth
