// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/async_reads.h"

#include <chrono>
#include <utility>
#include <vector>

#include "client-lib/src/deadline.h"
#include "client-lib/src/make_error.h"
#include "common/no_cancellation.h"

namespace belfry::client {

struct AsyncReads::Read {
  Read(std::shared_ptr<ReadRoutes> given_routes, ReadQuery query, Done given_done)
      : routes(std::move(given_routes)),
        begin_by(DeadlineAfter(std::chrono::steady_clock::now(), query.patience)),
        done(std::move(given_done)),
        steps(*routes, std::move(query), Fetcher::Reader::kCallsBack, {on_message, on_gap}) {}

  const std::shared_ptr<ReadRoutes> routes;
  const Instant begin_by;
  uint64_t id = 0;
  // Owned by the thread that removes the read from the maps.
  Done done;
  // Guarded by the mutex.
  std::weak_ptr<FetchCall> call;
  History history;
  const FetchVisitor on_message = [this](const Message& message) {
    history.messages.push_back(message);
    return true;
  };
  const FetchGapVisitor on_gap = [this](const Gap& gap) { history.gaps.push_back(gap); };
  HistoryRead steps;
};

CancelFunction AsyncReads::Start(ReadQuery query, Done done) {
  const NoCancellation no_cancellation;
  const auto read = std::make_shared<Read>(routes_, std::move(query), std::move(done));
  {
    const MutexLock lock(mutex_);
    read->id = ++last_id_;
    waiting_.emplace(read->id, read);
  }
  if (routes_->closed()) Fail(read->id, MakeError(ErrorCode::kClientClosed));
  BeginWaiting();
  return [weak = weak_from_this(), id = read->id] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    const NoCancellation no_thread_cancellation;
    self->Fail(id, MakeError(ErrorCode::kCancelled));
    self->BeginWaiting();
  };
}

void AsyncReads::BeginWaiting() {
  while (true) {
    std::shared_ptr<Read> read;
    {
      const MutexLock lock(mutex_);
      if (waiting_.empty() || running_.size() >= kRunningMax) return;
      read = running_.insert(waiting_.extract(waiting_.begin())).position->second;
    }
    if (std::chrono::steady_clock::now() > read->begin_by) {
      Fail(read->id, MakeError(ErrorCode::kTimeout, "earlier reads have used up this read's time"));
    } else if (read->steps.Begin()) {
      AwaitAnswer(read);
    } else {
      Complete(*read);
    }
  }
}

void AsyncReads::AwaitAnswer(const std::shared_ptr<Read>& read) {
  const std::shared_ptr<FetchCall> call = read->steps.call();
  {
    const MutexLock lock(mutex_);
    if (!running_.contains(read->id)) return;
    read->call = call;
  }
  call->NextThen(read->steps.patience(),
                 [self = shared_from_this(), read](FetchCall::Answer answer) {
                   {
                     const MutexLock lock(self->mutex_);
                     if (!self->running_.contains(read->id)) return;
                   }
                   if (read->steps.Take(std::move(answer))) return self->AwaitAnswer(read);
                   self->Complete(*read);
                   self->BeginWaiting();
                 });
}

void AsyncReads::Complete(Read& read) {
  {
    const MutexLock lock(mutex_);
    if (running_.erase(read.id) == 0) return;
  }
  FetchResult result = read.steps.TakeResult();
  read.history.error = std::move(result.error);
  read.history.found = result.found;
  read.history.next = result.next;
  std::exchange(read.done, nullptr)(std::move(read.history), result.messages);
}

void AsyncReads::Fail(uint64_t id, const Error& why) {
  Reads::node_type taken;
  std::shared_ptr<FetchCall> call;
  {
    const MutexLock lock(mutex_);
    taken = waiting_.contains(id) ? waiting_.extract(id) : running_.extract(id);
    if (taken.empty()) return;
    call = taken.mapped()->call.lock();
  }
  if (call != nullptr) call->Cancel();
  std::exchange(taken.mapped()->done, nullptr)({.error = why}, 0);
}

void AsyncReads::Close() {
  std::vector<uint64_t> ids;
  {
    const MutexLock lock(mutex_);
    for (const auto& [id, read] : running_) ids.push_back(id);
    for (const auto& [id, read] : waiting_) ids.push_back(id);
  }
  for (const uint64_t id : ids) Fail(id, MakeError(ErrorCode::kClientClosed));
}

}  // namespace belfry::client
