// SPDX-License-Identifier: Apache-2.0
//
// Subscriptions as the application makes and ends them, and replay subscriptions that give up their
// lane while their handler does not keep up.
#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "client-lib/src/client_core.h"
#include "client-lib/src/filter_convert.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/options_check.h"
#include "common/topic/filter.h"
#include "common/topic/topic.h"
#include "common/no_cancellation.h"

namespace belfry::client {
namespace {

// More handlers at once than any machine has cores are a mistake.
constexpr int kConcurrencyMax = 1024;
constexpr size_t kNameBytesMax = 128;

Error Invalid(std::string_view text) { return MakeError(ErrorCode::kInvalidOption, text); }

Error CheckFilter(const TopicFilter& filter) {
  const Status valid = ValidateFilter(ViewOf(filter), kTopicBytesMax);
  return valid.ok() ? Error() : MakeError(ErrorCode::kBadFilter, MessageOf(valid));
}

}  // namespace

LocalSubscription::Calls ClientCore::CallsOf(LocalSubscription::Calls calls) {
  calls.on_end = [core = weak_from_this()](const std::shared_ptr<LocalSubscription>& local) {
    if (const auto alive = core.lock()) alive->EndSubscription(local);
  };
  calls.on_room = [core = weak_from_this()](const std::shared_ptr<LocalSubscription>& local) {
    if (const auto alive = core.lock()) alive->TakeUpLane(local);
  };
  calls.on_keys = [core = weak_from_this()](const std::shared_ptr<LocalSubscription>& local) {
    if (const auto alive = core.lock()) alive->SelectKeys(local);
  };
  calls.on_threw = [core = weak_from_this()](std::string_view what) {
    if (const auto alive = core.lock()) alive->OnThrew(what);
  };
  return calls;
}

Error ClientCore::CheckSubscribe(const TopicFilter& filter, SubscribeOptions* options) {
  if (options->concurrency < 1 || options->concurrency > kConcurrencyMax) {
    return Invalid("concurrency: must be 1 to 1024");
  }
  if (options->start && filter.kind != TopicFilter::Kind::kLiteral &&
      (options->keys || options->start->kind() == Start::Kind::kOffset ||
       options->start->kind() == Start::Kind::kLastMatching)) {
    return MakeError(ErrorCode::kBadStart);
  }
  if (options->name.empty()) return Error();
  if (options->name.size() > kNameBytesMax || !IsPlainText(options->name)) {
    return Invalid("name: must be at most 128 bytes of UTF-8 without control characters");
  }
  if (!options->start)
    return Invalid("name: needs a start position to use when no position is saved yet");
  if (saver_ == nullptr) return Invalid("name: needs ClientOptions::position_store");
  std::optional<Positions> kept;
  const Error error = saver_->Load(options->name, &kept);
  if (error.ok() && kept) {
    belfry::Start resume = belfry::Start::Resume(*std::move(kept));
    if (options->start->with_values()) resume = resume.WithValues();
    options->start = options->start->skips_damaged() ? resume.SkipDamaged() : resume;
  }
  return error;
}

Subscription ClientCore::Subscribe(TopicFilter filter, MessageHandler handler,
                                   SubscribeOptions options,
                                   LocalSubscription::Calls calls) {
  const Error wrong = CheckFilter(filter);
  return Subscription(AddSubscription(wrong, runner_, std::move(filter), std::move(handler), std::move(options),
                   std::move(calls)));
}

std::shared_ptr<LocalSubscription> ClientCore::AddSubscription(Error wrong, const std::shared_ptr<CallbackRunner>& runner,
                                   TopicFilter filter, MessageHandler handler,
                                   SubscribeOptions options,
                                   LocalSubscription::Calls calls) {
  const NoCancellation no_cancellation;
  runner_->OnUse();
  if (!options.start && (options.keys || options.on_caught_up)) {
    options.start = belfry::Start::Now();
  }
  if (!options.on_refused) {
    options.on_refused = [core = weak_from_this(), text = filter.text](const Error& why) {
      if (const auto alive = core.lock()) alive->TellRefusal("the subscription to " + text, why);
    };
  }
  if (options.queue_messages_max == 0) {
    options.queue_messages_max = options_.subscription_queue_messages_max;
  }
  if (options.queue_bytes_max == 0) {
    options.queue_bytes_max = options_.subscription_queue_bytes_max;
  }
  if (wrong.ok()) wrong = CheckSubscribe(filter, &options);
  if (wrong) options.concurrency = 1;
  const std::string name = options.name;
  const bool serves = calls.decline != nullptr;
  auto local = std::make_shared<LocalSubscription>(std::move(filter), std::move(handler),
                                                   std::move(options), runner,
                                                   counts_, CallsOf(std::move(calls)));
  if (serves) serving_.Add(local);
  if (wrong.ok() && !name.empty()) wrong = saver_->Add(name, local);
  if (!wrong.ok()) {
    local->Refuse(std::move(wrong));
    return local;
  }
  bool closed = false;
  const std::optional<uint32_t> made = fanout_.Add(local, &closed);
  if (closed || (refuses_subscriptions_ && runner == runner_))
    local->Refuse(MakeError(ErrorCode::kClientClosed));
  if (made && local->replay()) {
    TakeUpLane(local);
  } else if (made) {
    Work work;
    {
      MutexLock lock(mutex_);
      if (!machine_.closing()) {
        machine_.subscriptions().Add(*made, local->filter(), local->overflow());
      }
      Collect(&work);
    }
    Perform(work);
  }
  return local;
}

Subscription ClientCore::Follow(TopicFilter filter, const std::shared_ptr<MirrorTable>& table, const MirrorOptions& given) {
  SubscribeOptions options;
  options.on_refused = given.on_refused;
  options.start = belfry::Start::State();
  options.on_attached = [table](const TopicAttached& attached) { table->OnAttached(attached); };
  LocalSubscription::Calls calls;
  calls.on_values = [table](std::string_view topic) { table->OnValuesSent(topic); };
  calls.on_complete = given.on_complete;
  const Error wrong = CheckFilter(filter);
  // Without callbacks it needs no executor, so a handler can wait for it.
  const bool calls_back = table->has_handler() || given.on_complete || given.on_refused;
  return Subscription(AddSubscription(
      wrong, calls_back ? runner_ : in_place_, std::move(filter),
      [table](const Message& message) { table->OnMessage(message); }, std::move(options),
      std::move(calls)));
}

Subscription ClientCore::Serve(TopicFilter filter, Server server, SubscribeOptions options) {
  LocalSubscription::Calls calls;
  calls.decline = std::move(server.decline);
  return Subscribe(std::move(filter), std::move(server.answer), std::move(options),
                   std::move(calls));
}

void ClientCore::EndSubscription(const std::shared_ptr<LocalSubscription>& local) {
  if (saver_ != nullptr && local->replay()) saver_->Remove(local);
  if (const std::optional<uint32_t> ended = fanout_.Remove(local)) Withdraw(*ended);
}

void ClientCore::Withdraw(uint32_t id) {
  Work work;
  {
    MutexLock lock(mutex_);
    machine_.subscriptions().Remove(id);
    Collect(&work);
  }
  Perform(work);
}

void ClientCore::GiveUpLane(const std::shared_ptr<LocalSubscription>& local) {
  const std::optional<FanoutTable::Ids> ids = fanout_.GiveUpLane(local);
  if (!ids) return;
  Withdraw(ids->ended);
  if (local->Pause()) TakeUpLane(local);
}

void ClientCore::SelectKeys(const std::shared_ptr<LocalSubscription>& local) {
  Work work;
  {
    MutexLock lock(mutex_);
    if (machine_.closing()) return;
    const std::optional<FanoutTable::Ids> ids = fanout_.GiveUpLane(local);
    // A lane that was given up already is taken up later, with the new keys.
    if (!ids || !machine_.subscriptions().Remove(ids->ended)) return;
    AddReplay(ids->next, local);
    Collect(&work);
  }
  Perform(work);
}

void ClientCore::ChangeKey(const std::shared_ptr<LocalSubscription>& local, std::string key,
                           bool selects) {
  if (!local->ChangeKey(key, selects)) return;
  Work work;
  {
    const MutexLock lock(mutex_);
    machine_.subscriptions().ChangeKey(fanout_.IdOf(local), std::move(key), selects);
    Collect(&work);
  }
  Perform(work);
}

void ClientCore::TakeUpLane(const std::shared_ptr<LocalSubscription>& local) {
  Work work;
  {
    MutexLock lock(mutex_);
    // Whoever ends it takes it out of the table first, and out of the ledger behind this lock.
    const uint32_t id = fanout_.IdOf(local);
    if (id == 0 || machine_.closing()) return;
    AddReplay(id, local);
    Collect(&work);
  }
  Perform(work);
}

void ClientCore::AddReplay(uint32_t id, const std::shared_ptr<LocalSubscription>& local) {
  machine_.subscriptions().Add(id, local->filter(), local->overflow(),
                               [local] { return local->NextSubscribe(); });
}

}  // namespace belfry::client
