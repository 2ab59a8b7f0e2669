// SPDX-License-Identifier: Apache-2.0
//
// The methods of ClientCore that serve requests, ephemeral keys (library_part.h) and the workers of
// consumer groups.
#include <utility>

#include "client-lib/src/call_guarded.h"
#include "client-lib/src/client_core.h"
#include "client-lib/src/deadline.h"
#include "client-lib/src/group_worker.h"
#include "client-lib/src/held_values.h"
#include "client-lib/src/requests.h"

namespace belfry::client {

Requests& ClientCore::requests() {
  MutexLock lock(mutex_);
  if (requests_ == nullptr) requests_ = std::make_unique<Requests>(*this);
  return *requests_;
}

HeldValues& ClientCore::held_values() {
  MutexLock lock(mutex_);
  if (held_values_ == nullptr) held_values_ = std::make_unique<HeldValues>(*this);
  return *held_values_;
}

bool ClientCore::AddWorker(const std::shared_ptr<GroupWorker>& worker) {
  MutexLock lock(mutex_);
  std::erase_if(workers_, [](const auto& known) { return known.expired(); });
  workers_.push_back(worker);
  return machine_.taking() && !refuses_workers_;
}

std::vector<std::shared_ptr<GroupWorker>> ClientCore::Workers() {
  std::vector<std::shared_ptr<GroupWorker>> workers;
  MutexLock lock(mutex_);
  for (const auto& known : workers_) {
    if (auto worker = known.lock()) workers.push_back(std::move(worker));
  }
  return workers;
}

Subscription ClientCore::ServeClientTopic(std::string topic, Server server,
                                          SubscribeOptions options) {
  LocalSubscription::Calls calls;
  calls.decline = std::move(server.decline);
  calls.on_confirmed_in_place = std::exchange(options.on_confirmed, nullptr);
  return Subscription(AddSubscription(Error(), runner_, Literal(std::move(topic)),
                                      std::move(server.answer), std::move(options),
                                      std::move(calls)));
}

std::shared_ptr<LocalSubscription> ClientCore::SubscribeInPlace(std::string topic,
                                                                MessageHandler handler,
                                                                SubscribeOptions options) {
  return AddSubscription(Error(), in_place_, Literal(std::move(topic)), std::move(handler),
                         std::move(options));
}

Error ClientCore::PublishToClient(std::string_view topic, std::string_view payload,
                                  const PublishOptions& options) {
  return Publish(Error(), topic, payload, options, Completion());
}

void ClientCore::PublishInPlace(std::string_view topic, std::string_view payload,
                                const PublishOptions& options, AddCallback done) {
  Publish(Error(), topic, payload, options, InPlaceCallback{std::move(done)});
}

Alarms::Id ClientCore::SetAlarm(Duration after, Alarms::Task task) {
  std::shared_ptr<StepTimer> timer;
  Alarms::Id alarm;
  {
    MutexLock lock(mutex_);
    alarm = alarms_.Set(DeadlineAfter(clock_->Now(), after), std::move(task));
    if (alarm.first < armed_until_) {
      armed_until_ = Instant::min();
      timer = timer_;
    }
  }
  if (timer != nullptr) timer->Wake();
  return alarm;
}

void ClientCore::CancelAlarm(const Alarms::Id& alarm) {
  MutexLock lock(mutex_);
  alarms_.Cancel(alarm);
}

void ClientCore::AfterWelcome(Alarms::Task task) {
  {
    MutexLock lock(mutex_);
    if (!machine_.in_session()) return after_welcome_.push_back(std::move(task));
  }
  task();
}

std::string ClientCore::user() const {
  MutexLock lock(mutex_);
  return user_;
}

void ClientCore::WatchTopic(const std::string& topic) {
  Work work;
  {
    MutexLock lock(mutex_);
    machine_.contact().Add(topic);
    Collect(&work);
  }
  Perform(work);
}

void ClientCore::ForgetTopic(const std::string& topic) {
  MutexLock lock(mutex_);
  machine_.contact().Remove(topic);
}

void ClientCore::ConfirmTopic(const std::string& topic) {
  MutexLock lock(mutex_);
  machine_.contact().Confirm(topic, clock_->Now());
}

std::vector<Contact::Danger> ClientCore::CheckContact() {
  Work work;
  std::vector<Contact::Danger> in_danger;
  {
    MutexLock lock(mutex_);
    in_danger = machine_.contact().InDanger(clock_->Now());
    machine_.CheckContact(clock_->Now(), &work.effects);
    Collect(&work);
  }
  Perform(work);
  return in_danger;
}

Duration ClientCore::DangerOf(const std::string& topic) {
  MutexLock lock(mutex_);
  return machine_.contact().DangerOf(topic, clock_->Now());
}

void ClientCore::CallAtOnce(std::function<void()> callback) {
  at_once_->Post([self = shared_from_this(), callback = std::move(callback)] {
    CallGuarded(callback, [&](std::string_view what) { self->OnThrew(what); });
  });
}

void ClientCore::Call(std::function<void()> callback) {
  runner_->Post([self = shared_from_this(), callback = std::move(callback)] {
    CallGuarded(callback, [&](std::string_view what) { self->OnThrew(what); });
  });
}

void ClientCore::CallInOrder(std::function<void()> callback) {
  const bool first = calls_in_order_.Push([this, callback = std::move(callback)] {
    CallGuarded(callback, [&](std::string_view what) { OnThrew(what); });
  });
  if (first) Call([this] { calls_in_order_.WorkOff(); });
}

}  // namespace belfry::client
