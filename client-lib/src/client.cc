// SPDX-License-Identifier: Apache-2.0
//
// Where a client is put together: options, executor, transport, core.
#include "belfry/client.h"

#include <string>
#include <utility>
#include <vector>

#include "client-lib/src/client_core.h"
#include "client-lib/src/client_identity.h"
#include "client-lib/src/connection_options.h"
#include "client-lib/src/ensure_topics.h"
#include "client-lib/src/group_worker.h"
#include "client-lib/src/held_values.h"
#include "client-lib/src/history_call.h"
#include "client-lib/src/history_reader.h"
#include "client-lib/src/loop_runner.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/member_events.h"
#include "client-lib/src/mirror_table.h"
#include "client-lib/src/network_loop.h"
#include "client-lib/src/options_check.h"
#include "client-lib/src/requests.h"
#include "client-lib/src/session_call.h"
#include "client-lib/src/thread_pool.h"
#include "client-lib/src/value_change.h"
#include "common/clock.h"
#include "client-lib/src/notices.h"
#include "client-lib/src/protobuf_check.h"
#include "common/no_cancellation.h"

namespace belfry {
namespace {

using client::ForkedError;

PublishResult RefusedInChild() {
  PublishResult outcome;
  outcome.kind = PublishResult::Kind::kFailed;
  outcome.error = ForkedError();
  return outcome;
}

Subscription SubscriptionInChild(const std::function<void(const Error&)>& on_refused) {
  SubscribeOptions refused;
  refused.on_refused = on_refused ? on_refused : &client::PrintNotice;
  auto local = std::make_shared<client::LocalSubscription>(
      TopicFilter(), nullptr, std::move(refused),
      std::make_shared<client::CallbackRunner>(MakeInlineExecutor()),
      std::make_shared<client::DeliveryCounts>(),
      client::LocalSubscription::Calls{.on_threw = [](std::string_view) {}});
  local->Refuse(ForkedError());
  return Subscription(std::move(local));
}

Hold Claim(const std::shared_ptr<client::ClientCore>& core, client::Claim::Wanted wanted,
           std::string_view data) {
  if (core->forked()) {
    const auto refused =
        std::make_shared<client::Claim>(std::weak_ptr<client::ClientCore>(), std::move(wanted));
    refused->OnEnded(ForkedError());
    return Hold(refused);
  }
  core->runner().OnUse();
  const auto claim = std::make_shared<client::Claim>(core, std::move(wanted));
  core->held_values().Add(claim, std::string(data));
  return Hold(claim);
}

Worker BeginWorker(client::ClientCore& core, client::Membership membership, MessageHandler handler,
                   MessageHandler decline) {
  const auto worker = std::make_shared<client::GroupWorker>(core, std::move(membership),
                                                            std::move(handler), std::move(decline));
  const NoCancellation no_cancellation;
  if (core.forked()) {
    worker->End(ForkedError());
  } else {
    worker->Begin();
  }
  return Worker(worker);
}

// A caller without `error` would otherwise have only a null pointer.
std::nullptr_t Refuse(const Error& wrong, Error* error) {
  if (error == nullptr) {
    client::PrintNotice(wrong);
  } else {
    *error = wrong;
  }
  return nullptr;
}

// What keeps the library from working in this process with these options.
Error CheckProcess(const ClientOptions& options) {
  const client::ThreadPool* const pool = client::AsThreadPool(options.executor);
  if (pool != nullptr && pool->LostThreadsInFork()) {
    return client::MakeError(
        ErrorCode::kInvalidOption,
        "executor: this pool belongs to the parent process; create a new pool after the fork");
  }
  return client::CheckProtobuf();
}

}  // namespace

std::unique_ptr<Client> Client::Create(ClientOptions options, Login login, Error* error) {
  const NoCancellation no_cancellation;
  Error wrong = client::ApplyUrls(options, login);
  if (!wrong) wrong = client::CheckOptions(options);
  if (!wrong) wrong = CheckProcess(options);
  if (wrong) return Refuse(wrong, error);
  if (options.client_id.empty()) options.client_id = client::DefaultClientId();
  const bool runs_on_loop = options.executor == nullptr && options.handler_threads == 1;
  if (options.executor == nullptr) options.executor = MakeThreadPool(options.handler_threads);
  const bool in_place = client::AsThreadPool(options.executor) == nullptr;
  const bool shares = options.event_loop == EventLoop::kShared ||
                      (options.event_loop != EventLoop::kOwn && !in_place);
  const auto loop = client::NetworkLoop::Get(shares, &wrong);
  // A handler that runs in place must not hold up the deadlines that it may wait for.
  const auto steps = shares || !in_place ? loop : client::NetworkLoop::Get(false, &wrong);
  if (wrong) return Refuse(wrong, error);
  if (error != nullptr) *error = Error();
  const auto connections = std::make_shared<const client::ConnectionOptions>(options);
  auto connector = client::MakeSessionConnector(loop, connections);
  const std::vector<std::string> endpoints = options.endpoints;
  std::shared_ptr<client::CallbackRunner> runner;
  if (runs_on_loop)
    runner = std::make_shared<client::LoopRunner>(options.executor, loop->threads());
  auto core = std::make_shared<client::ClientCore>(
      std::move(options), std::make_unique<SystemClock>(), std::move(connector), std::move(runner));
  core->UsePositionStore();
  if (login) core->UseLogin(std::move(login), MakeThreadPool(1));
  auto history = std::make_shared<client::HistoryReader>(
      endpoints, client::MakeFetcher(loop, connections, core->login()),
      [core] { return core->OtherNodes(); });
  core->Start(steps, loop);
  return std::unique_ptr<Client>(new Client(std::move(core), std::move(history)));
}

Client::Client(std::shared_ptr<client::ClientCore> core,
               std::shared_ptr<client::HistoryReader> history)
    : core_(std::move(core)), history_(std::move(history)) {}

Client::~Client() {
  if (core_->forked()) {
    // Kept, for nothing of it can be taken apart here.
    new auto(std::move(core_));
    new auto(std::move(history_));
    return;
  }
  constexpr std::chrono::seconds kLinger{2};
  const NoCancellation no_cancellation;
  core_->Close(kLinger);
  history_->Close();
  core_->AwaitEnd();
  history_.reset();
  core_.reset();
}

Subscription Client::Subscribe(TopicFilter filter, MessageHandler handler,
                               SubscribeOptions options) {
  if (core_->forked()) return SubscriptionInChild(options.on_refused);
  return core_->Subscribe(std::move(filter), std::move(handler), std::move(options));
}

Error Client::EnsureTopics(std::string_view filter, const TopicOptions& options,
                           std::chrono::milliseconds timeout) {
  const bool is_wildcard = filter.find_first_of("*>") != std::string_view::npos;
  return EnsureTopicsMatching((is_wildcard ? Wildcard : Literal)(std::string(filter)), options,
                              timeout);
}

Error Client::EnsureTopicsMatching(const TopicFilter& filter, const TopicOptions& options,
                                   std::chrono::milliseconds timeout) {
  if (core_->forked()) return ForkedError();
  const auto endpoint = [this] { return core_->BeginRead(); };
  return client::EnsureTopics(*history_, endpoint, filter, options, timeout);
}

std::future<PublishResult> Client::Publish(std::string_view topic, std::string_view payload,
                                            const PublishOptions& options) {
  std::promise<PublishResult> promise;
  std::future<PublishResult> future = promise.get_future();
  if (core_->forked()) {
    promise.set_value(RefusedInChild());
  } else {
    core_->Publish(topic, payload, options, std::move(promise));
    client::LoopRunner::BeforeWait();
  }
  return future;
}

PublishResult Client::PublishAndWait(std::string_view topic, std::string_view payload,
                                      const PublishOptions& options) {
  return core_->forked() ? RefusedInChild() : core_->PublishAndWait(topic, payload, options);
}

void Client::Publish(std::string_view topic, std::string_view payload,
                     const PublishOptions& options, PublishCallback done) {
  if (core_->forked()) {
    if (done) done(RefusedInChild());
    return;
  }
  client::Completion completion;
  if (done) completion = std::move(done);
  core_->Publish(topic, payload, options, std::move(completion));
}

std::future<PublishResult> Client::Put(std::string_view topic, std::string_view key,
                                        std::string_view payload, const PutOptions& options) {
  return Publish(topic, payload, client::ChangeOf(key, options));
}
void Client::Put(std::string_view topic, std::string_view key, std::string_view payload,
                 const PutOptions& options, PublishCallback done) {
  Publish(topic, payload, client::ChangeOf(key, options), std::move(done));
}
std::future<PublishResult> Client::Remove(std::string_view topic, std::string_view key,
                                           const PutOptions& options) {
  return Put(topic, key, "", options);
}
void Client::Remove(std::string_view topic, std::string_view key, const PutOptions& options,
                    PublishCallback done) {
  Put(topic, key, "", options, std::move(done));
}

std::future<AddResult> Client::Add(std::string_view topic, std::string_view key, int64_t number,
                                    const PutOptions& options) {
  std::promise<AddResult> promise;
  std::future<AddResult> future = promise.get_future();
  if (core_->forked()) {
    promise.set_value({RefusedInChild(), {}});
  } else {
    core_->Publish(topic, "", client::ChangeOf(key, options, number), std::move(promise));
    client::LoopRunner::BeforeWait();
  }
  return future;
}
void Client::Add(std::string_view topic, std::string_view key, int64_t number,
                 const PutOptions& options, AddCallback done) {
  if (core_->forked()) {
    if (done) done({RefusedInChild(), {}});
    return;
  }
  Publish(topic, "", client::ChangeOf(key, options, number), client::CallbackOf(std::move(done)));
}

belfry::Mirror Client::Mirror(TopicFilter filter, ChangeHandler on_change,
                              const MirrorOptions& options) {
  if (core_->forked()) return belfry::Mirror(nullptr, SubscriptionInChild(options.on_refused));
  const auto table = std::make_shared<client::MirrorTable>(std::move(on_change));
  return belfry::Mirror(table, core_->Follow(std::move(filter), table, options));
}

Hold Client::Join(std::string_view topic, std::string_view member, std::string_view data,
                  HoldOptions options) {
  return Claim(
      core_,
      {client::Claim::Kind::kMember, std::string(topic), std::string(member), std::move(options)},
      data);
}

Hold Client::Acquire(std::string_view topic, std::string_view key, LeaseHeldCallback on_held,
                     LeaseLostCallback on_lost, HoldOptions options) {
  return Claim(core_,
               {client::Claim::Kind::kLease, std::string(topic), std::string(key),
                std::move(options), std::move(on_held), std::move(on_lost)},
               core_->client_id());
}

belfry::Mirror Client::Presence(TopicFilter filter, PresenceHandler on_event,
                                const MirrorOptions& options) {
  if (!on_event) return Mirror(std::move(filter), nullptr, options);
  return Mirror(std::move(filter), client::MemberEvents(std::move(on_event)), options);
}

std::future<Replies> Client::Request(std::string_view topic, std::string_view payload,
                                     const RequestOptions& options) {
  const auto promise = std::make_shared<std::promise<Replies>>();
  std::future<Replies> future = promise->get_future();
  if (core_->forked()) {
    promise->set_value({ForkedError(), {}});
  } else {
    core_->runner().OnUse();
    core_->requests().Ask(topic, payload, options,
                          [promise](Replies replies) { promise->set_value(std::move(replies)); });
    client::LoopRunner::BeforeWait();
  }
  return future;
}

void Client::Request(std::string_view topic, std::string_view payload,
                     const RequestOptions& options, RepliesCallback done) {
  if (core_->forked()) {
    if (done) done({ForkedError(), {}});
    return;
  }
  core_->runner().OnUse();
  core_->requests().Ask(topic, payload, options,
                        [&core = *core_, done = std::move(done)](Replies replies) {
                          if (done)
                            core.Call([done, replies = std::move(replies)] { done(replies); });
                        });
}

Worker Client::Work(std::string_view group, std::string_view filter, MessageHandler handler,
                    WorkOptions options) {
  return BeginWorker(*core_, {std::string(group), std::string(filter), std::move(options)},
                     std::move(handler), nullptr);
}

Worker Client::ServeInGroup(std::string_view group, std::string_view filter, RequestHandler handler,
                            WorkOptions options) {
  // A group counts as a subscriber of its own.
  client::Server server =
      core_->serving().MakeServer("group " + std::string(group), std::move(handler));
  return BeginWorker(*core_, {std::string(group), std::string(filter), std::move(options)},
                     std::move(server.answer), std::move(server.decline));
}

Subscription Client::Serve(TopicFilter filter, RequestHandler handler, SubscribeOptions options) {
  if (core_->forked()) return SubscriptionInChild(options.on_refused);
  const std::string name = std::to_string(static_cast<int>(filter.kind)) + filter.text;
  return core_->Serve(std::move(filter), core_->serving().MakeServer(name, std::move(handler)),
                      std::move(options));
}

void Client::Reply(const Message& request, std::string_view payload) {
  if (!core_->forked()) core_->serving().Reply(request, payload);
}

State Client::state() const { return core_->forked() ? State::kClosed : core_->state(); }
bool Client::WaitUntilConnected(std::chrono::milliseconds timeout) {
  return !core_->forked() && core_->WaitUntilConnected(timeout);
}
bool Client::Flush(std::chrono::milliseconds timeout) {
  return !core_->forked() && core_->Flush(timeout);
}
bool Client::Drain(std::chrono::milliseconds timeout, HandOver hand_over) {
  if (core_->forked()) return false;
  const NoCancellation no_cancellation;
  const bool drained = core_->Drain(timeout, hand_over);
  history_->Close();
  return drained;
}
void Client::Close() {
  if (core_->forked()) return;
  const NoCancellation no_cancellation;
  core_->Close();
  history_->Close();
}
ClientStats Client::stats() const { return core_->forked() ? ClientStats() : core_->stats(); }

}  // namespace belfry
