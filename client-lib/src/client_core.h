// SPDX-License-Identifier: Apache-2.0
//
// The inside of a Client: joins the session's state machine, the fan-out table, the transport, the
// timer and the application's callbacks. It decides under one mutex and acts after releasing it:
//
//   lock; machine.On…(…, &work.effects); Collect(&work); unlock; Perform(work)
//
// A publish that comes alone is written by its own thread, which saves a switch of threads; of a
// burst the transport's thread takes all that has gathered since its last write.
//
// Lifecycle: Create, Start, Close, AwaitEnd. Shared by the Client, the attempt under way and the
// timer; the last lets go after Close and the transport's end.
// Threads: Thread-safe.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "belfry/client.h"
#include "client-lib/src/alarms.h"
#include "client-lib/src/callback_runner.h"
#include "client-lib/src/fanout_table.h"
#include "client-lib/src/frames.h"
#include "client-lib/src/login_caller.h"
#include "client-lib/src/mirror_table.h"
#include "client-lib/src/notices.h"
#include "client-lib/src/position_saver.h"
#include "client-lib/src/process_origin.h"
#include "client-lib/src/publish_queue.h"
#include "client-lib/src/serial_queue.h"
#include "client-lib/src/serving.h"
#include "client-lib/src/session_machine.h"
#include "client-lib/src/step_timer.h"
#include "client-lib/src/transport.h"
#include "common/clock.h"
#include "common/mutex.h"

namespace belfry::client {

class GroupWorker;
class HeldValues;
class Requests;

class ClientCore : public std::enable_shared_from_this<ClientCore> {
 public:
  // `options` were checked, and filled in where they may be empty. No `runner`: one that posts to
  // their executor.
  ClientCore(ClientOptions options, std::unique_ptr<const Clock> clock,
             std::unique_ptr<Connector> connector,
             std::shared_ptr<CallbackRunner> runner = nullptr);
  ~ClientCore();

  // Once, before any other call, if the options have one.
  void UsePositionStore();
  // Likewise, if there is one. `executor` has nothing else to do.
  void UseLogin(Login login, const std::shared_ptr<Executor>& executor);
  // Null: nobody logs in.
  const std::shared_ptr<LoginCaller>& login() const { return login_; }
  // Steps run on `steps` from now on, and the first one starts to connect. Connections are on
  // `network`, which may be the same loop. Tests call Step by hand instead.
  void Start(std::shared_ptr<NetworkLoop> steps, std::shared_ptr<NetworkLoop> network);
  // Does what is due; when to come back, or nothing once all is over.
  std::optional<Instant> Step();

  Subscription Subscribe(TopicFilter filter, MessageHandler handler, SubscribeOptions options,
                         LocalSubscription::Calls calls = {});
  Subscription Serve(TopicFilter filter, Server server, SubscribeOptions options);
  // The subscription of a Mirror.
  Subscription Follow(TopicFilter filter, const std::shared_ptr<MirrorTable>& table, const MirrorOptions& given = {});
  void Publish(std::string_view topic, std::string_view payload, const PublishOptions& options,
               Completion&& done);
  PublishResult PublishAndWait(std::string_view topic, std::string_view payload,
                                const PublishOptions& options);

  // ---- for the parts that are built on the above (library_part.h)
  Requests& requests();
  Serving& serving() { return serving_; }
  HeldValues& held_values();
  // Drain stops the worker, and Close ends it. False: the client is closed.
  bool AddWorker(const std::shared_ptr<GroupWorker>& worker);
  // These take the topics of common/topic/client_topics.h, too. Callbacks of the two "in place"
  // run on the thread that has the news, and must not block; such a publish never waits for room.
  Subscription ServeClientTopic(std::string topic, Server server, SubscribeOptions options);
  std::shared_ptr<LocalSubscription> SubscribeInPlace(std::string topic, MessageHandler handler,
                                SubscribeOptions options);
  // Adds a key to those that a subscription selects, or removes one. The subscription gets the
  // messages of an added key that follow the client's next publish.
  void ChangeKey(const std::shared_ptr<LocalSubscription>& local, std::string key, bool selects);
  // Returns why the client itself refuses the message, if it does.
  Error PublishToClient(std::string_view topic, std::string_view payload,
                        const PublishOptions& options);
  void PublishInPlace(std::string_view topic, std::string_view payload,
                      const PublishOptions& options, AddCallback done);
  // The task runs on the thread that keeps the time, unless the client is closed before.
  Alarms::Id SetAlarm(Duration after, Alarms::Task task);
  void CancelAlarm(const Alarms::Id& alarm);
  // The same for a task that runs as soon as the client has a session: at once, if it has one.
  void AfterWelcome(Alarms::Task task);
  // As of the last welcome.
  std::string user() const;
  // See Contact. CheckContact also moves to another node if this one is of no use any more.
  void WatchTopic(const std::string& topic);
  void ForgetTopic(const std::string& topic);
  void ConfirmTopic(const std::string& topic);
  std::vector<Contact::Danger> CheckContact();
  Duration DangerOf(const std::string& topic);
  // Runs code of the application on the executor; CallInOrder one callback after the other.
  void Call(std::function<void()> callback);
  void CallInOrder(std::function<void()> callback);
  // The same on a thread of the library, whatever the executor is doing.
  void CallAtOnce(std::function<void()> callback);
  void TellNotice(Error notice) BELFRY_EXCLUDES(mutex_);
  // Something has ended that has no callback for it. `subject`: as in RefusalOf.
  void TellRefusal(std::string_view subject, const Error& why) BELFRY_EXCLUDES(mutex_);
  // A handler or callback threw: counted, and told to on_notice.
  void OnThrew(std::string_view what) BELFRY_EXCLUDES(mutex_);
  const std::string& client_id() const { return options_.client_id; }
  bool InsideCallback() const { return runner_->Inside() || at_once_->Inside(); }
  CallbackRunner& runner() { return *runner_; }

  // In a forked child nothing else may be called.
  bool forked() const { return origin_.forked(); }
  State state() const;
  // Returns the node that a read asks first; empty while there is no session.
  std::string BeginRead() const;
  // The nodes besides the session's, also those that the broker has named.
  std::vector<std::string> OtherNodes() const;
  bool WaitUntilConnected(std::chrono::milliseconds timeout);
  bool Flush(std::chrono::milliseconds timeout);
  bool Drain(std::chrono::milliseconds timeout, HandOver hand_over = HandOver::kNo);
  // Makes AwaitEnd wait for a thread that runs Drain for the application.
  void AddDrainThread(std::future<void> has_ended);
  // Call first on such a thread.
  static void EnterDrainThread();
  // `linger`: how long a session may take to settle the publishes that were accepted.
  void Close(std::chrono::milliseconds linger = {});
  // After Close: waits for the transport, the timer and the callbacks that get their turn, unless
  // inside a task of the executor.
  void AwaitEnd();
  ClientStats stats() const;

 private:
  std::vector<std::shared_ptr<GroupWorker>> Workers();
  // The first steps of Drain. False: the time was over first.
  bool StopWorkers(Instant until);
  bool StopSubscriptions(Instant until, CallbackRunner::Progress& progress);
  bool AwaitResults(Instant until);
  bool AwaitReplies(Instant until);
  // Waits for the tokens of DirectCalls::DelayDrain.
  bool AwaitOperations(Instant until, CallbackRunner::Progress& progress);
  bool StopLeases(Instant until, CallbackRunner::Progress& progress);
  bool ReleaseHeldValues(Instant until, HandOver hand_over, CallbackRunner::Progress& progress);
  void Linger(std::chrono::milliseconds time);
  // Those that may have a pool.
  std::vector<CallbackRunner*> Runners() const;
  void StartMissingThreadsLater();

  class Attempt;
  struct Work {
    SessionEffects effects;
    std::shared_ptr<Transport> transport;
    std::optional<OutFrame> frame;
    // By the thread that has published it.
    bool write_here = false;
    bool observe = false;
    bool call_back = false;
    // To be woken. A callback may have destroyed the client by then.
    std::shared_ptr<StepTimer> timer;
  };
  // For on_state, on_notice and on_publish_room.
  struct Room {};
  using Observation = std::variant<StateChange, Error, Room>;

  // From the attempt under way.
  void OnReached(std::string address);
  void OnFrame(FrameBytes frame);
  // `here`: the thread that publishes has written it; the transport may be another by now.
  void OnWriteDone(const Transport* here = nullptr);
  void OnTransportClosed(Error reason);

  // After the topic or filter has been checked, with the result `wrong`.
  std::shared_ptr<LocalSubscription> AddSubscription(Error wrong, const std::shared_ptr<CallbackRunner>& runner,
                         TopicFilter filter, MessageHandler handler, SubscribeOptions options,
                         LocalSubscription::Calls calls = {});
  Error Publish(Error wrong, std::string_view topic, std::string_view payload,
                const PublishOptions& options, Completion&& done);

  // A replay subscription whose queue is full, and one that has room again.
  void GiveUpLane(const std::shared_ptr<LocalSubscription>& local);
  void TakeUpLane(const std::shared_ptr<LocalSubscription>& local);
  // Replaces the lane of a subscription whose keys have changed.
  void SelectKeys(const std::shared_ptr<LocalSubscription>& local);
  void AddReplay(uint32_t id, const std::shared_ptr<LocalSubscription>& local)
      BELFRY_REQUIRES(mutex_);
  // What is wrong with a subscription, or nothing. A name's positions replace its start.
  Error CheckSubscribe(const TopicFilter& filter, SubscribeOptions* options);
  // Adds those that all subscriptions have.
  LocalSubscription::Calls CallsOf(LocalSubscription::Calls calls);

  // By kind of frame, after the common part.
  bool OnWelcome(std::string_view body);
  bool OnSubscribed(std::string_view body);
  bool OnGap(std::string_view body);
  bool OnAttached(std::string_view body);
  bool OnPublished(std::string_view body);
  bool OnControl(const ServerFrameHead& head);
  void CountReceived(size_t bytes, bool numbered);
  // Returns true if an acknowledgement is due.
  bool NoteReceived(size_t bytes, bool numbered) BELFRY_REQUIRES(mutex_);
  void SendWhatIsDue() BELFRY_EXCLUDES(mutex_);
  bool OnDeliver(FrameBytes frame, std::string_view body);

  // Why a publish cannot be taken; none if it can.
  Error CheckOpen(std::string_view payload) const BELFRY_REQUIRES(mutex_);
  // Waits for room as the policy says.
  Error AwaitRoom(MutexLock& lock, size_t cost, Instant deadline, bool may_wait)
      BELFRY_REQUIRES(mutex_);
  // A refused publish is told by the thread that made it: an executor that does not get on would
  // gather such callbacks without a bound.
  void TellRefused(SettledPublish& refused) BELFRY_EXCLUDES(mutex_);
  void EndSubscription(const std::shared_ptr<LocalSubscription>& local);
  // The broker is told that it is not wanted any more.
  void Withdraw(uint32_t id);

  // Asks for the login first, if there is one.
  void Connect(const Endpoint& endpoint);
  void Dial(const Endpoint& endpoint, LoginAnswer login);
  void RenewLogin();
  // Moves the outcomes that have callbacks to `callbacks_`.
  void QueueCallbacks(std::vector<SettledPublish>& settled) BELFRY_REQUIRES(mutex_);
  void Collect(Work* work) BELFRY_REQUIRES(mutex_);
  // For a refusal that may be repeated with each attempt.
  void NoteRepeatable(std::string_view subject, const Error& why) BELFRY_REQUIRES(mutex_);
  void Perform(Work& work) BELFRY_EXCLUDES(mutex_);
  // Until `done` says so; false when the time is over.
  bool Await(MutexLock& lock, std::chrono::milliseconds timeout, const std::function<bool()>& done) BELFRY_REQUIRES(mutex_);

  void RunObservers();
  void Observe(const Observation& observation);
  void RunCallbacks();

  const ProcessOrigin origin_;
  const ClientOptions options_;
  const std::unique_ptr<const Clock> clock_;
  const std::unique_ptr<Connector> connector_;
  const std::shared_ptr<CallbackRunner> runner_;
  const std::shared_ptr<CallbackRunner> in_place_;
  const std::shared_ptr<CallbackRunner> at_once_;
  std::atomic<bool> awaits_threads_{false};
  SerialQueue calls_in_order_;
  const std::shared_ptr<DeliveryCounts> counts_;
  // Null without a position store.
  std::shared_ptr<PositionSaver> saver_;
  // Null without a login.
  std::shared_ptr<LoginCaller> login_;
  // A thread that waits for an outcome may read the connection: no handler would run on it.
  const bool publishers_read_;
  FanoutTable fanout_;
  // Set by the steps of Drain, which would miss a worker or subscription that begins later.
  std::atomic<bool> refuses_workers_{false};
  std::atomic<bool> refuses_subscriptions_{false};
  // Of the connection's reader; kept for its memory.
  v1::PublishResults published_;
  // Of the one task that runs outcome callbacks: its batch, and its place there.
  std::vector<SettledPublish> calling_;
  size_t next_callback_ = 0;
  Serving serving_{*this};
  // Null before Start.
  std::shared_ptr<StepTimer> timer_;
  std::vector<std::shared_ptr<NetworkLoop>> loops_;

  mutable Mutex mutex_;
  // Anything that somebody may wait for: state, room, outcomes, the end.
  Condition changed_;
  int waiters_ BELFRY_GUARDED_BY(mutex_) = 0;
  // Outcomes when the waiters were last woken.
  uint64_t outcomes_told_ BELFRY_GUARDED_BY(mutex_) = 0;
  SessionMachine machine_ BELFRY_GUARDED_BY(mutex_);
  std::shared_ptr<Transport> transport_ BELFRY_GUARDED_BY(mutex_);
  // When something was last published, or had been written.
  Instant busy_at_ BELFRY_GUARDED_BY(mutex_);
  // The instant for which the timer is set.
  Instant armed_until_ BELFRY_GUARDED_BY(mutex_) = Instant::max();
  // What the largest publish costs that was refused for want of room, since it was last told that
  // there is room; 0: none was.
  size_t room_wanted_ BELFRY_GUARDED_BY(mutex_) = 0;
  // What waits for the observers, and for outcome callbacks; and whether a task for it is posted.
  std::deque<Observation> observations_ BELFRY_GUARDED_BY(mutex_);
  std::deque<std::vector<SettledPublish>> callbacks_ BELFRY_GUARDED_BY(mutex_);
  NoticeLimiter notice_limiter_ BELFRY_GUARDED_BY(mutex_);
  bool observing_ BELFRY_GUARDED_BY(mutex_) = false;
  bool calling_back_ BELFRY_GUARDED_BY(mutex_) = false;
  Alarms alarms_ BELFRY_GUARDED_BY(mutex_);
  std::vector<Alarms::Task> after_welcome_ BELFRY_GUARDED_BY(mutex_);
  std::string user_ BELFRY_GUARDED_BY(mutex_);
  // Made at their first use.
  std::unique_ptr<Requests> requests_ BELFRY_GUARDED_BY(mutex_);
  std::unique_ptr<HeldValues> held_values_ BELFRY_GUARDED_BY(mutex_);
  std::vector<std::weak_ptr<GroupWorker>> workers_ BELFRY_GUARDED_BY(mutex_);
  std::vector<std::future<void>> drain_threads_ BELFRY_GUARDED_BY(mutex_);
  // Traffic; the rest of the numbers stands in the parts.
  ClientStats traffic_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::client
