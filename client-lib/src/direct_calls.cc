// SPDX-License-Identifier: Apache-2.0
#include "belfry/direct_calls.h"

#include <future>
#include <system_error>
#include <utility>

#include "client-lib/src/call_guarded.h"
#include "client-lib/src/client_core.h"
#include "client-lib/src/history_reader.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/requests.h"
#include "client-lib/src/value_change.h"
#include "common/quiet_thread.h"

namespace belfry {
namespace {

using WeakCore = std::weak_ptr<client::ClientCore>;

// Null if the client is gone, or belongs to the parent process.
std::shared_ptr<client::ClientCore> Usable(const WeakCore& weak) {
  std::shared_ptr<client::ClientCore> core = weak.lock();
  return core != nullptr && !core->forked() ? core : nullptr;
}

Error WhyUnusable(const WeakCore& weak) {
  return weak.expired() ? client::MakeError(ErrorCode::kClientClosed) : client::ForkedError();
}

// Wraps `done` so that its exceptions do not reach the library's threads.
template <class Result>
std::function<void(Result)> Guarded(const WeakCore& weak, std::function<void(Result)> done) {
  return [weak, done = std::move(done)](Result result) {
    if (!done) return;
    client::CallGuarded([&] { done(std::forward<Result>(result)); },
                        [&](std::string_view what) {
                          if (const auto core = Usable(weak)) core->OnThrew(what);
                        });
  };
}

void PublishDirectly(const WeakCore& weak, std::string_view topic, std::string_view payload,
                     const PublishOptions& options, AddCallback done) {
  done = Guarded(weak, std::move(done));
  if (const auto core = Usable(weak)) {
    return core->Publish(topic, payload, options, client::InPlaceCallback{std::move(done)});
  }
  done({{.kind = PublishResult::Kind::kFailed, .error = WhyUnusable(weak)}});
}

CancelFunction Read(const WeakCore& weak, const std::shared_ptr<client::HistoryReader>& history,
                    client::ReadQuery query, client::AsyncReads::Done done) {
  const auto core = Usable(weak);
  if (core == nullptr || history == nullptr) {
    done({.error =
              core == nullptr ? WhyUnusable(weak) : client::MakeError(ErrorCode::kClientClosed)},
         0);
    return [] {};
  }
  query.first = core->BeginRead();
  return history->async().Start(std::move(query), std::move(done));
}

}  // namespace

DirectCalls::DirectCalls(Client& client) : core_(client.core_), history_(client.history_) {}

void DirectCalls::Publish(std::string_view topic, std::string_view payload,
                          const PublishOptions& options, PublishCallback done) const {
  PublishDirectly(core_, topic, payload, options, std::move(done));
}

void DirectCalls::Put(std::string_view topic, std::string_view key, std::string_view payload,
                      const PutOptions& options, PublishCallback done) const {
  PublishDirectly(core_, topic, payload, client::ChangeOf(key, options), std::move(done));
}

void DirectCalls::Add(std::string_view topic, std::string_view key, int64_t number,
                      const PutOptions& options, AddCallback done) const {
  PublishDirectly(core_, topic, "", client::ChangeOf(key, options, number), std::move(done));
}

CancelFunction DirectCalls::Request(std::string_view topic, std::string_view payload,
                                    const RequestOptions& options,
                                    std::function<void(Replies)> done) const {
  done = Guarded(core_, std::move(done));
  const auto core = Usable(core_);
  if (core == nullptr) {
    done({.error = WhyUnusable(core_)});
    return [] {};
  }
  core->runner().OnUse();
  return core->requests().AskCancellably(topic, payload, options, std::move(done));
}

CancelFunction DirectCalls::Get(std::string_view topic, std::string_view key,
                                std::chrono::milliseconds timeout,
                                std::function<void(GetResult)> done) const {
  return Fetch(topic, client::ValueOf(key, timeout), [done = std::move(done)](History history) {
    GetResult result{.error = std::move(history.error)};
    if (result.ok() && !history.messages.empty()) result.value = history.messages.back();
    if (done) done(std::move(result));
  });
}

CancelFunction DirectCalls::Count(std::string_view topic, std::chrono::milliseconds timeout,
                                  std::function<void(CountResult)> done) const {
  return Read(core_, history_.lock(), client::ReadQuery::OfCount(topic, timeout, ""),
              [done = Guarded(core_, std::move(done))](History history, uint64_t count) {
                done({.error = std::move(history.error), .count = count});
              });
}

CancelFunction DirectCalls::Fetch(std::string_view topic, const FetchOptions& options,
                                  std::function<void(History)> done) const {
  return Read(core_, history_.lock(), client::ReadQuery::OfFetch(topic, options, ""),
              [on_gap = Guarded<const Gap&>(core_, options.on_gap),
               done = Guarded(core_, std::move(done))](History history, uint64_t /*count*/) {
                for (const Gap& gap : history.gaps) on_gap(gap);
                done(std::move(history));
              });
}

std::shared_ptr<void> DirectCalls::DelayDrain() const {
  const auto core = Usable(core_);
  return core == nullptr ? nullptr : core->runner().BeginOperation();
}

void DirectCalls::Drain(std::chrono::milliseconds timeout, HandOver hand_over,
                        std::function<void(bool)> done) const {
  done = Guarded(core_, std::move(done));
  // `drain` drops its references to the client before `done` runs, after which the process may
  // exit.
  const auto drain = [weak_core = core_, weak_history = history_,
                      hand_over](std::chrono::milliseconds time) {
    const auto core = Usable(weak_core);
    if (core == nullptr) return false;
    const bool drained = core->Drain(time, hand_over);
    if (const auto history = weak_history.lock()) history->Close();
    return drained;
  };
  const auto ended = std::make_shared<std::promise<void>>();
  if (const auto core = Usable(core_)) core->AddDrainThread(ended->get_future());
  try {
    StartQuietThread("belfry-drain", [drain, timeout, done, ended]() mutable {
      client::ClientCore::EnterDrainThread();
      std::exchange(done, nullptr)(drain(timeout));
      ended->set_value();
    }).detach();
  } catch (const std::system_error&) {
    drain(std::chrono::milliseconds(0));
    done(false);
  }
}

}  // namespace belfry
