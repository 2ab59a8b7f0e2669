// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/fetch_connection.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace belfry::client {
namespace {

// Short, so that no firewall forgets an idle connection before the client does.
constexpr Duration kIdleTime = std::chrono::seconds(5);
// A new connection reads the TLS files and looks up the name again.
constexpr Duration kAgeMax = std::chrono::minutes(1);

}  // namespace

FetchConnection::FetchConnection(NetworkLoop& loop, const rpc::ClientOptions& options, User& user)
    : endpoint_(options.address),
      user_(&user),
      idle_timer_(loop.reactor(), [this] { pool_->Drop(*this); }),
      connection_(loop.reactor(), options, *this) {}

void FetchConnection::Reuse(User& user) {
  idle_timer_.Cancel();
  user_ = &user;
  user.OnOpen();
}

void FetchConnection::OnClosed(const Status& how) {
  if (user_ == nullptr) return pool_->Drop(*this);
  user_->OnClosed(how);
}

std::unique_ptr<FetchConnection> IdleConnections::Take(const std::string& endpoint) {
  const MutexLock lock(mutex_);
  const auto found = std::find_if(idle_.rbegin(), idle_.rend(),
                                  [&](const auto& idle) { return idle->endpoint_ == endpoint; });
  if (closed_ || found == idle_.rend()) return nullptr;
  std::unique_ptr<FetchConnection> connection = std::move(*found);
  idle_.erase(std::next(found).base());
  return connection;
}

void IdleConnections::Keep(std::unique_ptr<FetchConnection> connection) {
  if (SystemClock().Now() - connection->created_ > kAgeMax) return;
  connection->user_ = nullptr;
  connection->pool_ = this;
  connection->idle_timer_.StartOnce(kIdleTime);
  const MutexLock lock(mutex_);
  if (!closed_) idle_.push_back(std::move(connection));
}

void IdleConnections::Drop(const FetchConnection& connection) {
  const MutexLock lock(mutex_);
  std::erase_if(idle_, [&](const auto& idle) { return idle.get() == &connection; });
}

void IdleConnections::Close() {
  {
    const MutexLock lock(mutex_);
    closed_ = true;
    if (idle_.empty()) return;
  }
  loop_->reactor().Post([self = shared_from_this()] {
    const MutexLock lock(self->mutex_);
    self->idle_.clear();
  });
}

}  // namespace belfry::client
