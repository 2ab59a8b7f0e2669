// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/group.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "broker/groups/dead_letter.h"
#include "broker/groups/settings.h"
#include "common/duration.h"
#include "common/random_id.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {
namespace {

// Of deadlines and delays. Also how often positions are stored: what was done since then is done
// again if the node dies.
constexpr Duration kCheckEvery = std::chrono::milliseconds(50);
constexpr Duration kRetryWriteAfter = std::chrono::seconds(1);
// Workers send their requests again.
constexpr size_t kWaitingMax = 10'000;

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

Group::Group(const Context& context, std::string name)
    : context_(context),
      name_(std::move(name)),
      store_(broker(), *this, name_),
      dead_letters_(broker()),
      timer_(context.home.reactor(), [this] { Step(); }),
      counted_at_(broker().now()) {}

bool Group::IsConnected(const std::string& mailbox) {
  return broker().node().interest.SubscribersOf(mailbox).active != 0;
}

void Group::Send(const std::string& mailbox, std::string_view reply) {
  broker().PublishInternal(mailbox, reply);
}

// ---- requests

void Group::OnRequest(v1::GroupRequest request) {
  if (phase_ == Phase::kRunning || phase_ == Phase::kPaused) {
    Handle(request);
    AskForStep();
  } else if (waiting_.size() < kWaitingMax) {
    // Its results are of an earlier dispatcher.
    request.clear_done();
    request.clear_failed();
    // A copy, because a cleared field keeps its memory.
    waiting_.push_back(request);
  }
}

void Group::FinishLoading() {
  if (store_.state() == GroupStore::State::kLoaded) {
    unused_ = std::chrono::milliseconds(store_.group().unused_ms());
    totals_.set_gaps(store_.progress().gaps().size());
    for (const core::Gap& gap : store_.progress().gaps())
      totals_.set_lost(totals_.lost() + gap.count);
    Restart();
  } else {
    const auto creator = std::find_if(waiting_.begin(), waiting_.end(), MayCreate);
    if (creator == waiting_.end()) return End(ErrorCode::kNoGroup, NoGroupText(name_));
    Create(*creator);
  }
  phase_ = Phase::kRunning;
  for (v1::GroupRequest& request : std::exchange(waiting_, {})) OnRequest(std::move(request));
}

void Group::Create(const v1::GroupRequest& request) {
  v1::StoredGroup& group = store_.Change();
  group.set_filter(request.filter());
  *group.mutable_settings() = DefaultSettings(name_);
  group.mutable_settings()->MergeFrom(request.settings());
  was_used_ = true;
  BeginAt(request.start());
  context_.log.Info("consumer group created", {{"group", name_}, {"filter", request.filter()}});
}

void Group::Handle(const v1::GroupRequest& request) {
  using Request = v1::GroupRequest;
  const std::string& filter = store_.group().filter();
  if (!request.filter().empty() && request.filter() != filter) {
    return SendError(
        broker(), request.mailbox(), ErrorCode::kBadGroup,
        fmt::format("consumer group {} consumes {}, not {}; use that filter, or another group",
                    name_, filter, request.filter()));
  }
  was_used_ = was_used_ || request.kind() <= Request::KIND_ACKNOWLEDGE;
  switch (request.kind()) {
    case Request::KIND_DELETE:
      if (dispatcher_->workers() == 0) return Delete(request.mailbox());
      return SendError(
          broker(), request.mailbox(), ErrorCode::kBadGroup,
          fmt::format("consumer group {} has workers, which would recreate it; stop them first",
                      name_));
    case Request::KIND_REPLAY:
      if (std::exchange(replayed_for_, request.mailbox()) == request.mailbox()) break;
      context_.log.Info("consumer group restarts from a new position",
                        {{"group", name_}, {"start", request.start().ShortDebugString()}});
      BeginAt(request.start());
      break;
    case Request::KIND_SET:
      ChangeSettings(request.settings());
      if (request.start().skip_damaged() && !store_.group().start().skip_damaged()) {
        store_.Change().mutable_start()->set_skip_damaged(true);
        Restart();
      }
      break;
    case Request::KIND_JOIN:
      ChangeSettings(request.settings());
      dispatcher_->OnRequest(request, broker().now());
      break;
    case Request::KIND_SHOW:
      break;
    default: {
      // This worker had joined before the group lost track of it, or began on this node.
      if (request.kind() == Request::KIND_WORK && dispatcher_->workers() == 0 &&
          !broker().node().replay->OnlyReplay({FilterKind::kWildcard, filter})) {
        dispatcher_->AddGap(core::Gap::OfUnknownCount(core::GapCause::kReconnect));
      }
      v1::GroupReply reply;
      reply.set_acknowledged(dispatcher_->OnRequest(request, broker().now()));
      if (request.kind() != Request::KIND_ACKNOWLEDGE) return;
      return Send(request.mailbox(), reply.SerializeAsString());
    }
  }
  if (confirmations_.size() < kWaitingMax) {
    confirmations_.push_back({request.mailbox(), request.kind(), store_.version()});
  }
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
  if (after.order_by_key() != before.order_by_key()) Restart();
}

void Group::BeginAt(v1::GroupStart start) {
  if (start.has_age_us()) start.set_time_unix_us(broker().UnixMicrosAgo(start.age_us()));
  store_.BeginAt(start);
  start_version_ = store_.version();
  next_save_ = {};
  Restart();
}

void Group::Restart() {
  reader_.reset();
  // Ids stay below 2^53, which JavaScript counts exactly.
  dispatcher_.emplace(static_cast<Mailboxes&>(*this), store_.progress(), store_.group().settings(),
                      totals_, (RandomId() >> 12) + 1);
  reader_.emplace(broker(), static_cast<GroupReader::Owner&>(*this), name_, store_.group(),
                  store_.progress(), *dispatcher_);
}

bool Group::has_begun() const {
  return (!reader_ || reader_->state() == GroupReader::State::kReading) &&
         store_.saved_version() >= start_version_;
}

void Group::Confirm() {
  const std::string problem = confirmations_.empty() ? "" : Problem();
  std::erase_if(confirmations_, [&](const Confirmation& waiting) {
    const bool is_join = waiting.kind == v1::GroupRequest::KIND_JOIN;
    const bool is_settled = has_begun() && (is_join || store_.saved_version() >= waiting.version);
    const bool is_stuck = !store_.error().empty() || (!has_begun() && !problem.empty());
    if (!is_settled && !is_stuck) return false;
    if (is_settled || waiting.kind == v1::GroupRequest::KIND_SHOW) {
      v1::GroupReply reply;
      if (!is_join) *reply.mutable_status() = Describe().value_or(v1::GroupStatus());
      Send(waiting.mailbox, reply.SerializeAsString());
    } else {
      SendError(broker(), waiting.mailbox, ErrorCode::kGroupUnavailable, problem);
    }
    return true;
  });
}

// ---- steps

void Group::AskForStep() {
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
  if (phase_ == Phase::kLoading) FinishLoading();
  if (phase_ >= Phase::kDeleting) return;
  const Instant now = broker().now();
  if (now >= next_check_) {
    next_check_ = now + kCheckEvery;
    dispatcher_->Tick(now);
  }
  FollowReader();
  Confirm();
  if (phase_ == Phase::kRunning && has_begun()) {
    const bool is_reading = reader_ && dispatcher_->wants_messages() && reader_->Behind(1) != 0;
    dispatcher_->Dispatch(now, is_reading);
    if (reader_) reader_->ReadOn();
  }
  Write(now);
  if (!timer_.active() && (store_.changed() || dispatcher_->has_timers())) {
    timer_.StartOnce(kCheckEvery);
  }
}

void Group::FollowReader() {
  const v1::StoredGroup& group = store_.group();
  if (!reader_ && (dispatcher_->workers() != 0 || !context_.rules.IsLive(group.filter()))) {
    reader_.emplace(broker(), static_cast<GroupReader::Owner&>(*this), name_, group,
                    store_.progress(), *dispatcher_);
  }
  if (!reader_ || reader_->state() != GroupReader::State::kReading) return;
  if (group.as_of().empty() && !reader_->as_of().empty()) {
    for (const core::StorePosition& position : reader_->as_of()) {
      v1::StoredGroup::Commit& commit = *store_.Change().add_as_of();
      commit.set_store(position.store);
      commit.set_sequence(position.sequence);
    }
    start_version_ = store_.version();
    next_save_ = {};
  }
  if (dispatcher_->workers() == 0 && dispatcher_->messages() == 0 &&
      context_.rules.IsLive(group.filter())) {
    reader_.reset();
  }
}

void Group::Write(Instant now) {
  if (store_.changed() && !store_.writing() && now >= next_save_) {
    // A little less than the timer, which would otherwise come just too early.
    next_save_ = now + (store_.error().empty() ? kCheckEvery * 9 / 10 : kRetryWriteAfter);
    store_.Save();
  }
  if (!dead_letters_.busy() && now >= next_dead_letters_) WriteDeadLetters();
}

void Group::WriteDeadLetters() {
  const std::string& topic = store_.group().settings().dead_letter();
  std::vector<uint64_t> ids;
  for (const Dispatcher::DeadLetter& letter : dispatcher_->DeadLetters()) {
    AddDeadLetter(dead_letters_, letter, name_, topic);
    ids.push_back(letter.id);
  }
  if (ids.empty()) return dead_letter_error_.clear();
  dead_letters_.Send([this, topic, ids](auto outcomes) {
    for (size_t i = 0; i < ids.size() && dispatcher_; ++i) {
      if (outcomes[i].ok()) {
        dispatcher_->OnDeadLetterStored(ids[i]);
        continue;
      }
      dead_letter_error_ = fmt::format("dead letters cannot be stored in {}: {}", topic,
                                       ErrorCodeText(outcomes[i].error));
      next_dead_letters_ = broker().now() + kRetryWriteAfter;
    }
    AskForStep();
  });
}

void Group::Tick() {
  if (phase_ != Phase::kRunning) return;
  const std::string problem = Problem();
  if (std::exchange(logged_problem_, problem) != problem && !problem.empty()) {
    context_.log.Warn("a consumer group has a problem", {{"group", name_}, {"why", problem}});
  }
  if (std::exchange(logged_gaps_, totals_.gaps()) != totals_.gaps()) {
    context_.log.Warn(
        "a consumer group has lost messages",
        {{"group", name_}, {"gaps", totals_.gaps()}, {"lost_at_least", totals_.lost()}});
  }
  if (reader_ && reader_->state() == GroupReader::State::kRefused) Restart();
  Step();
  if (phase_ == Phase::kRunning) CountUnused(broker().now());
}

void Group::CountUnused(Instant now) {
  // Workers could not reach a node that stood still, so that time does not count.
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

// ---- the end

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
    // Requests that came meanwhile are sent again.
    group.phase_ = Phase::kEnded;
  };
  broker().node().replay->Delete(
      GroupStateTopic(name_),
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
  if (!reader_ || reader_->trouble() == ErrorCode::kNone) return dead_letter_error_;
  return fmt::format("topics matching {} cannot be read: {}", store_.group().filter(),
                     ErrorCodeText(reader_->trouble()));
}

std::optional<v1::GroupStatus> Group::Describe() const {
  if (phase_ != Phase::kRunning && phase_ != Phase::kPaused) return std::nullopt;
  v1::GroupStatus status = totals_;
  status.set_group(name_);
  status.set_filter(store_.group().filter());
  status.set_node_id(context_.node_id);
  *status.mutable_settings() = store_.group().settings();
  if (reader_) status.set_lag(reader_->Behind(std::numeric_limits<size_t>::max()));
  dispatcher_->Describe(broker().now(), broker().WallUnixMicros(), status);
  if (!dispatcher_->in_use()) status.set_unused_ms(ToMilliseconds(unused_));
  status.set_problem(Problem());
  return status;
}

}  // namespace belfry::groups
