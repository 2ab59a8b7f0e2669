// SPDX-License-Identifier: Apache-2.0
//
// Finds out who a client is, from its certificate or from what it says. Passwords are hashed slowly
// on purpose, so that happens elsewhere; what was found good is remembered, and costs little the
// next time.
//
//     Credentials ─▶ Authenticate ─▶ at once: a login, or why not
//                        └─ a new password ─▶ thread of the executor ─▶ done
//
// Lifecycle: the executor is done with it before it ends. Threads: Thread-safe.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/auth/credentials.h"
#include "broker/auth/key_source.h"
#include "broker/auth/password_hashes.h"
#include "broker/config/config.h"
#include "broker/observability/logging.h"
#include "broker/rights/login.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/status.h"

namespace belfry::auth {

class Authenticator {
 public:
  using Executor = std::function<void(std::function<void()>)>;
  // UNAUTHENTICATED: it is nobody here. RESOURCE_EXHAUSTED: too many passwords wait to be checked.
  using Result = StatusOr<std::shared_ptr<const rights::Login>>;

  // One thread. `observer` may be null; the others outlive it.
  Authenticator(Executor executor, rights::RefusalObserver* observer, observability::Log& log,
                const Clock& clock)
      : executor_(std::move(executor)), log_(log), clock_(clock), users_(observer) {}

  // The value of a header "authorization". On a node without users it says nothing, whatever it is.
  StatusOr<Credentials> Read(std::string_view authorization) const;
  // `certificate`: the name in the client's; empty: it has shown none. None: `done` is called with
  // the result, on the executor's thread.
  [[nodiscard]] std::optional<Result> Authenticate(const Credentials& credentials,
                                                   const std::string& certificate,
                                                   std::function<void(const Result&)> done);

  // Of a client that may still say who it is: until then it may do what its certificate permits, or
  // else the default user, or nothing.
  Result Unproven(const std::string& certificate) const;

  const rights::UsersInForce& users() const { return users_; }

  // Reads the files that the configuration names. What it returns puts all in force.
  StatusOr<std::function<void()>> Prepare(const config::Config& config);
  // Whether Prepare would take them.
  static Status Check(const config::Config& config);
  // Whether `config` admits clients without a login, while the users in force do not.
  bool WouldAdmitAnonymous(const config::Config& config) const;
  // Logins that were refused.
  uint64_t refused() const { return refused_.load(std::memory_order_relaxed); }
  // What is allowed there and hardly meant.
  static std::vector<std::string> DoubtsAbout(const config::Config& config);

 private:
  using Digest = std::array<uint8_t, 32>;

  // Of [[issuers]].
  struct TokenIssuer {
    std::vector<std::string> audiences;
    // Null if the issuer signs only with its secret.
    std::shared_ptr<KeySource> keys;
    // Empty if the issuer has none.
    std::string secret;
    std::string user_claim;
  };
  // What the files say.
  struct Known {
    PasswordHashes hashes;
    std::map<std::string, TokenIssuer> issuers;
  };

  Result LoginOf(rights::Identity identity) const;
  Result LoginByToken(const Known& known, const std::string& token, bool may_be_shared) const;
  // Sets `issuer` to the one that has signed the token.
  StatusOr<TokenClaims> Verify(const Known& known, const Jwt& token, bool may_be_shared,
                               std::string& issuer) const;
  Status OpenIssuers(const config::Config& config, Known& known,
                     std::vector<std::function<void()>>& take_keys);
  Result Refuse(std::string_view why) const;
  std::shared_ptr<const Known> known() const;
  // `digest`: of the credentials.
  void CheckPassword(const Credentials& credentials, const Digest& digest);
  bool Remembers(const Digest& digest) const;

  const Executor executor_;
  observability::Log& log_;
  const Clock& clock_;
  rights::UsersInForce users_;
  mutable std::atomic<uint64_t> refused_{0};
  mutable Mutex mutex_;
  std::shared_ptr<const Known> known_ BELFRY_GUARDED_BY(mutex_) = std::make_shared<Known>();
  // Pairs of user and password that were good, each as a digest with a key of this process.
  absl::flat_hash_set<Digest> good_ BELFRY_GUARDED_BY(mutex_);
  // Pairs that are being checked, and who waits for each.
  absl::flat_hash_map<Digest, std::vector<std::function<void(bool good)>>> checking_
      BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::auth
