// SPDX-License-Identifier: Apache-2.0
//
// One Subscription object's inside: its handlers, its bounded queues, and the rule that at most one
// event of each strand is handled at a time. When a strand's queue becomes non-empty a drain is
// posted; it handles a bounded batch and posts itself again if there is more.
//
// A replay subscription's queue loses nothing of the log. When it is full, the lane is given up:
//
//   flowing -> (PushReplay finds no room) giving up -> (Pause) paused -> (half free) flowing
//
// What comes in between is not taken in; the subscription is made again, behind what waits here.
// The connection is never held up for it: its neighbours' messages come through it, too.
//
// Ownership: shared by the Subscription, the fan-out table and a posted drain.
// Threads: Thread-safe; handlers run on the executor, without a lock.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/error.h"
#include "belfry/subscription.h"
#include "belfry/topic_filter.h"
#include "client-lib/src/callback_runner.h"
#include "client-lib/src/event_queue.h"
#include "client-lib/src/process_origin.h"
#include "client-lib/src/replay_progress.h"
#include "client-lib/src/strand_set.h"
#include "client-lib/src/time_slice.h"
#include "common/mutex.h"

namespace belfry::client {

// Totals over all subscriptions of a client.
struct DeliveryCounts {
  std::atomic<uint64_t> delivered{0};
  std::atomic<uint64_t> dropped{0};
  std::atomic<uint64_t> replaced{0};
  std::atomic<uint64_t> gaps{0};
  // Messages that wait for handlers now.
  std::atomic<uint64_t> queued{0};
};

// What the fan-out table knows of a subscription; guarded by the table's mutex, touched by it
// alone.
struct FanoutSeat {
  uint32_t broker_id = 0;  // 0: not in the table
  size_t index = 0;
  // Which batch it was last matched in, and its place among those matched.
  uint64_t batch = 0;
  size_t group = 0;
  // It has been confirmed, in which session first: a break after that concerns it.
  bool confirmed = false;
  uint64_t since = 0;
};

class LocalSubscription : public std::enable_shared_from_this<LocalSubscription> {
 public:
  // Takes the subscription out of the fan-out table.
  using EndCall = std::function<void(const std::shared_ptr<LocalSubscription>&)>;
  // A handler threw; what it said.
  using ThrewCall = std::function<void(std::string_view what)>;
  // The handler has had all values of a topic. Null but for a Mirror.
  using ValuesCall = std::function<void(std::string_view topic)>;
  struct Calls {
    EndCall on_end{};
    // A replay subscription that is paused has room again.
    EndCall on_room{};
    // The keys of a subscription have changed.
    EndCall on_keys{};
    ThrewCall on_threw{};
    ValuesCall on_values{};
    // Of a server: gets the messages that the handler has not had when the subscription ends.
    MessageHandler decline{};
    // Of a Mirror: the handler has had the values of all topics.
    std::function<void()> on_complete{};
    // Of a live subscription: runs on the thread that confirms it, not on the executor.
    std::function<void()> on_confirmed_in_place{};
  };

  LocalSubscription(TopicFilter filter, MessageHandler handler, SubscribeOptions options,
                    std::shared_ptr<CallbackRunner> runner, std::shared_ptr<DeliveryCounts> counts,
                    Calls calls);

  // In a forked child only this may be asked.
  bool forked() const { return origin_.forked(); }
  const TopicFilter& filter() const { return filter_; }
  OverflowPolicy overflow() const { return overflow_; }
  bool RunsOn(const CallbackRunner& runner) const { return runner_.get() == &runner; }
  FanoutSeat& seat() { return seat_; }
  bool replay() const { return replay_; }
  // A replay subscription: a live message has come, too.
  bool had_live() const { return had_live_.load(std::memory_order_relaxed); }
  // Live topics match, too, or once did.
  bool live_too() const { return had_live() || live_too_.load(std::memory_order_relaxed); }
  void NoteLiveToo() { live_too_.store(true, std::memory_order_relaxed); }

  // From the connection's side.
  void PushMessages(const std::shared_ptr<const DeliverBatch>& batch,
                    const std::vector<TopicRun>& runs);
  void PushGap(Gap gap);
  void Confirm();
  // Of a replay subscription's own lane. False: no room, the lane must be given up.
  bool PushReplay(const std::shared_ptr<const DeliverBatch>& batch);
  bool PushAttached(TopicAttached attached);
  void PushReplayGap(Gap gap);
  // What the broker has made of the start.
  struct ReplayResult {
    Verdict verdict = Verdict::kNew;
    std::vector<StorePosition> as_of;
    bool nothing_left_out = false;
    // So many topics begin with values.
    uint32_t topics_with_values = 0;
  };
  void OnReplayResult(ReplayResult result);
  // All values of a topic have come; `sent` says which, and where its log goes on.
  void OnValuesSent(TopicAttached sent);
  // A TopicAttached that is about the whole lane.
  void OnLaneNews(const v1::TopicAttached& news);
  // What the broker says of the start is told again.
  void OnNewSession();
  // The lane was given up. True: there is room, take it up again.
  bool Pause();
  // Messages before `next` have other keys.
  void OnPassed(std::string_view topic, const Position& next);
  // Its start and keys, for the SubscribeBatch.
  v1::Subscribe NextSubscribe() const;
  void Refuse(Error error);
  // The client is closed: falls silent, without waiting for a handler that runs. After BeginFinish,
  // a last Gap stands for the live messages that the handler has not had.
  void Silence();
  // The client drains: takes no more messages, and ends when the handler has had those that wait.
  // False: it has ended already, because no live message waits.
  bool BeginFinish();
  // False: `until` came first. Does not wait inside the subscription's own handler.
  bool AwaitFinish(Instant until);
  // Whether the handler has missed messages since BeginFinish, or some still wait.
  bool has_unfinished() const;

  // From the application's side.
  bool confirmed() const;
  bool WaitUntilConfirmed(std::chrono::milliseconds timeout);
  bool WaitUntilComplete(std::chrono::milliseconds timeout);
  Error error() const;
  uint64_t dropped() const;
  size_t queued() const;
  // No handler runs.
  bool idle() const;
  Positions positions() const;
  Error SetKeys(std::vector<std::string> keys);
  // For ClientCore::ChangeKey. Returns false if nothing has changed.
  bool ChangeKey(const std::string& key, bool selects);
  // What was handled, if it is more than when this was last asked.
  std::optional<Positions> TakeHandledNews();
  // Falls silent, leaves the table, and waits for a handler that runs unless it was called from
  // one.
  void End();
  // Its two halves. False: `until` came first.
  void BeginEnd();
  bool AwaitEnd(Instant until);

 private:
  enum class Stage { kWaiting, kConfirmed, kFinishing, kRefused, kEnded };
  enum class Flow { kFlowing, kGivingUp, kPaused };
  using KeySet = std::set<std::string, std::less<>>;
  // What ends a drain before the end of its batch.
  struct Turn {
    const CallbackRunner::Handling& handling;
    TimeSlice slice{};
  };

  void PostDrains(const StrandSet::Posts& posts);
  // Returns true if the messages go to the handler without the queue.
  bool CutThrough(const std::shared_ptr<const DeliverBatch>& batch,
                  const std::vector<TopicRun>& runs);
  void DrainDirect();
  void Drain(size_t strand);
  // `handled`: events of which a replay subscription notes its progress.
  void EndDrain(size_t strand, const Turn& turn, std::vector<QueuedEvent>& handled,
                std::vector<QueuedEvent> unfinished);
  void Handle(QueuedEvent& event);
  // Leaves in `events` those that were handled, and returns the others.
  std::vector<QueuedEvent> HandleForOneSlice(std::vector<QueuedEvent>& events, const Turn& turn);
  // Leaves in the event as many as the handler has had, and adds the others to *unfinished.
  void HandleMessages(QueuedEvent& event, const Turn& turn, std::vector<QueuedEvent>* unfinished);
  bool TakeReplay(const std::shared_ptr<const DeliverBatch>& batch, uint32_t index,
                  StrandSet::Posts* posts, size_t* taken) BELFRY_REQUIRES(mutex_);
  // After messages were queued or taken.
  void CountQueued() BELFRY_REQUIRES(mutex_);
  void NoteHandled(const QueuedEvent& event) BELFRY_REQUIRES(mutex_);
  void PushVerdict(Verdict verdict, StrandSet::Posts* posts) BELFRY_REQUIRES(mutex_);
  void PushComplete(StrandSet::Posts* posts) BELFRY_REQUIRES(mutex_);
  // What waits is still handled, and then the refusal.
  void BecomeConfirmed(StrandSet::Posts* posts) BELFRY_REQUIRES(mutex_);
  void BecomeRefused(Error error, StrandSet::Posts* posts) BELFRY_REQUIRES(mutex_);
  void BecomeEnded() BELFRY_EXCLUDES(mutex_);
  void Decline(const QueuedEvent& event);
  // Adds the live messages and gaps among them to the last Gap.
  void NoteMissed(const std::vector<QueuedEvent>& events) BELFRY_REQUIRES(mutex_);
  // If this is the last drain that runs. Releases the lock meanwhile.
  void TellMissed(MutexLock& lock) BELFRY_REQUIRES(mutex_);
  // A mirror that has lost its session before it was complete begins again, because a resume may
  // leave out the topics of a silent shard.
  bool BeginsSnapshot() const BELFRY_REQUIRES(mutex_);
  void LeaveTable() BELFRY_EXCLUDES(mutex_);
  // The handlers may hold what must go with the subscription, or the subscription itself.
  void DropHandlersIfEnded() BELFRY_EXCLUDES(mutex_);

  const ProcessOrigin origin_;
  const TopicFilter filter_;
  const OverflowPolicy overflow_;
  const std::shared_ptr<CallbackRunner> runner_;
  const std::shared_ptr<DeliveryCounts> counts_;
  const EndCall on_room_;
  const EndCall on_keys_;
  const ThrewCall on_threw_;
  const MessageHandler decline_;
  const std::function<void()> on_confirmed_in_place_;
  const bool replay_;
  const bool is_mirror_;
  ValuesCall on_values_;
  std::function<void()> on_complete_;
  // Only called by running drains, until there can be none.
  MessageHandler handler_;
  SubscribeOptions options_;
  FanoutSeat seat_;
  // Of PushMessages; kept for its memory.
  StrandSet::Posts posts_;
  // Lets a batch that is being handled stop between two events.
  std::atomic<bool> silent_{false};
  std::atomic<bool> had_live_{false};
  std::atomic<bool> live_too_{false};

  mutable Mutex mutex_;
  Condition changed_;
  StrandSet strands_ BELFRY_GUARDED_BY(mutex_);
  // Empty, for the next drain.
  std::vector<QueuedEvent> spare_events_ BELFRY_GUARDED_BY(mutex_);
  Stage stage_ BELFRY_GUARDED_BY(mutex_) = Stage::kWaiting;
  Error error_ BELFRY_GUARDED_BY(mutex_);
  uint64_t dropped_ BELFRY_GUARDED_BY(mutex_) = 0;
  // What Silence has taken from a subscription that was finishing, until on_gap gets it.
  std::unique_ptr<Gap> missed_ BELFRY_GUARDED_BY(mutex_);
  bool has_missed_ BELFRY_GUARDED_BY(mutex_) = false;
  // on_confirmed was among it, and comes before that gap.
  bool owes_confirmation_ BELFRY_GUARDED_BY(mutex_) = false;
  // Its part of DeliveryCounts::queued.
  size_t counted_ BELFRY_GUARDED_BY(mutex_) = 0;
  EndCall on_end_ BELFRY_GUARDED_BY(mutex_);
  ReplayProgress progress_ BELFRY_GUARDED_BY(mutex_);
  // The broker skips messages: with other keys, or not the latest of their key.
  const bool selective_;
  // None: all messages.
  std::optional<KeySet> keys_ BELFRY_GUARDED_BY(mutex_);
  Flow flow_ BELFRY_GUARDED_BY(mutex_) = Flow::kFlowing;
  // It was taken up again by our own choice: that it goes on is no news.
  bool quiet_ BELFRY_GUARDED_BY(mutex_) = false;
  // The lane was given up, and the broker has not answered since.
  bool takes_up_ BELFRY_GUARDED_BY(mutex_) = false;
  // Live messages may have passed while it was given up.
  bool live_lost_ BELFRY_GUARDED_BY(mutex_) = false;
  // All values had come once; and the handler has had them.
  bool told_complete_ BELFRY_GUARDED_BY(mutex_) = false;
  bool complete_ BELFRY_GUARDED_BY(mutex_) = false;
  bool awaits_caught_up_ BELFRY_GUARDED_BY(mutex_);
  // One for each kCheckpoint in the queues: its number, and its as_of.
  std::vector<std::pair<uint32_t, std::vector<StorePosition>>> checkpoints_
      BELFRY_GUARDED_BY(mutex_);
  // The latest that waits to be told.
  std::optional<Verdict> verdict_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::client
