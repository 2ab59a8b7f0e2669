// SPDX-License-Identifier: Apache-2.0
//
// Owns the node's authenticator, and observes refused logins, denied permissions and exceeded user
// limits. Refusals are counted, and logged at a bounded rate.
//
// Lifecycle: outlives everything that has a login. Threads: Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>

#include "broker/auth/authenticator.h"
#include "broker/config/config.h"
#include "broker/observability/logging.h"
#include "broker/observability/metrics.h"
#include "broker/observability/repeated_warning.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/topic/topic_map.h"
#include "common/workers.h"

namespace belfry::daemon {

class Logins final : public rights::RefusalObserver {
 public:
  Logins(observability::Log& log, const Clock& clock);

  auth::Authenticator& authenticator() { return authenticator_; }
  // Authenticates an HTTP Authorization header, and returns the login if it has the `operate`
  // permission on anything. Blocks while a password is checked, so do not call it on a reactor.
  StatusOr<std::shared_ptr<const rights::Login>> Await(const std::string& authorization);
  void AddMetrics(observability::MetricsPage& page) const;

  // rights::RefusalObserver
  void OnRefused(const rights::Login& login, std::string_view user, Right right, FilterView what,
                 const rights::Decision& decision) override;
  void OnLimited(std::string_view user, rights::Limit limit, uint64_t most) override;

 private:
  observability::RepeatedWarning refused_logins_;
  // Logs a warning. The rate limit is per user and kind, so that the log names each of them.
  void Warn(std::string_view user, std::string_view what,
            std::initializer_list<observability::LogField> fields);

  static constexpr size_t kWarningsMax = 1000;

  observability::Log& log_;
  const Clock& clock_;
  Mutex mutex_;
  TopicMap<std::unique_ptr<observability::RepeatedWarning>> warnings_ BELFRY_GUARDED_BY(mutex_);
  std::atomic<uint64_t> denied_{0};
  std::atomic<uint64_t> limited_{0};
  // workers_ checks passwords. It is declared last, so that its thread ends before the
  // authenticator is destroyed.
  auth::Authenticator authenticator_;
  store::Workers workers_{"belfry-login", 1};
};

}  // namespace belfry::daemon
