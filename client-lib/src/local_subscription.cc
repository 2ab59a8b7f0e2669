// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/local_subscription.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <span>

#include "client-lib/src/call_guarded.h"
#include "client-lib/src/deadline.h"
#include "client-lib/src/filter_convert.h"
#include "client-lib/src/loop_runner.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/gap_merge.h"

namespace belfry::client {
namespace {

// Room for more is not kept: a client may have thousands of subscriptions.
constexpr size_t kSpareEventsMax = 4;

// For live messages between those of the log, which must not make room for them.
OverflowPolicy ReplayQueuePolicy(OverflowPolicy policy) {
  return policy == OverflowPolicy::kDisconnect ? policy : OverflowPolicy::kDropNewest;
}

// Messages that are missing and that the broker did not speak of.
Gap HoleBefore(std::string_view topic, const Position& wanted, const Position& got) {
  Gap gap;
  TopicGap lost{std::string(topic), 0, wanted.epoch, wanted.offset, 0};
  if (wanted.epoch == got.epoch) {
    lost.to_offset = got.offset;
    lost.count = got.offset - wanted.offset;
    gap.count = lost.count;
  } else {
    gap.cause = GapCause::kTopicReset;
  }
  gap.topics.push_back(std::move(lost));
  return gap;
}

}  // namespace

LocalSubscription::LocalSubscription(TopicFilter filter, MessageHandler handler,
                                     SubscribeOptions options,
                                     std::shared_ptr<CallbackRunner> runner,
                                     std::shared_ptr<DeliveryCounts> counts, Calls calls)
    : filter_(std::move(filter)),
      overflow_(options.overflow),
      runner_(std::move(runner)),
      counts_(std::move(counts)),
      on_room_(std::move(calls.on_room)),
      on_keys_(std::move(calls.on_keys)),
      on_threw_(std::move(calls.on_threw)),
      decline_(std::move(calls.decline)),
      on_confirmed_in_place_(std::move(calls.on_confirmed_in_place)),
      replay_(options.start.has_value()),
      is_mirror_(calls.on_values != nullptr),
      on_values_(std::move(calls.on_values)),
      on_complete_(std::move(calls.on_complete)),
      handler_(std::move(handler)),
      options_(std::move(options)),
      strands_(replay_ ? ReplayQueuePolicy(overflow_) : overflow_,
               static_cast<size_t>(std::max(options_.concurrency, 1)), options_.queue_messages_max,
               options_.queue_bytes_max),
      on_end_(std::move(calls.on_end)),
      progress_(replay_ ? *options_.start : Start::Now()),
      selective_(options_.keys || (replay_ && options_.start->with_values())),
      keys_(options_.keys ? std::optional<KeySet>({options_.keys->begin(), options_.keys->end()})
                          : std::nullopt),
      awaits_caught_up_(options_.on_caught_up != nullptr) {}

bool LocalSubscription::CutThrough(const std::shared_ptr<const DeliverBatch>& batch,
                                   const std::vector<TopicRun>& runs) {
  if (replay_ || runs.size() != 1 || !runner_->StartsAtOnce()) return false;
  {
    const MutexLock lock(mutex_);
    if (stage_ != Stage::kConfirmed || !strands_.CutThrough(batch, runs.front())) return false;
  }
  counts_->delivered.fetch_add(runs.front().end - runs.front().begin, std::memory_order_relaxed);
  runner_->Post([this] { DrainDirect(); }, shared_from_this());
  return true;
}

void LocalSubscription::PushMessages(const std::shared_ptr<const DeliverBatch>& batch,
                                     const std::vector<TopicRun>& runs) {
  if (CutThrough(batch, runs)) return;
  EventQueue::Pushed pushed;
  StrandSet::Posts& posts = posts_;
  posts.clear();
  bool fills_up = false;
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kConfirmed) return;
    if (replay_) had_live_.store(true, std::memory_order_relaxed);
    for (auto run = runs.begin(); run != runs.end() && !pushed.refused; ++run) {
      strands_.PushMessages(batch, *run, &pushed, &posts);
    }
    dropped_ += pushed.dropped;
    CountQueued();
    fills_up = !strands_.HalfFree();
    if (pushed.refused) BecomeRefused(MakeError(ErrorCode::kSlowSubscriber), &posts);
  }
  counts_->delivered.fetch_add(pushed.taken, std::memory_order_relaxed);
  if (pushed.dropped > 0) counts_->dropped.fetch_add(pushed.dropped, std::memory_order_relaxed);
  if (pushed.replaced > 0) counts_->replaced.fetch_add(pushed.replaced, std::memory_order_relaxed);
  PostDrains(posts);
  if (fills_up) runner_->Hurry();
  if (pushed.refused) LeaveTable();
}

bool LocalSubscription::PushReplay(const std::shared_ptr<const DeliverBatch>& batch) {
  size_t delivered = 0;
  bool room = true;
  StrandSet::Posts posts;
  // Runs of one topic are the rule.
  std::string_view matched;
  bool fills_up = false;
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kConfirmed || flow_ != Flow::kFlowing) return true;
    for (uint32_t index = 0; index < batch->records.size() && room; ++index) {
      const std::string_view topic = batch->records[index].view.topic;
      if (matched.empty() || topic != matched) {
        if (topic.empty() || !Matches(ViewOf(filter_), topic)) continue;
        matched = topic;
      }
      room = TakeReplay(batch, index, &posts, &delivered);
    }
    if (!room) flow_ = Flow::kGivingUp;
    CountQueued();
    fills_up = !strands_.HalfFree();
  }
  counts_->delivered.fetch_add(delivered, std::memory_order_relaxed);
  PostDrains(posts);
  if (fills_up) runner_->Hurry();
  return room;
}

bool LocalSubscription::TakeReplay(const std::shared_ptr<const DeliverBatch>& batch, uint32_t index,
                                   StrandSet::Posts* posts, size_t* taken) {
  const Record& record = batch->records[index];
  if (!record.position) {
    if (!strands_.PushReplay(batch, index, posts)) return false;
    ++*taken;
    return true;
  }
  const Position& position = *record.position;
  if (keys_ && !keys_->contains(record.view.key)) {
    progress_.OnPassed(record.view.topic, {position.epoch, position.offset + 1});
    return true;
  }
  const ReplayProgress::Arrival arrival = progress_.Look(record.view.topic, position);
  const bool passed = selective_ && arrival == ReplayProgress::Arrival::kHole;
  switch (passed ? ReplayProgress::Arrival::kNext : arrival) {
    case ReplayProgress::Arrival::kNext:
      break;
    case ReplayProgress::Arrival::kRepeated:
      return true;
    case ReplayProgress::Arrival::kHole:
    case ReplayProgress::Arrival::kOtherLog:
      strands_.PushGap(HoleBefore(record.view.topic, progress_.next(), position), posts);
      counts_->gaps.fetch_add(1, std::memory_order_relaxed);
      // It is told, whether there is room for the message or not.
      progress_.SkipTo(position);
      break;
  }
  if (!strands_.PushReplay(batch, index, posts)) return false;
  progress_.Take(position);
  ++*taken;
  return true;
}

bool LocalSubscription::PushAttached(TopicAttached attached) {
  bool room = true;
  StrandSet::Posts posts;
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kConfirmed || flow_ != Flow::kFlowing) return true;
    const bool told = options_.on_attached && !(quiet_ && attached.verdict == Verdict::kResumed);
    const TopicAttached copy = attached;
    if (told || attached.verdict == Verdict::kReset) {
      room = strands_.PushAttached(std::move(attached), &posts);
    }
    if (room) {
      progress_.OnAttached(copy);
    } else {
      flow_ = Flow::kGivingUp;
    }
  }
  PostDrains(posts);
  return room;
}

void LocalSubscription::PushReplayGap(Gap gap) {
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kConfirmed || flow_ != Flow::kFlowing) return;
    for (const TopicGap& topic : gap.topics) progress_.OnGap(topic);
  }
  PushGap(std::move(gap));
}

void LocalSubscription::OnReplayResult(ReplayResult result) {
  StrandSet::Posts posts;
  bool live_lost = false;
  bool begins_anew = false;
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kWaiting && stage_ != Stage::kConfirmed) return;
    begins_anew = progress_.begins_anew();
    if (BeginsSnapshot()) progress_.OnSnapshotBegun();
    takes_up_ = false;
    progress_.OnResult(std::move(result.as_of), result.nothing_left_out, result.topics_with_values);
    if (stage_ == Stage::kWaiting) BecomeConfirmed(&posts);
    if (!quiet_ || result.verdict != Verdict::kResumed) PushVerdict(result.verdict, &posts);
    if (result.topics_with_values == 0) PushComplete(&posts);
    live_lost = std::exchange(live_lost_, false);
  }
  PostDrains(posts);
  if (!live_lost && !begins_anew) return;
  Gap gap;
  gap.cause = begins_anew ? GapCause::kReconnect : GapCause::kLocalOverflow;
  PushGap(std::move(gap));
}

void LocalSubscription::OnValuesSent(TopicAttached sent) {
  StrandSet::Posts posts;
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kConfirmed || flow_ != Flow::kFlowing) return;
    const bool complete = progress_.OnValuesSent(sent);
    strands_.PushValuesSent(std::move(sent), &posts);
    if (complete) PushComplete(&posts);
  }
  PostDrains(posts);
}

void LocalSubscription::OnLaneNews(const v1::TopicAttached& news) {
  // A handler that stands still must not gather them; a later one makes up for those left out.
  constexpr size_t kCheckpointsWaitingMax = 64;
  StrandSet::Posts posts;
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kConfirmed || flow_ != Flow::kFlowing) return;
    if (news.caught_up() && std::exchange(awaits_caught_up_, false)) {
      strands_.PushControl(QueuedEvent::Kind::kCaughtUp, &posts);
    }
    if (news.has_checkpoint()) {
      const uint32_t number = progress_.OnCheckpoint(news.checkpoint());
      if (checkpoints_.size() < kCheckpointsWaitingMax) {
        checkpoints_.emplace_back(number, progress_.others_after());
        strands_.PushControl(QueuedEvent::Kind::kCheckpoint, &posts);
      }
    }
  }
  PostDrains(posts);
}

void LocalSubscription::PushComplete(StrandSet::Posts* posts) {
  if (std::exchange(told_complete_, true)) return;
  for (const TopicAttached& gone : progress_.GoneSinceEarlierSnapshots()) {
    if (strands_.PushAttached(gone, posts)) progress_.OnAttached(gone);
  }
  strands_.PushControl(QueuedEvent::Kind::kComplete, posts);
}

bool LocalSubscription::WaitUntilComplete(std::chrono::milliseconds timeout) {
  LoopRunner::BeforeWait();
  const Instant until = DeadlineAfter(std::chrono::steady_clock::now(), timeout);
  MutexLock lock(mutex_);
  while (!complete_ && (stage_ == Stage::kWaiting || stage_ == Stage::kConfirmed)) {
    if (changed_.wait_until(lock, until) == std::cv_status::timeout) break;
  }
  return complete_ && stage_ == Stage::kConfirmed;
}

// A handler that stands still must not gather one for each session.
void LocalSubscription::PushVerdict(Verdict verdict, StrandSet::Posts* posts) {
  if (options_.on_verdict && !std::exchange(verdict_, verdict)) {
    strands_.PushControl(QueuedEvent::Kind::kVerdict, posts);
  }
}

void LocalSubscription::OnNewSession() {
  MutexLock lock(mutex_);
  quiet_ = false;
}

bool LocalSubscription::Pause() {
  MutexLock lock(mutex_);
  if (flow_ != Flow::kGivingUp) return false;
  flow_ = strands_.HalfFree() ? Flow::kFlowing : Flow::kPaused;
  quiet_ = takes_up_ = true;
  live_lost_ = live_too();
  return flow_ == Flow::kFlowing;
}

void LocalSubscription::OnPassed(std::string_view topic, const Position& next) {
  MutexLock lock(mutex_);
  if (stage_ == Stage::kConfirmed && flow_ == Flow::kFlowing) progress_.OnPassed(topic, next);
}

bool LocalSubscription::BeginsSnapshot() const {
  return is_mirror_ && !told_complete_ && !takes_up_;
}

v1::Subscribe LocalSubscription::NextSubscribe() const {
  MutexLock lock(mutex_);
  v1::Subscribe subscribe;
  *subscribe.mutable_start() =
      BeginsSnapshot() ? ReplayProgress(Start::State()).NextStart() : progress_.NextStart();
  subscribe.mutable_start()->set_checkpoints(true);
  subscribe.mutable_start()->set_caught_up(awaits_caught_up_);
  if (!keys_) return subscribe;
  for (const std::string& key : *keys_) subscribe.add_keys(key);
  // Without keys the broker would send all messages.
  if (keys_->empty()) subscribe.add_keys("");
  return subscribe;
}

Error LocalSubscription::SetKeys(std::vector<std::string> keys) {
  {
    MutexLock lock(mutex_);
    if (!keys_) {
      return MakeError(
          ErrorCode::kInvalidOption,
          "keys: this subscription was created without keys and receives all messages");
    }
    keys_.emplace(std::make_move_iterator(keys.begin()), std::make_move_iterator(keys.end()));
    // The application does not hear that the subscription resumes.
    quiet_ = true;
  }
  on_keys_(shared_from_this());
  return Error();
}

bool LocalSubscription::ChangeKey(const std::string& key, bool selects) {
  const MutexLock lock(mutex_);
  return keys_ && (selects ? keys_->insert(key).second : keys_->erase(key) != 0);
}

void LocalSubscription::PushGap(Gap gap) {
  StrandSet::Posts posts;
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kConfirmed) return;
    strands_.PushGap(std::move(gap), &posts);
  }
  counts_->gaps.fetch_add(1, std::memory_order_relaxed);
  PostDrains(posts);
}

void LocalSubscription::Confirm() {
  StrandSet::Posts posts;
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kWaiting) return;
    BecomeConfirmed(&posts);
  }
  PostDrains(posts);
  if (on_confirmed_in_place_) on_confirmed_in_place_();
}

void LocalSubscription::BecomeConfirmed(StrandSet::Posts* posts) {
  stage_ = Stage::kConfirmed;
  // What nobody waits for wakes no thread.
  if (options_.on_confirmed) strands_.PushControl(QueuedEvent::Kind::kConfirmed, posts);
  changed_.notify_all();
}

void LocalSubscription::Refuse(Error error) {
  StrandSet::Posts posts;
  {
    MutexLock lock(mutex_);
    if (stage_ != Stage::kWaiting && stage_ != Stage::kConfirmed) return;
    BecomeRefused(std::move(error), &posts);
  }
  PostDrains(posts);
}

void LocalSubscription::Silence() {
  EndCall on_end;
  {
    MutexLock lock(mutex_);
    on_end = std::exchange(on_end_, nullptr);
    if (stage_ == Stage::kFinishing) {
      // A drain is posted or running, and goes on from here.
      silent_.store(true, std::memory_order_relaxed);
      std::vector<QueuedEvent> left;
      strands_.Clear(&left);
      CountQueued();
      return NoteMissed(left);
    }
  }
  BecomeEnded();
  DropHandlersIfEnded();
}

bool LocalSubscription::BeginFinish() {
  {
    MutexLock lock(mutex_);
    // The messages of a log stay there for the next reader.
    if (stage_ == Stage::kConfirmed && (!replay_ || had_live()) && !strands_.idle()) {
      stage_ = Stage::kFinishing;
    }
    if (stage_ == Stage::kFinishing) return true;
  }
  Silence();
  return false;
}

bool LocalSubscription::AwaitFinish(Instant until) {
  if (CallbackRunner::IsHandling(this)) return true;
  MutexLock lock(mutex_);
  while (stage_ == Stage::kFinishing) {
    if (changed_.wait_until(lock, until) == std::cv_status::timeout) break;
  }
  return stage_ != Stage::kFinishing;
}

bool LocalSubscription::has_unfinished() const {
  MutexLock lock(mutex_);
  return has_missed_ || strands_.messages() > 0;
}

void LocalSubscription::NoteMissed(const std::vector<QueuedEvent>& events) {
  const auto add = [this](const Gap& gap) BELFRY_REQUIRES(mutex_) {
    has_missed_ = true;
    if (missed_ != nullptr) return MergeGap(*missed_, gap);
    missed_ = std::make_unique<Gap>(gap);
    counts_->gaps.fetch_add(1, std::memory_order_relaxed);
  };
  for (const QueuedEvent& event : events) {
    if (event.kind == QueuedEvent::Kind::kConfirmed) owes_confirmation_ = true;
    if (event.kind == QueuedEvent::Kind::kGap) {
      // The next reader of a log gets its gaps again.
      const bool is_of_log = replay_ && std::ranges::any_of(event.gap->topics, &TopicGap::epoch);
      if (!is_of_log) add(*event.gap);
    }
    if (event.kind != QueuedEvent::Kind::kMessage) continue;
    for (const Record& record : std::span(event.record.get(), event.count)) {
      if (replay_ && record.position) continue;
      add(GapOfOne(GapCause::kLocalOverflow, record.view.topic));
      ++dropped_;
      counts_->dropped.fetch_add(1, std::memory_order_relaxed);
    }
  }
}

void LocalSubscription::TellMissed(MutexLock& lock) {
  if (missed_ == nullptr || strands_.running() > 1 || !options_.on_gap) return;
  const std::unique_ptr<Gap> gap = std::move(missed_);
  if (std::exchange(owes_confirmation_, false)) {
    lock.unlock();
    CallGuarded(options_.on_confirmed, on_threw_);
    lock.lock();
    if (stage_ != Stage::kFinishing) return;
  }
  lock.unlock();
  CallGuarded([&] { options_.on_gap(*gap); }, on_threw_);
  lock.lock();
}

bool LocalSubscription::confirmed() const {
  MutexLock lock(mutex_);
  return stage_ == Stage::kConfirmed;
}

bool LocalSubscription::WaitUntilConfirmed(std::chrono::milliseconds timeout) {
  LoopRunner::BeforeWait();
  const Instant until = DeadlineAfter(std::chrono::steady_clock::now(), timeout);
  MutexLock lock(mutex_);
  while (stage_ == Stage::kWaiting) {
    if (changed_.wait_until(lock, until) == std::cv_status::timeout) break;
  }
  return stage_ == Stage::kConfirmed;
}

Error LocalSubscription::error() const {
  MutexLock lock(mutex_);
  return error_;
}

uint64_t LocalSubscription::dropped() const {
  MutexLock lock(mutex_);
  return dropped_;
}

void LocalSubscription::CountQueued() {
  const size_t before = std::exchange(counted_, strands_.messages());
  if (before != counted_) counts_->queued.fetch_add(counted_ - before, std::memory_order_relaxed);
}

size_t LocalSubscription::queued() const {
  MutexLock lock(mutex_);
  return strands_.messages();
}

bool LocalSubscription::idle() const {
  MutexLock lock(mutex_);
  return strands_.running() == 0;
}

Positions LocalSubscription::positions() const {
  MutexLock lock(mutex_);
  return replay_ ? progress_.Handled() : Positions();
}

std::optional<Positions> LocalSubscription::TakeHandledNews() {
  MutexLock lock(mutex_);
  if (!progress_.TakeNews()) return std::nullopt;
  return progress_.Handled();
}

void LocalSubscription::End() {
  BeginEnd();
  AwaitEnd(Instant::max());
}

void LocalSubscription::BeginEnd() {
  BecomeEnded();
  LeaveTable();
}

bool LocalSubscription::AwaitEnd(Instant until) {
  if (!runner_->Inside()) {
    MutexLock lock(mutex_);
    while (strands_.running() > 0) {
      if (changed_.wait_until(lock, until) == std::cv_status::timeout) return false;
    }
  }
  DropHandlersIfEnded();
  return true;
}

void LocalSubscription::BecomeRefused(Error error, StrandSet::Posts* posts) {
  stage_ = Stage::kRefused;
  error_ = std::move(error);
  if (options_.on_refused) strands_.PushControl(QueuedEvent::Kind::kRefused, posts);
  changed_.notify_all();
}

void LocalSubscription::LeaveTable() {
  EndCall on_end;
  {
    MutexLock lock(mutex_);
    on_end = std::exchange(on_end_, nullptr);
  }
  if (on_end) on_end(shared_from_this());
}

void LocalSubscription::BecomeEnded() {
  std::vector<QueuedEvent> left;
  {
    MutexLock lock(mutex_);
    silent_.store(true, std::memory_order_relaxed);
    stage_ = Stage::kEnded;
    strands_.Clear(decline_ ? &left : nullptr);
    CountQueued();
    changed_.notify_all();
  }
  for (const QueuedEvent& event : left) Decline(event);
}

void LocalSubscription::Decline(const QueuedEvent& event) {
  if (!decline_ || event.kind != QueuedEvent::Kind::kMessage) return;
  for (uint32_t i = 0; i < event.count; ++i) {
    decline_(Message({event.record, event.record.get() + i}));
  }
}

void LocalSubscription::PostDrains(const StrandSet::Posts& posts) {
  for (const size_t strand : posts) {
    runner_->Post([this, strand] { Drain(strand); }, shared_from_this());
  }
}

void LocalSubscription::DrainDirect() {
  const CallbackRunner::Handling handling(*runner_, this);
  QueuedEvent event = [this] {
    const MutexLock lock(mutex_);
    return strands_.BeginDirect();
  }();
  const Turn turn{.handling = handling};
  std::vector<QueuedEvent> unfinished;
  if (event.count != 0) HandleMessages(event, turn, &unfinished);
  std::vector<QueuedEvent> none;
  EndDrain(0, turn, none, std::move(unfinished));
}

void LocalSubscription::Drain(size_t strand) {
  const CallbackRunner::Handling handling(*runner_, this);
  std::vector<QueuedEvent> events;
  {
    MutexLock lock(mutex_);
    events.swap(spare_events_);
    strands_.Begin(strand, &events);
    CountQueued();
  }
  const Turn turn{.handling = handling};
  std::vector<QueuedEvent> unfinished = HandleForOneSlice(events, turn);
  if (!replay_) events.clear();
  EndDrain(strand, turn, events, std::move(unfinished));
}

void LocalSubscription::EndDrain(size_t strand, const Turn& turn, std::vector<QueuedEvent>& handled,
                                 std::vector<QueuedEvent> unfinished) {
  const bool was_slow = turn.slice.over();
  StrandSet::Posts posts;
  bool room = false;
  bool ended = false;
  {
    MutexLock lock(mutex_);
    if (stage_ == Stage::kFinishing && silent_.load(std::memory_order_relaxed)) {
      NoteMissed(std::exchange(unfinished, {}));
      TellMissed(lock);
    }
    if (stage_ == Stage::kEnded && !unfinished.empty()) {
      lock.unlock();
      for (const QueuedEvent& event : std::exchange(unfinished, {})) Decline(event);
      lock.lock();
    }
    for (const QueuedEvent& event : handled) NoteHandled(event);
    strands_.End(strand, &posts, was_slow, std::move(unfinished));
    CountQueued();
    if (stage_ == Stage::kFinishing && strands_.idle()) stage_ = Stage::kEnded;
    ended = stage_ == Stage::kEnded;
    room = flow_ == Flow::kPaused && stage_ == Stage::kConfirmed && strands_.HalfFree();
    if (room) flow_ = Flow::kFlowing;
    if (ended || replay_) changed_.notify_all();
    if (handled.empty() && spare_events_.capacity() == 0 && handled.capacity() <= kSpareEventsMax) {
      handled.swap(spare_events_);
    }
  }
  handled.clear();
  PostDrains(posts);
  if (room) on_room_(shared_from_this());
  if (ended) DropHandlersIfEnded();
}

void LocalSubscription::NoteHandled(const QueuedEvent& event) {
  if (event.kind == QueuedEvent::Kind::kMessage) {
    for (uint32_t i = 0; i < event.count; ++i) {
      const Record& record = event.record.get()[i];
      if (record.position) progress_.MessageHandled(record.view.topic, *record.position);
    }
  } else if (event.kind == QueuedEvent::Kind::kGap) {
    progress_.GapHandled(*event.gap);
  } else if (event.kind == QueuedEvent::Kind::kAttached) {
    progress_.AttachedHandled(*event.attached);
  } else if (event.kind == QueuedEvent::Kind::kValuesSent) {
    progress_.ValuesHandled(*event.attached);
  } else if (event.kind == QueuedEvent::Kind::kComplete) {
    complete_ = true;
  } else if (event.kind == QueuedEvent::Kind::kCheckpoint) {
    progress_.CheckpointHandled(checkpoints_.front().first, std::move(checkpoints_.front().second));
    checkpoints_.erase(checkpoints_.begin());
  }
}

std::vector<QueuedEvent> LocalSubscription::HandleForOneSlice(std::vector<QueuedEvent>& events,
                                                              const Turn& turn) {
  std::vector<QueuedEvent> unfinished;
  auto next = events.begin();
  while (next != events.end() && !silent_.load(std::memory_order_relaxed)) {
    QueuedEvent& event = *next++;
    if (event.kind == QueuedEvent::Kind::kMessage) {
      HandleMessages(event, turn, &unfinished);
    } else {
      CallGuarded([&] { Handle(event); }, on_threw_);
    }
    if (!unfinished.empty() || (next != events.end() && turn.slice.over())) break;
  }
  std::move(next, events.end(), std::back_inserter(unfinished));
  events.erase(next, events.end());
  return unfinished;
}

void LocalSubscription::HandleMessages(QueuedEvent& event, const Turn& turn,
                                       std::vector<QueuedEvent>* unfinished) {
  if (!handler_) return;
  // Replay messages are looked at once more when they are done.
  Message message(replay_ ? event.record : std::move(event.record));
  for (uint32_t handled = 1;; ++handled) {
    CallGuarded([&] { handler_(message); }, on_threw_);
    if (replay_ && turn.handling.is_cut_off()) {
      // The position stays before this message, so it is redelivered after a restart.
      event.count = handled - 1;
      return BecomeEnded();
    }
    if (handled == event.count) return;
    const Record* const next = message.record_.get() + 1;
    message.record_ = std::shared_ptr<const Record>(std::move(message.record_), next);
    if (silent_.load(std::memory_order_relaxed) || turn.slice.over()) {
      QueuedEvent& rest = unfinished->emplace_back();
      rest.count = std::exchange(event.count, handled) - handled;
      rest.record = std::move(message.record_);
      return;
    }
  }
}

void LocalSubscription::Handle(QueuedEvent& event) {
  switch (event.kind) {
    case QueuedEvent::Kind::kGap:
      if (options_.on_gap) options_.on_gap(*event.gap);
      return;
    case QueuedEvent::Kind::kConfirmed:
      if (options_.on_confirmed) options_.on_confirmed();
      return;
    case QueuedEvent::Kind::kVerdict: {
      std::optional<Verdict> verdict;
      {
        MutexLock lock(mutex_);
        verdict = std::exchange(verdict_, std::nullopt);
      }
      if (verdict && options_.on_verdict) options_.on_verdict(*verdict);
      return;
    }
    case QueuedEvent::Kind::kAttached:
      if (options_.on_attached) options_.on_attached(*event.attached);
      return;
    case QueuedEvent::Kind::kValuesSent:
      if (on_values_) on_values_(event.attached->topic);
      return;
    case QueuedEvent::Kind::kRefused:
      if (options_.on_refused) options_.on_refused(error());
      return;
    case QueuedEvent::Kind::kCaughtUp:
      if (options_.on_caught_up) options_.on_caught_up();
      return;
    case QueuedEvent::Kind::kComplete:
      if (on_complete_) on_complete_();
      return;
    case QueuedEvent::Kind::kMessage:
    case QueuedEvent::Kind::kCheckpoint:
    case QueuedEvent::Kind::kBarrier:
    case QueuedEvent::Kind::kReplaced:
      return;
  }
}

void LocalSubscription::DropHandlersIfEnded() {
  MessageHandler handler;
  SubscribeOptions options;
  ValuesCall on_values;
  std::function<void()> on_complete;
  MutexLock lock(mutex_);
  if (stage_ != Stage::kEnded || strands_.running() > 0) return;
  handler = std::exchange(handler_, nullptr);
  options = std::exchange(options_, SubscribeOptions());
  on_values = std::exchange(on_values_, nullptr);
  on_complete = std::exchange(on_complete_, nullptr);
}

}  // namespace belfry::client
