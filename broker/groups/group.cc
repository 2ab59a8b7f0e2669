// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/group.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "broker/core/session/outgoing_moves.h"
#include "broker/groups/dead_letter.h"
#include "broker/groups/settings.h"
#include "common/duration.h"
#include "common/random_id.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {
namespace {

// How often deadlines and backoffs are checked and positions are stored. If the node dies, messages
// acknowledged since the last write are redelivered.
constexpr Duration kCheckEvery = std::chrono::milliseconds(50);
constexpr Duration kRetryWriteAfter = std::chrono::seconds(1);
// Limits queued requests and pending replies. Dropping more is safe, because senders retry.
constexpr size_t kWaitingMax = 10'000;
constexpr size_t kWaitingBytesMax = 4 << 20;
// Longer than it takes to save a group and to pause its state topic.
constexpr Duration kFrozenFor = std::chrono::milliseconds(1500);
constexpr Duration kCountingMax = std::chrono::seconds(1);
constexpr Duration kWakingMax = std::chrono::milliseconds(500);
// A group without workers buffers at most this many bytes, and checks its logs only every few
// ticks.
constexpr size_t kIdleBytesMax = 64 << 10;
constexpr uint64_t kIdleCheckTicks = 5;
// Long enough for an operator who has been alerted to look.
constexpr Duration kLossIsRecentFor = std::chrono::hours(1);

bool ChangesGroup(v1::GroupRequest::Kind kind) { return kind > v1::GroupRequest::KIND_SHOW; }

}  // namespace

void SendError(core::Broker& broker, const std::string& mailbox, ErrorCode code,
               const std::string& text) {
  v1::GroupReply reply;
  reply.set_error_code(static_cast<uint32_t>(code));
  reply.set_error_text(text);
  broker.PublishInternal(mailbox, reply.SerializeAsString());
}

std::string NoGroupText(const std::string& name) {
  return fmt::format("there is no consumer group {}; belfry groups lists them", name);
}

std::string NoLeaderText(const std::string& name) {
  return fmt::format(
      "consumer group {} has no leader that this node can reach; a majority of the nodes that "
      "store {} must be up (see belfry cluster)",
      name, GroupStateTopic(name));
}

Group::Group(const Context& context, std::string name, uint64_t tenure)
    : context_(context),
      name_(std::move(name)),
      state_topic_(GroupStateTopic(name_)),
      tenure_(tenure),
      store_(broker(), *this, name_),
      waiting_letters_(broker(), *this, name_, store_),
      dead_letters_(broker()),
      timer_(context.home.reactor(), [this] { Step(); }),
      counted_at_(broker().now()) {
  totals_.set_group(name_);
}

bool Group::IsConnected(const std::string& mailbox) {
  return broker().node().interest.SubscribersOf(mailbox).active != 0;
}

void Group::Send(const std::string& mailbox, std::string_view reply) {
  broker().PublishInternal(mailbox, reply);
}

// ---- requests

void Group::OnRequest(v1::GroupRequest request) {
  if (is_serving()) {
    Handle(request);
    ScheduleStep();
  } else if (waiting_.size() < kWaitingMax && waiting_bytes_ < kWaitingBytesMax) {
    waiting_bytes_ += request.ByteSizeLong();
    waiting_.push_back(std::move(request));
  }
}

void Group::Pause() {
  if (phase_ == Phase::kLoading) phase_ = Phase::kEnded;
  if (phase_ != Phase::kRunning) return;
  phase_ = Phase::kPaused;
  dispatcher_->StoreAttempts(/*moves=*/false);
  ScheduleStep();
}

void Group::MoveReader(const std::string& node_id) {
  // A stopping node without clients pauses its groups before it transfers their shards.
  if (is_serving() && reader_ && reader_->MoveTo(node_id)) reader_target_ = node_id;
}

void Group::HandOverLiveMessages() {
  frozen_until_ = broker().now() + kFrozenFor;
  reader_->set_cargo(dispatcher_->PackLiveMessages(broker().now()));
  reader_.reset();
}

void Group::Thaw() {
  frozen_until_.reset();
  if (reader_target_.empty()) return;
  // The shard has stayed. The workers get a gap when they are heard again.
  broker().outgoing_moves().Revoke(GroupReader::ClientIdOf(name_), reader_target_);
  Restart();
}

std::vector<v1::GroupRequest> Group::Freeze() {
  // Live messages are not stored, so they are dispatched for as long as possible.
  if (phase_ >= Phase::kDeleting || (dispatcher_ && context_.rules.IsLive(store_.group().filter())))
    return {};
  if (std::exchange(frozen_until_, broker().now() + kFrozenFor)) return {};
  ScheduleStep();
  if (phase_ == Phase::kLoading) {
    const std::deque<v1::GroupRequest> waiting = std::exchange(waiting_, {});
    return {waiting.begin(), waiting.end()};
  }
  dispatcher_->StoreAttempts(/*moves=*/true);
  std::vector<v1::GroupRequest> requests = dispatcher_->IntroduceWorkers();
  for (v1::GroupRequest& request : requests) request.set_group(name_);
  return requests;
}

bool Group::is_saved() const {
  if (ended() || !dispatcher_) return true;
  if (!reader_target_.empty() &&
      (reader_ || broker().outgoing_moves().IsUnderWay(GroupReader::ClientIdOf(name_)))) {
    return false;
  }
  const bool writes_letters = dispatcher_->has_dead_letters() && dead_letter_error_.empty();
  return !store_.changed() && !store_.writing() && !writes_letters;
}

void Group::FinishLoading() {
  if (store_.state() != GroupStore::State::kLoaded) {
    if (listing_) return;
    const auto creator = std::find_if(waiting_.begin(), waiting_.end(), MayCreate);
    if (creator == waiting_.end()) return End(ErrorCode::kNoGroup, NoGroupText(name_));
    if (creator->kind() == v1::GroupRequest::KIND_SET && creator->start().now()) {
      const v1::GroupRequest& request = *creator;
      return AfterListing(request, {FilterKind::kWildcard, request.filter()},
                          [this, request](const auto& now) { Create(request, now.committed); });
    }
    Create(*creator, {});
  } else if (!dispatcher_) {
    unused_ = std::chrono::milliseconds(store_.group().unused_ms());
    totals_.set_gaps(store_.progress().gaps().size());
    for (const core::Gap& gap : store_.progress().gaps())
      totals_.set_lost(totals_.lost() + gap.count);
    Restart();
  }
  phase_ = Phase::kRunning;
  for (v1::GroupRequest& request : std::exchange(waiting_, {})) OnRequest(std::move(request));
}

void Group::Create(const v1::GroupRequest& request, const std::vector<core::StorePosition>& now) {
  v1::StoredGroup& group = store_.Change();
  group.set_filter(request.filter());
  *group.mutable_settings() = DefaultSettings(name_);
  group.mutable_settings()->MergeFrom(request.settings());
  was_used_ = true;
  BeginAt(request.start(), now);
  // The worker had joined a group that has expired or was deleted since.
  const bool skips = request.start().now() || request.start().has_age_us();
  if (request.kind() == v1::GroupRequest::KIND_WORK && skips) {
    dispatcher_->AddGap(core::Gap::OfUnknownCount(core::GapCause::kReconnect));
  }
  context_.log.Info("consumer group created", {{"group", name_}, {"filter", request.filter()}});
}

void Group::Handle(const v1::GroupRequest& request) {
  const std::string& filter = store_.group().filter();
  if (!request.filter().empty() && request.filter() != filter) {
    return SendError(
        broker(), request.mailbox(), ErrorCode::kBadGroup,
        fmt::format("consumer group {} consumes {}, not {}; use that filter, or another group",
                    name_, filter, request.filter()));
  }
  if (request.kind() <= v1::GroupRequest::KIND_ACKNOWLEDGE) return HandleWorker(request);
  // Skip a command that has timed out, because it has already reported that nothing changed.
  if (IsConnected(request.mailbox())) HandleOperator(request);
}

void Group::HandleWorker(const v1::GroupRequest& request) {
  using Request = v1::GroupRequest;
  was_used_ = true;
  rejoining_until_ = {};
  if (request.kind() == Request::KIND_JOIN) ChangeSettings(request.settings());
  // This worker joined before the group lost track of it or moved to this node, so live messages
  // may have been lost.
  if (request.kind() == Request::KIND_WORK && dispatcher_->workers() == 0 &&
      !broker().node().replay->OnlyReplay({FilterKind::kWildcard, store_.group().filter()})) {
    dispatcher_->AddGap(core::Gap::OfUnknownCount(core::GapCause::kReconnect));
  }
  v1::GroupReply reply;
  reply.set_acknowledged(dispatcher_->OnRequest(request, broker().now()));
  if (request.kind() == Request::KIND_JOIN) AwaitSave(request);
  if (request.kind() == Request::KIND_ACKNOWLEDGE) {
    Send(request.mailbox(), reply.SerializeAsString());
  }
}

void Group::HandleOperator(const v1::GroupRequest& request) {
  using Request = v1::GroupRequest;
  const bool is_repeated = request.mailbox() == changed_for_;
  if (request.kind() == Request::KIND_DELETE) {
    if (dispatcher_->workers() == 0 && broker().now() >= rejoining_until_)
      return Delete(request.mailbox());
    return SendError(
        broker(), request.mailbox(), ErrorCode::kBadGroup,
        fmt::format("consumer group {} has workers, which would recreate it; stop them first",
                    name_));
  }
  if (request.kind() == Request::KIND_REPLAY && !is_repeated) {
    const auto replay = [this, request](const core::ReplayCatalog::Listing& now) {
      context_.log.Info("consumer group restarts from a new position",
                        {{"group", name_}, {"start", request.start().ShortDebugString()}});
      BeginAt(request.start(), now.committed);
      AwaitSave(request);
    };
    return AfterListing(request, {FilterKind::kWildcard, store_.group().filter()}, replay);
  }
  if (request.kind() >= Request::KIND_REDELIVER && !is_repeated) return ChangeMessage(request);
  if (request.kind() >= Request::KIND_RETRY && !is_repeated) {
    const std::string& topic = store_.group().settings().dead_letter();
    return AfterListing(request, {FilterKind::kLiteral, topic},
                        [this, request](const auto& letters) { ChangeLetters(request, letters); });
  }
  waiting_letters_.Refresh();
  if (request.kind() == Request::KIND_SET) {
    if (AbandonsRetries(request.settings())) {
      return SendError(broker(), request.mailbox(), ErrorCode::kConditionFailed,
                       "nothing was changed, because dead letters are being retried; let the "
                       "workers finish them before you change the dead-letter topic");
    }
    ChangeSettings(request.settings());
    if (request.start().skip_damaged() && !store_.group().start().skip_damaged()) {
      store_.Change().mutable_start()->set_skip_damaged(true);
      if (reader_) reader_->SkipDamaged();
    }
  }
  AwaitSave(request);
}

void Group::ChangeMessage(const v1::GroupRequest& request) {
  // A group that has just been loaded has yet to read the message. The sender repeats its request.
  const bool is_reading = reader_ && reader_->Behind(1) != 0 && dispatcher_->messages() == 0;
  if (phase_ != Phase::kRunning || !has_begun() || is_reading) return;
  const v1::PendingMessageId& id = request.message();
  const bool redelivers = request.kind() == v1::GroupRequest::KIND_REDELIVER;
  const StatusOr<uint64_t> letter = redelivers ? uint64_t{0} : dispatcher_->GiveUp(id);
  const Status status = redelivers ? dispatcher_->Redeliver(id) : letter.status();
  if (!status.ok()) {
    return SendError(broker(), request.mailbox(), ErrorCode::kConditionFailed,
                     "nothing was changed, because " + MessageOf(status));
  }
  context_.log.Info(redelivers ? "consumer group redelivers a message"
                               : "consumer group moves a message to its dead letters",
                    {{"group", name_}, {"topic", id.topic()}, {"offset", id.offset()}});
  changed_for_ = request.mailbox();
  letters_changed_.reset();
  given_up_ = *letter;
  AwaitSave(request);
}

void Group::ChangeLetters(const v1::GroupRequest& request,
                          const core::ReplayCatalog::Listing& letters) {
  using Request = v1::GroupRequest;
  waiting_letters_.OnListed(letters);
  // Drop the request; its sender repeats it.
  if (waiting_letters_.IsAhead(request)) return changed_for_.clear();
  const core::Epoch epoch = store_.group().retry_epoch();
  const bool was_retrying = RetryReader::IsNeeded(store_);
  if (request.kind() == Request::KIND_RETRY) {
    letters_changed_ = waiting_letters_.RetryAll();
  } else if (request.kind() == Request::KIND_DISCARD_ALL) {
    letters_changed_ = waiting_letters_.DiscardAll();
  } else if (const StatusOr<uint64_t> count = waiting_letters_.Settle(request); count.ok()) {
    letters_changed_ = *count;
  } else {
    changed_for_.clear();
    return SendError(broker(), request.mailbox(), ErrorCode::kConditionFailed,
                     MessageOf(count.status()));
  }
  context_.log.Info(request.kind() <= Request::KIND_RETRY_LETTERS
                        ? "consumer group retries its dead letters"
                        : "consumer group discards dead letters",
                    {{"group", name_}, {"letters", letters_changed_.value_or(0)}});
  // The retry reader's offset belongs to another log, or lies before letters that were skipped.
  if (store_.group().retry_epoch() != epoch || !was_retrying) retries_.reset();
  next_save_ = {};
  AwaitSave(request);
}

void Group::AwaitSave(const v1::GroupRequest& request) {
  if (confirmations_.size() < kWaitingMax) {
    const bool is_join = request.kind() == v1::GroupRequest::KIND_JOIN;
    confirmations_.push_back({request.mailbox(), request.kind(), store_.version(),
                              request.list_letters(),
                              is_join ? Instant() : broker().now() + kCountingMax});
    if (request.has_list_pending()) confirmations_.back().lists_pending = request.list_pending();
    if (request.kind() == v1::GroupRequest::KIND_DEAD_LETTER)
      confirmations_.back().dying = given_up_;
  }
}

void Group::AfterListing(const v1::GroupRequest& request, FilterView filter,
                         std::function<void(const core::ReplayCatalog::Listing&)> then) {
  // Drop the request; its sender repeats it.
  if (std::exchange(listing_, true)) return;
  const auto on_listed = [mailbox = request.mailbox(), text = std::string(filter.text),
                          then = std::move(then)](Group& group, const auto& listing) {
    group.listing_ = false;
    if (group.phase_ >= Phase::kPaused) return;
    if (listing.complete() && group.IsConnected(mailbox)) {
      group.changed_for_ = mailbox;
      then(listing);
      return group.ScheduleStep();
    }
    const std::string why = fmt::format("nothing was changed, because {} cannot be read: {}", text,
                                        ErrorCodeText(listing.error));
    if (group.phase_ == Phase::kLoading) return group.End(ErrorCode::kGroupUnavailable, why);
    SendError(group.broker(), mailbox, ErrorCode::kGroupUnavailable, why);
  };
  using Want = core::ReplayCatalog::Want;
  broker().node().replay->List(filter,
                               filter.kind == FilterKind::kLiteral ? Want::kLogs : Want::kPositions,
                               [&reactor = context_.home.reactor(), weak = weak_from_this(),
                                on_listed](core::ReplayCatalog::Listing listing) {
                                 reactor.Post([weak, on_listed, listing = std::move(listing)] {
                                   if (const auto self = weak.lock()) on_listed(*self, listing);
                                 });
                               });
}

bool Group::AbandonsRetries(const v1::GroupSettings& given) const {
  const std::string& topic = given.dead_letter();
  if (topic.empty() || topic == store_.group().settings().dead_letter()) return false;
  return (retries_ && retries_->Behind() != 0) ||
         (picked_ ? picked_->Behind() != 0 : !store_.group().picked_letters().empty());
}

void Group::ChangeSettings(const v1::GroupSettings& given) {
  const v1::GroupSettings before = store_.group().settings();
  v1::GroupSettings after = before;
  after.MergeFrom(given);
  if (after.SerializeAsString() == before.SerializeAsString()) return;
  context_.log.Info("consumer group settings changed",
                    {{"group", name_}, {"settings", after.ShortDebugString()}});
  *store_.Change().mutable_settings() = after;
  next_save_ = next_dead_letters_ = {};
  waiting_letters_.Refresh();
  dispatcher_->ApplyOrdering();
}

void Group::BeginAt(v1::GroupStart start, const std::vector<core::StorePosition>& now) {
  if (start.has_age_us()) start.set_time_unix_us(broker().UnixMicrosAgo(start.age_us()));
  store_.BeginAt(start);
  if (start.now() && !now.empty()) SetAsOf(now);
  start_version_ = store_.version();
  next_save_ = {};
  Restart();
}

void Group::SetAsOf(const std::vector<core::StorePosition>& positions) {
  store_.SetAsOf(positions, broker().WallUnixMicros());
  start_version_ = store_.version();
  next_save_ = {};
}

void Group::Restart() {
  constexpr Duration kRejoinTime = std::chrono::seconds(5);
  if (dispatcher_ && dispatcher_->workers() != 0) rejoining_until_ = broker().now() + kRejoinTime;
  reader_.reset();
  reader_target_.clear();
  retries_.reset();
  picked_.reset();
  // Ids stay below 2^53, which JavaScript counts exactly.
  dispatcher_.emplace(static_cast<Mailboxes&>(*this), store_.progress(), store_.group().settings(),
                      totals_, (RandomId() >> 12) + 1, &context_.budget);
  dispatcher_->SetWallClock(broker().now(), broker().WallUnixMicros());
  dispatcher_->InheritAttempts(broker().now());
  log_check_.emplace(broker(), *dispatcher_, [this] { ScheduleStep(); });
  reader_.emplace(broker(), static_cast<GroupReader::Owner&>(*this), name_, store_, *dispatcher_);
  dispatcher_->UnpackLiveMessages(reader_->TakeCargo(), broker().node().memory, broker().now());
}

bool Group::has_begun() const {
  return (!reader_ || reader_->state() == GroupReader::State::kReading) &&
         store_.saved_version() >= start_version_;
}

void Group::Confirm() {
  const std::string problem = confirmations_.empty() ? "" : Problem();
  bool is_unsaved = false;
  std::erase_if(confirmations_, [&](const Confirmation& waiting) {
    if (waiting_letters_.busy() && broker().now() < waiting.counts_until) return false;
    if (waiting.dying != 0 && dispatcher_->Holds(waiting.dying)) {
      if (dead_letter_error_.empty()) return false;
      SendError(broker(), waiting.mailbox, ErrorCode::kGroupUnavailable,
                dead_letter_error_ + "; the group keeps trying");
      return true;
    }
    const bool is_join = waiting.kind == v1::GroupRequest::KIND_JOIN;
    const bool is_saved = store_.saved_version() >= waiting.version;
    const bool is_stuck = !store_.error().empty() || (!has_begun() && !problem.empty());
    const bool changes = ChangesGroup(waiting.kind);
    // A change that is stored has been made, whether or not the topics can be read.
    const bool is_settled =
        (has_begun() && (is_join || is_saved)) || (changes && is_saved && is_stuck);
    if (!is_settled && (changes ? store_.error().empty() || store_.writing() : !is_stuck)) {
      return false;
    }
    if (is_settled || waiting.kind == v1::GroupRequest::KIND_SHOW) {
      v1::GroupReply reply;
      if (!is_join) *reply.mutable_status() = Describe().value_or(v1::GroupStatus());
      if (waiting.kind == v1::GroupRequest::KIND_SHOW) {
        lag_history_.Report(broker().now(), *reply.mutable_status());
      }
      if (waiting.lists_letters) waiting_letters_.Describe(reply);
      if (waiting.lists_pending) {
        *reply.mutable_pending() = dispatcher_->ListPending(*waiting.lists_pending, broker().now());
        const uint64_t lag = reply.status().lag();
        reply.mutable_pending()->set_unread(lag - std::min<uint64_t>(lag, dispatcher_->messages()));
      }
      reply.set_knows_letters(!is_join);
      reply.set_knows_pending(!is_join);
      if (waiting.kind >= v1::GroupRequest::KIND_RETRY && waiting.mailbox == changed_for_ &&
          letters_changed_) {
        reply.mutable_status()->set_letters_changed(*letters_changed_);
      }
      Send(waiting.mailbox, reply.SerializeAsString());
    } else {
      is_unsaved = is_unsaved || changes;
      SendError(broker(), waiting.mailbox, ErrorCode::kGroupUnavailable, problem);
    }
    return true;
  });
  // End the group, so that it is reloaded without the unsaved change.
  if (is_unsaved) End(ErrorCode::kGroupUnavailable, problem);
}

// ---- steps

void Group::ScheduleStep() {
  if (std::exchange(step_due_, true)) return;
  context_.home.reactor().Post([weak = weak_from_this()] {
    if (const auto self = weak.lock()) {
      self->step_due_ = false;
      self->Step();
    }
  });
}

void Group::Step() {
  if (phase_ >= Phase::kDeleting || store_.state() == GroupStore::State::kLoading) return;
  if (store_.state() == GroupStore::State::kFailed) {
    return End(ErrorCode::kGroupUnavailable, store_.error());
  }
  if (!HasTenure()) {
    if (!ended() && !timer_.active()) timer_.StartOnce(kCheckEvery);
    return;
  }
  if (reader_ && reader_->is_sent_away()) HandOverLiveMessages();
  if (frozen_until_) {
    // Deadlines wait until the host has passed on the results that it has kept.
    next_check_ = broker().now() + kCheckEvery;
    if (broker().now() >= *frozen_until_) Thaw();
    if (store_.error().empty()) next_save_ = {};
    if (!timer_.active()) timer_.StartOnce(kCheckEvery);
  }
  if (phase_ == Phase::kLoading && !frozen()) FinishLoading();
  if (phase_ >= Phase::kDeleting || phase_ == Phase::kLoading) return;
  const Instant now = broker().now();
  if (now >= next_check_) {
    next_check_ = now + kCheckEvery;
    dispatcher_->SetWallClock(now, broker().WallUnixMicros());
    dispatcher_->Tick(now);
    if (const uint64_t count = dispatcher_->TakeUnlistedCount(); count != 0) {
      context_.log.Info("consumer group redelivers messages that their worker has not reported",
                        {{"group", name_}, {"messages", count}});
    }
  }
  UpdateReaders();
  waiting_letters_.Step();
  if (picked_) picked_->Step();
  if (phase_ == Phase::kRunning && !frozen() && has_begun()) Dispatch(now);
  Write(now);
  Confirm();
  if (!timer_.active() && (store_.changed() || dispatcher_->has_timers() || now < waking_until_)) {
    timer_.StartOnce(kCheckEvery);
  }
}

bool Group::HasTenure() {
  const uint64_t tenure = broker().node().replay->TenureOf(state_topic_);
  if (tenure != 0 && tenure != tenure_) {
    End(ErrorCode::kGroupUnavailable, "the consumer group is moving to a new leader");
  }
  return tenure == tenure_;
}

void Group::Dispatch(Instant now) {
  if (std::exchange(idle_, !dispatcher_->in_use()) && !idle_) {
    waking_until_ = now + kWakingMax;
    log_check_->Begin(Duration(0));
  }
  if (reader_) reader_->ReadOn();
  if (retries_) retries_->ReadOn();
  if (idle_) return;
  const bool is_behind =
      (reader_ && reader_->Behind(1) != 0) || (retries_ && retries_->is_behind());
  const bool is_reading = is_behind && dispatcher_->wants_messages();
  if (now < waking_until_ && (is_reading || log_check_->busy())) return;
  waking_until_ = {};
  dispatcher_->Dispatch(now, is_reading);
  if (reader_) reader_->ReadOn();
}

void Group::UpdateReaders() {
  const v1::StoredGroup& group = store_.group();
  if (!reader_ && reader_target_.empty() &&
      (dispatcher_->workers() != 0 || !context_.rules.IsLive(group.filter()))) {
    reader_.emplace(broker(), static_cast<GroupReader::Owner&>(*this), name_, store_, *dispatcher_);
  }
  if (!retries_ && RetryReader::IsNeeded(store_)) {
    retries_.emplace(broker(), static_cast<GroupReader::Owner&>(*this), name_, store_,
                     *dispatcher_);
  }
  if (!picked_ && !group.picked_letters().empty()) {
    picked_.emplace(broker(), static_cast<GroupReader::Owner&>(*this), name_, store_, *dispatcher_);
  }
  if (!reader_ || reader_->state() != GroupReader::State::kReading) return;
  if (group.as_of().empty() && !reader_->as_of().empty()) SetAsOf(reader_->as_of());
  // Stay subscribed while live messages wait, so that later ones are not lost unnoticed. Requests
  // are exempt, because their senders get an error.
  if (dispatcher_->workers() == 0 && dispatcher_->has_only_requests() &&
      context_.rules.IsLive(group.filter()) && !reader_->is_moving()) {
    reader_.reset();
  }
}

void Group::Write(Instant now) {
  if (store_.changed() && !store_.writing() && now >= next_save_) {
    // Slightly less than the timer's period, or the timer would fire just too early.
    next_save_ = now + (store_.error().empty() ? kCheckEvery * 9 / 10 : kRetryWriteAfter);
    store_.Save(tenure_);
  }
  if (!dead_letters_.busy() && now >= next_dead_letters_) WriteDeadLetters();
}

void Group::WriteDeadLetters() {
  const std::string& topic = store_.group().settings().dead_letter();
  std::vector<uint64_t> ids;
  for (const Dispatcher::DeadLetter& letter : dispatcher_->DeadLetters()) {
    if (AddDeadLetter(dead_letters_, letter, name_, topic)) {
      ids.push_back(letter.id);
    } else {
      dispatcher_->OnDeadLetterStored(letter.id);
      ScheduleStep();
    }
  }
  if (ids.empty()) return dead_letter_error_.clear();
  dead_letters_.Send([this, topic, ids](auto outcomes) {
    waiting_letters_.Refresh();
    for (size_t i = 0; i < ids.size() && dispatcher_; ++i) {
      if (outcomes[i].ok()) {
        dispatcher_->OnDeadLetterStored(ids[i]);
        continue;
      }
      dead_letter_error_ = fmt::format("dead letters cannot be stored in {}: {}", topic,
                                       ErrorCodeText(outcomes[i].error));
      next_dead_letters_ = broker().now() + kRetryWriteAfter;
    }
    ScheduleStep();
  });
}

void Group::Tick() {
  if (phase_ != Phase::kRunning) return;
  const std::string problem = Problem();
  if (std::exchange(logged_problem_, problem) != problem && !problem.empty()) {
    context_.log.Warn("a consumer group has a problem", {{"group", name_}, {"why", problem}});
  }
  NoteLosses();
  const bool holds_too_much = dispatcher_->bytes() > kIdleBytesMax && dispatcher_->messages() > 1 &&
                              dispatcher_->is_replaceable();
  const bool is_refused = reader_ && reader_->state() == GroupReader::State::kRefused;
  if ((holds_too_much || is_refused) && reader_target_.empty()) Restart();
  if (!idle_ || ++ticks_ % kIdleCheckTicks == 0) log_check_->Begin(std::chrono::seconds(1));
  Step();
  if (phase_ == Phase::kRunning && HasTenure()) CountUnused(broker().now());
}

GroupLosses Group::Losses() const {
  return {.group = name_,
          .dead = totals_.dead(),
          .gaps = totals_.gaps(),
          .last_loss_unix_us = last_loss_unix_us_};
}

void Group::NoteLosses() {
  // Stored gaps count only once the group has started on this node.
  if (totals_.gaps() == 0 || !store_.progress().TakeNewLoss()) return;
  last_loss_unix_us_ = broker().WallUnixMicros();
  if (std::exchange(logged_gaps_, totals_.gaps()) == totals_.gaps()) {
    // The gap of a group without workers can grow for days.
    if (broker().now() < next_warning_of_same_gap_) return;
    next_warning_of_same_gap_ = broker().now() + std::chrono::minutes(1);
  }
  context_.log.Warn(
      "a consumer group has lost messages",
      {{"group", name_}, {"gaps", totals_.gaps()}, {"lost_at_least", totals_.lost()}});
}

void Group::CountUnused(Instant now) {
  // Time in which this node was stalled does not count, because workers could not reach it.
  const Duration passed = std::min<Duration>(now - counted_at_, std::chrono::seconds(2));
  counted_at_ = now;
  const bool is_used = std::exchange(was_used_, false) || dispatcher_->in_use();
  unused_ = is_used ? Duration(0) : unused_ + passed;
  const v1::StoredGroup& group = store_.group();
  const Duration limit = std::chrono::milliseconds(group.settings().expire_after_ms());
  if (limit.count() != 0 && unused_ >= limit) return Delete("");
  // A restart forgets at most a tenth of the limit.
  const Duration stored = std::chrono::milliseconds(group.unused_ms());
  const Duration step = std::min<Duration>(limit / 10, std::chrono::hours(1));
  if (unused_ < stored || (limit.count() != 0 && unused_ - stored > step)) {
    store_.Change().set_unused_ms(ToMilliseconds(unused_));
  }
}

// ---- deletion and ending

void Group::Delete(const std::string& mailbox) {
  phase_ = Phase::kDeleting;
  reader_.reset();
  context_.log.Info(mailbox.empty() ? "consumer group expired" : "consumer group deleted",
                    {{"group", name_}});
  const auto finish = [mailbox](Group& group, const Status& status) {
    if (!mailbox.empty() && (status.ok() || status.code() == StatusCode::kNotFound)) {
      group.Send(mailbox, "");
    } else if (!mailbox.empty()) {
      SendError(group.broker(), mailbox, ErrorCode::kGroupUnavailable, MessageOf(status));
    }
    // Requests that arrived meanwhile are dropped; their senders retry.
    group.phase_ = Phase::kEnded;
  };
  broker().node().replay->Delete(
      state_topic_,
      [&reactor = context_.home.reactor(), weak = weak_from_this(), finish](const Status& status) {
        reactor.Post([weak, finish, status = MakeStatus(status.code(), MessageOf(status))] {
          if (const auto self = weak.lock()) finish(*self, status);
        });
      });
}

void Group::End(ErrorCode code, const std::string& why) {
  phase_ = Phase::kEnded;
  reader_.reset();
  for (const v1::GroupRequest& request : waiting_)
    SendError(broker(), request.mailbox(), code, why);
}

// ---- for operators

std::string Group::Problem() const {
  if (!store_.error().empty()) return store_.error();
  if (broker().node().partitioned && !broker().node().replay->Reaches(state_topic_)) {
    return NoLeaderText(name_);
  }
  if (!reader_ || reader_->trouble() == ErrorCode::kNone) return dead_letter_error_;
  return fmt::format("topics matching {} cannot be read: {}", store_.group().filter(),
                     ErrorCodeText(reader_->trouble()));
}

std::optional<v1::GroupStatus> Group::Describe() const {
  if (!is_serving()) return std::nullopt;
  v1::GroupStatus status = totals_;
  status.set_filter(store_.group().filter());
  status.set_node_id(context_.node_id);
  *status.mutable_settings() = store_.group().settings();
  if (reader_) status.set_lag(reader_->Behind(std::numeric_limits<size_t>::max()));
  status.set_dead_retrying((retries_ ? retries_->Behind() : 0) +
                           (picked_ ? picked_->Behind() : store_.group().picked_letters().size()));
  if (const auto waiting = waiting_letters_.count()) status.set_dead_waiting(*waiting);
  status.set_lag(status.lag() + status.dead_retrying());
  dispatcher_->Describe(broker().now(), broker().WallUnixMicros(), status);
  if (!dispatcher_->in_use()) status.set_unused_ms(ToMilliseconds(unused_));
  status.set_problem(Problem());
  const std::chrono::microseconds since_loss(broker().WallUnixMicros() - last_loss_unix_us_);
  status.set_recent_loss(store_.progress().has_gaps() || since_loss < kLossIsRecentFor);
  return status;
}

}  // namespace belfry::groups
