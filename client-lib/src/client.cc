// SPDX-License-Identifier: Apache-2.0
//
// Where a client is put together: options, executor, transport, core.
#include "belfry/client.h"

#include <string>
#include <utility>
#include <vector>

#include "belfry/version.h"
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
#include "client-lib/src/current_options.h"
#include "client-lib/src/notices.h"
#include "client-lib/src/protobuf_check.h"
#include "common/no_cancellation.h"

namespace belfry {
namespace {

using client::CurrentOptions;
using client::ForkedError;
using client::TakeCurrent;

PublishOutcome RefusedInChild() {
  PublishOutcome outcome;
  outcome.kind = PublishOutcome::Kind::kFailed;
  outcome.error = ForkedError();
  return outcome;
}

SubscribeOptions TakeSubscribeOptions(SubscribeOptions& given) {
  SubscribeOptions options = TakeCurrent(given);
  client::OptionsByPosition rest = std::exchange(options.by_position, {});
  if (options.queue_messages_max == 0) options.queue_messages_max = rest.queue_messages_max;
  if (options.queue_bytes_max == 0) options.queue_bytes_max = rest.queue_bytes_max;
  if (!options.start) options.start = std::move(rest.start);
  if (!options.on_verdict) options.on_verdict = std::move(rest.on_verdict);
  if (!options.on_attached) options.on_attached = std::move(rest.on_attached);
  if (options.name.empty()) options.name = std::move(rest.name);
  return options;
}

SubscribeOptions TakeReplayOptions(SubscribeOptions& given) {
  SubscribeOptions options = TakeSubscribeOptions(given);
  if (!options.start) options.start = Start::Now();
  return options;
}

Subscription SubscriptionInChild(const std::function<void(const Error&)>& on_refused) {
  SubscribeOptions refused;
  refused.on_refused = on_refused ? on_refused : &client::PrintNotice;
  auto local = std::make_shared<client::LocalSubscription>(
      TopicFilter(), nullptr, std::move(refused), std::nullopt,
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

std::nullptr_t RefuseNewerProgram(Error* error) {
  const Error wrong = client::MakeError(
      ErrorCode::kUnsupported, "this program was built for a newer libbelfry_client than " +
                                   std::string(kVersion) + "; upgrade the library");
  return Refuse(wrong, error);
}

}  // namespace

std::unique_ptr<Client> Client::Create(ClientOptions options, Error* error) {
  if (CurrentOptions<ClientOptions>::IsNewer(options)) return RefuseNewerProgram(error);
  return Create(TakeCurrent(options), Login(), error);
}

std::unique_ptr<Client> Client::Create(ClientOptions given, Login login, Error* error) {
  if (CurrentOptions<ClientOptions>::IsNewer(given)) return RefuseNewerProgram(error);
  const NoCancellation no_cancellation;
  ClientOptions options = TakeCurrent(given);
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
  return core_->Subscribe(std::move(filter), std::move(handler), TakeSubscribeOptions(options));
}

Subscription Client::SubscribeToKeys(std::string_view topic, std::vector<std::string> keys,
                                     MessageHandler handler, SubscribeOptions options) {
  return SubscribeToKeys(topic, std::move(keys), std::move(handler), TakeCurrent(options), nullptr);
}

Subscription Client::Subscribe(TopicFilter filter, MessageHandler handler, SubscribeOptions options,
                               std::function<void()> on_caught_up) {
  if (core_->forked()) return SubscriptionInChild(options.on_refused);
  return core_->Subscribe(std::move(filter), std::move(handler), TakeReplayOptions(options), {},
                          {.on_caught_up = std::move(on_caught_up)});
}

Subscription Client::SubscribeToKeys(std::string_view topic, std::vector<std::string> keys,
                                     MessageHandler handler, SubscribeOptions options,
                                     std::function<void()> on_caught_up) {
  if (core_->forked()) return SubscriptionInChild(options.on_refused);
  return core_->Subscribe(Literal(std::string(topic)), std::move(handler), TakeReplayOptions(options),
                          std::move(keys), {.on_caught_up = std::move(on_caught_up)});
}

Error Client::EnsureTopics(std::string_view filter, const TopicOptions& options,
                           std::chrono::milliseconds patience) {
  const bool is_wildcard = filter.find_first_of("*>") != std::string_view::npos;
  return EnsureTopicsMatching((is_wildcard ? Wildcard : Literal)(std::string(filter)), options,
                              patience);
}

Error Client::EnsureTopicsMatching(const TopicFilter& filter, const TopicOptions& options,
                                   std::chrono::milliseconds patience) {
  if (core_->forked()) return ForkedError();
  const auto endpoint = [this] { return core_->BeginRead(); };
  return client::EnsureTopics(*history_, endpoint, filter, *CurrentOptions(options), patience);
}

std::future<PublishOutcome> Client::Publish(std::string_view topic, std::string_view payload,
                                            const PublishOptions& options) {
  std::promise<PublishOutcome> promise;
  std::future<PublishOutcome> future = promise.get_future();
  if (core_->forked()) {
    promise.set_value(RefusedInChild());
  } else {
    core_->Publish(topic, payload, *CurrentOptions(options), std::move(promise));
    client::LoopRunner::BeforeWait();
  }
  return future;
}

PublishOutcome Client::PublishAndWait(std::string_view topic, std::string_view payload,
                                      const PublishOptions& options) {
  return core_->forked() ? RefusedInChild() : core_->PublishAndWait(topic, payload, *CurrentOptions(options));
}

void Client::Publish(std::string_view topic, std::string_view payload,
                     const PublishOptions& options, PublishCallback done) {
  if (core_->forked()) {
    if (done) done(RefusedInChild());
    return;
  }
  client::Completion completion;
  if (done) completion = std::move(done);
  core_->Publish(topic, payload, *CurrentOptions(options), std::move(completion));
}

std::future<PublishOutcome> Client::Put(std::string_view topic, std::string_view key,
                                        std::string_view payload, const PutOptions& options) {
  return Publish(topic, payload, client::ChangeOf(key, *CurrentOptions(options)));
}
void Client::Put(std::string_view topic, std::string_view key, std::string_view payload,
                 const PutOptions& options, PublishCallback done) {
  Publish(topic, payload, client::ChangeOf(key, *CurrentOptions(options)), std::move(done));
}
std::future<PublishOutcome> Client::Remove(std::string_view topic, std::string_view key,
                                           const PutOptions& options) {
  return Put(topic, key, "", options);
}
void Client::Remove(std::string_view topic, std::string_view key, const PutOptions& options,
                    PublishCallback done) {
  Put(topic, key, "", options, std::move(done));
}

std::future<AddOutcome> Client::Add(std::string_view topic, std::string_view key, int64_t number,
                                    const PutOptions& options) {
  std::promise<AddOutcome> promise;
  std::future<AddOutcome> future = promise.get_future();
  if (core_->forked()) {
    promise.set_value({RefusedInChild(), {}});
  } else {
    core_->Publish(topic, "", client::ChangeOf(key, *CurrentOptions(options), number), std::move(promise));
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
  Publish(topic, "", client::ChangeOf(key, *CurrentOptions(options), number), client::CallbackOf(std::move(done)));
}

belfry::Mirror Client::Mirror(TopicFilter filter, ChangeHandler on_change) {
  return Mirror(std::move(filter), std::move(on_change), {});
}

belfry::Mirror Client::Mirror(TopicFilter filter, ChangeHandler on_change,
                              const MirrorOptions& options) {
  const CurrentOptions current(options);
  if (core_->forked()) return belfry::Mirror(nullptr, SubscriptionInChild((*current).on_refused));
  const auto table = std::make_shared<client::MirrorTable>(std::move(on_change));
  return belfry::Mirror(table, core_->Follow(std::move(filter), table, *current));
}

Hold Client::Join(std::string_view topic, std::string_view member, std::string_view data,
                  HoldOptions options) {
  return Claim(
      core_,
      {client::Claim::Kind::kMember, std::string(topic), std::string(member), TakeCurrent(options)},
      data);
}

Hold Client::Acquire(std::string_view topic, std::string_view key, LeaseHeldCallback on_held,
                     LeaseLostCallback on_lost, HoldOptions options) {
  return Claim(core_,
               {client::Claim::Kind::kLease, std::string(topic), std::string(key),
                TakeCurrent(options), std::move(on_held), std::move(on_lost)},
               core_->client_id());
}

belfry::Mirror Client::Presence(TopicFilter filter, PresenceHandler on_event) {
  return Presence(std::move(filter), std::move(on_event), {});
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
    core_->requests().Ask(topic, payload, *CurrentOptions(options),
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
  core_->requests().Ask(topic, payload, *CurrentOptions(options),
                        [&core = *core_, done = std::move(done)](Replies replies) {
                          if (done)
                            core.Call([done, replies = std::move(replies)] { done(replies); });
                        });
}

Worker Client::Work(std::string_view group, std::string_view filter, MessageHandler handler,
                    WorkOptions options) {
  return BeginWorker(*core_, {std::string(group), std::string(filter), TakeCurrent(options)},
                     std::move(handler), nullptr);
}

Worker Client::ServeInGroup(std::string_view group, std::string_view filter, RequestHandler handler,
                            WorkOptions options) {
  // A group counts as a subscriber of its own.
  client::Server server =
      core_->serving().MakeServer("group " + std::string(group), std::move(handler));
  return BeginWorker(*core_, {std::string(group), std::string(filter), TakeCurrent(options)},
                     std::move(server.answer), std::move(server.decline));
}

Subscription Client::Serve(TopicFilter filter, RequestHandler handler, SubscribeOptions options) {
  if (core_->forked()) return SubscriptionInChild(options.on_refused);
  const std::string name = std::to_string(static_cast<int>(filter.kind)) + filter.text;
  return core_->Serve(std::move(filter), core_->serving().MakeServer(name, std::move(handler)),
                      TakeSubscribeOptions(options));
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
bool Client::Drain(std::chrono::milliseconds timeout) { return Drain(timeout, HandOver::kNo); }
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
