// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/position_saver.h"

#include <algorithm>
#include <utility>
#include <vector>
#include <system_error>

#include "client-lib/src/call_guarded.h"
#include "client-lib/src/deadline.h"
#include "client-lib/src/make_error.h"

namespace belfry::client {
namespace {

// After Stop, how often the thread checks whether the last handlers have returned.
constexpr Duration kLastHandlersPoll = std::chrono::milliseconds(5);

Error NameInUse() {
  return MakeError(
      ErrorCode::kInvalidOption,
      "name: already used by another subscription of this client; end that subscription first");
}

template <class Call>
Error CallStore(const Call& call) {
  Error error;
  CallGuarded([&] { error = call(); },
              [&](std::string_view what) {
                error = MakeError(ErrorCode::kPositionStore,
                                  std::string("the position store threw: ").append(what));
              });
  return error;
}

}  // namespace

PositionSaver::PositionSaver(std::shared_ptr<PositionStore> store, Duration interval,
                             Problem problem)
    : store_(std::move(store)), interval_(interval), problem_(std::move(problem)) {}

Error PositionSaver::Load(const std::string& name, std::optional<Positions>* positions) {
  MutexLock saving(saving_);
  std::shared_ptr<Named> before;
  {
    MutexLock lock(mutex_);
    const auto found = named_.find(name);
    if (found != named_.end()) before = found->second;
    if (before != nullptr && !before->removed) return NameInUse();
  }
  if (before != nullptr && !SaveOne(name, *before)) {
    return MakeError(ErrorCode::kPositionStore,
                     "cannot save the positions of the previous subscription with this name");
  }
  {
    MutexLock lock(mutex_);
    if (before != nullptr) named_.erase(name);
  }
  return CallStore([&] { return store_->Load(name, positions); });
}

Error PositionSaver::Add(const std::string& name, const std::shared_ptr<LocalSubscription>& local) {
  MutexLock lock(mutex_);
  if (named_.contains(name)) return NameInUse();
  try {
    if (!started_) {
      timer_.Start([self = weak_from_this()]() -> std::optional<Instant> {
        const auto alive = self.lock();
        return alive == nullptr ? std::nullopt : alive->Step();
      });
    }
  } catch (const std::system_error& failure) {
    return MakeError(ErrorCode::kPositionStore,
                     "cannot start the thread that saves positions: " + failure.code().message());
  }
  started_ = true;
  auto named = std::make_shared<Named>();
  named->local = local;
  named_.emplace(name, std::move(named));
  return {};
}

void PositionSaver::Remove(const std::shared_ptr<LocalSubscription>& local) {
  {
    MutexLock lock(mutex_);
    for (auto& [name, named] : named_) {
      if (named->local == local) named->removed = true;
    }
    ++asked_;
  }
  timer_.Wake();
}

uint64_t PositionSaver::SaveSoon() {
  MutexLock lock(mutex_);
  timer_.Wake();
  return ++asked_;
}

bool PositionSaver::SaveBy(Instant until) {
  const uint64_t request = SaveSoon();
  MutexLock lock(mutex_);
  if (!started_) return true;
  while (served_ < request && !has_ended_) {
    if (served_more_.wait_until(lock, until) == std::cv_status::timeout) return false;
  }
  return saved_all_;
}

void PositionSaver::Stop() {
  {
    MutexLock lock(mutex_);
    if (std::exchange(stopping_, true)) return;
    if (started_) until_last_save_ = shared_from_this();
    ++asked_;
  }
  timer_.Wake();
}

void PositionSaver::Finish() {
  SaveAll();
  timer_.Join();
}

std::optional<Instant> PositionSaver::Step() {
  bool stopping = false;
  uint64_t asked = 0;
  bool is_due = std::chrono::steady_clock::now() >= due_;
  std::vector<std::shared_ptr<LocalSubscription>> ending;
  {
    MutexLock lock(mutex_);
    stopping = stopping_;
    asked = asked_;
    is_due = is_due || served_ < asked;
    for (const auto& [name, named] : named_) {
      if (stopping) ending.push_back(named->local);
    }
  }
  const bool is_last = stopping && std::ranges::all_of(ending, &LocalSubscription::idle);
  if (is_due || is_last) {
    const bool saved_all = SaveAll();
    due_ = DeadlineAfter(std::chrono::steady_clock::now(), interval_);
    MutexLock lock(mutex_);
    served_ = asked;
    saved_all_ = saved_all;
    has_ended_ = is_last;
    served_more_.notify_all();
    // The caller has a reference too.
    if (is_last) until_last_save_.reset();
  }
  if (is_last) return std::nullopt;
  return stopping ? std::chrono::steady_clock::now() + kLastHandlersPoll : due_;
}

bool PositionSaver::SaveAll() {
  MutexLock saving(saving_);
  std::vector<std::pair<std::string, std::shared_ptr<Named>>> all;
  {
    MutexLock lock(mutex_);
    all.assign(named_.begin(), named_.end());
  }
  bool saved_all = true;
  for (const auto& [name, named] : all) {
    // Asked before the save: during it, the subscription may handle more messages and end.
    const bool last = IsFinished(*named);
    const bool saved = SaveOne(name, *named);
    saved_all = saved_all && saved;
    if (!saved || !last) continue;
    MutexLock lock(mutex_);
    named_.erase(name);
  }
  return saved_all;
}

bool PositionSaver::IsFinished(const Named& named) {
  {
    MutexLock lock(mutex_);
    if (!named.removed) return false;
  }
  // A handler may have been running when it ended.
  return named.local->idle();
}

bool PositionSaver::SaveOne(const std::string& name, Named& named) {
  if (auto news = named.local->TakeHandledNews()) named.unsaved = std::move(news);
  if (!named.unsaved) return true;
  Error error = CallStore([&] { return store_->Save(name, *named.unsaved); });
  if (error.ok()) {
    named.unsaved.reset();
    told_ = false;
    return true;
  }
  if (!std::exchange(told_, true)) problem_(std::move(error));
  return false;
}

}  // namespace belfry::client
