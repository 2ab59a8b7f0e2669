// SPDX-License-Identifier: Apache-2.0
//
// Fetches the key set of an issuer from the web, again and again (renewal_times.h), on a thread of
// its own, "issuer-keys".
//
// Lifecycle: construct, and it fetches; the destructor breaks off what is under way and joins the
// thread. Threads: Miss and Hurry are Thread-safe; OnAnswer is called on its thread. Fails: it
// passes the cause to OnAnswer, and tries again.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <thread>

#include "broker/auth/renewal_times.h"
#include "broker/http_client/http_get.h"
#include "broker/http_client/web_address.h"
#include "common/clock.h"
#include "common/status.h"
#include "net/reactor/reactor.h"
#include "net/reactor/timer.h"

namespace belfry::auth {

class KeyRenewal {
 public:
  // The text of the set, or why there is none. False: it cannot be used; try again.
  using OnAnswer = std::function<bool(const StatusOr<std::string>& text, Instant begun)>;

  KeyRenewal(http_client::WebAddress address, const Clock& clock, OnAnswer on_answer);
  ~KeyRenewal();
  KeyRenewal(const KeyRenewal&) = delete;
  KeyRenewal& operator=(const KeyRenewal&) = delete;

  // A key is missing that newer sets may have.
  void Miss();
  // An operator asks for the newest now.
  void Hurry();

 private:
  // Begins what is due, or waits for it.
  void Look();
  void Begin();
  void Take(const StatusOr<std::string>& text);

  const http_client::WebAddress address_;
  const Clock& clock_;
  const OnAnswer on_answer_;
  // Posted, but not seen by the thread yet: many tokens with unknown keys cost one post.
  std::atomic<bool> missed_{false};
  reactor::Reactor reactor_;
  // From here on of the thread alone.
  RenewalTimes times_;
  Instant begun_;
  std::optional<http_client::HttpGet> get_;
  reactor::Timer wait_;
  std::thread thread_;
};

}  // namespace belfry::auth
