// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/group_host.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "broker/groups/request_check.h"
#include "common/topic/channel.h"
#include "common/topic/client_topics.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {

GroupHost::GroupHost(reactors::BrokerReactor& home, std::string node_id,
                     GroupTopicRules::Sources sources, const core::ReplayCatalog& logs,
                     observability::Log& log)
    : logs_(logs),
      rules_(std::move(sources)),
      context_{home, rules_, log, std::move(node_id), budget_} {
  // Well below the level at which the node refuses work.
  if (const size_t limit = broker().node().memory.limit(); limit != 0) budget_.limit = limit / 4;
}

void GroupHost::Start() {
  reactor().Call([this] {
    timer_.emplace(reactor(), [this] { Tick(); });
    list_soon_.emplace(reactor(), [this] { UpdateStatuses(); });
    moves_timer_.emplace(reactor(), [this] { FollowMoves(); });
    timer_->StartPeriodic(std::chrono::seconds(1));
    Tick();
  });
}

void GroupHost::Pause() {
  constexpr Duration kPoll = std::chrono::milliseconds(10);
  constexpr int kPollsForResults = 50;
  constexpr int kPollsMax = 100;
  bool settled = false;
  for (int poll = 0; !settled && poll < kPollsMax; ++poll) {
    if (poll != 0) std::this_thread::sleep_for(kPoll);
    reactor().Call([&] {
      settled = is_paused_ = true;
      for (const auto& [name, group] : groups_) {
        group->Pause();
        const bool waits_for_results =
            poll < kPollsForResults && !group->frozen() && group->has_messages_in_flight();
        settled = settled && group->is_saved() && !waits_for_results;
      }
    });
  }
}

void GroupHost::Stop() {
  // The next leader announces itself shortly after this node has stepped down.
  constexpr int kPollsMax = 50;
  bool holds = true;
  for (int poll = 0; holds && poll < kPollsMax; ++poll) {
    if (poll != 0) std::this_thread::sleep_for(std::chrono::milliseconds(10));
    reactor().Call([&] { holds = timer_ && broker().node().replay->shared() && !held_.empty(); });
  }
  reactor().Call([this] {
    timer_.reset();
    moves_timer_.reset();
    list_soon_.reset();
    for (const auto& [name, group] : groups_) group->NoteLosses();
    groups_.clear();
    lookups_.clear();
    inbox_.reset();
  });
}

// ---- requests

ErrorCode GroupHost::Submit(std::string_view encoded, std::string_view user, rights::Guard* guard) {
  constexpr size_t kRequestBytesMax = 1 << 20;
  constexpr size_t kPostedBytesMax = 64 << 20;
  if (encoded.size() > kRequestBytesMax) return ErrorCode::kPayloadTooLarge;
  if (posted_bytes_ > kPostedBytesMax) return ErrorCode::kNodeMemory;
  v1::GroupRequest request;
  if (!request.ParseFromArray(encoded.data(), static_cast<int>(encoded.size()))) {
    return ErrorCode::kBadGroup;
  }
  // Unknown fields in the settings would otherwise be stored.
  request.DiscardUnknownFields();
  request.clear_hops();
  const std::optional<ClientTopic> mailbox = ClientTopic::Parse(request.mailbox());
  if (!mailbox || mailbox->kind != ClientTopic::Kind::kMailbox || mailbox->owner != user) {
    return ErrorCode::kBadGroup;
  }
  if (std::optional<Refusal> refusal = CheckRequest(request, user, guard, rules_)) {
    v1::GroupRequest leave;
    leave.set_kind(v1::GroupRequest::KIND_LEAVE);
    leave.set_group(request.group());
    leave.set_mailbox(request.mailbox());
    // A worker that has lost its permission gets no more of the messages that it has asked for.
    const bool was_working = request.kind() == v1::GroupRequest::KIND_WORK &&
                             refusal->code == ErrorCode::kPermissionDenied;
    reactor().Post([this, leave, was_working, refusal = *std::move(refusal)] {
      SendError(broker(), leave.mailbox(), refusal.code, refusal.text);
      if (was_working && rules_.keeps_state()) Route(leave, Origin::kClient);
    });
    return ErrorCode::kNone;
  }
  const bool needs_filter = NeedsStoredFilter(request, guard);
  Submitted submitted{std::move(request), encoded.size(), needs_filter ? guard->login() : nullptr};
  posted_bytes_ += submitted.bytes;
  reactor().Post(
      [this, submitted = std::move(submitted)]() mutable { OnSubmitted(std::move(submitted)); });
  return ErrorCode::kNone;
}

void GroupHost::OnSubmitted(Submitted submitted) {
  if (submitted.login == nullptr || !timer_) {
    posted_bytes_ -= submitted.bytes;
    return Route(std::move(submitted.request), Origin::kClient);
  }
  const std::string name = submitted.request.group();
  if (const auto here = groups_.find(name); here != groups_.end()) {
    const std::string filter = here->second->filter();
    if (!filter.empty()) return RouteWithFilter(std::move(submitted), filter);
  }
  FilterLookup& lookup = lookups_[name];
  lookup.waiting.push_back(std::move(submitted));
  if (lookup.filter != nullptr) return;
  lookup.filter = std::make_unique<StoredFilter>(
      broker(), name, [this, name](ErrorCode error, const std::string& filter) {
        reactor().Post([this, name, error, filter] { OnFilter(name, error, filter); });
      });
  lookup.filter->Begin();
}

void GroupHost::OnFilter(const std::string& group, ErrorCode error, const std::string& filter) {
  auto lookup = lookups_.extract(group);
  if (lookup.empty()) return;
  for (Submitted& submitted : lookup.mapped().waiting) {
    if (error == ErrorCode::kNone) {
      RouteWithFilter(std::move(submitted), filter);
      continue;
    }
    posted_bytes_ -= submitted.bytes;
    const std::string& mailbox = submitted.request.mailbox();
    if (error == ErrorCode::kNoGroup) {
      SendNoGroup(mailbox, group);
    } else {
      SendError(broker(), mailbox, ErrorCode::kGroupUnavailable,
                fmt::format("{} cannot be read: {}", GroupStateTopic(group), ErrorCodeText(error)));
    }
  }
}

void GroupHost::RouteWithFilter(Submitted submitted, const std::string& filter) {
  posted_bytes_ -= submitted.bytes;
  // The group rejects the request if its filter has changed since the lookup.
  submitted.request.set_filter(filter);
  rights::Guard guard(submitted.login);
  const std::string user = guard.access()->user();
  if (const auto refusal = CheckRequest(submitted.request, user, &guard, rules_)) {
    return SendError(broker(), submitted.request.mailbox(), refusal->code, refusal->text);
  }
  Route(std::move(submitted.request), Origin::kClient);
}

void GroupHost::OnRecord(Ref<const core::Record> record) {
  reactor().Post([this, record = std::move(record)] {
    wire::MessageView message;
    v1::GroupRequest request;
    if (wire::MessageView::Parse(record->bytes(), &message) &&
        request.ParseFromArray(message.payload.data(), static_cast<int>(message.payload.size()))) {
      Route(std::move(request), Origin::kPeer);
    }
  });
}

void GroupHost::Route(v1::GroupRequest request, Origin origin) {
  if (!timer_) return;
  const bool is_running = groups_.contains(request.group());
  if (!is_running && origin == Origin::kClient) {
    if (MayCreate(request) && !(rules_.keeps_state() && rules_.keeps_dead_letters())) {
      return CompleteRules(std::move(request));
    }
    if (!rules_.keeps_state()) return SendNoGroup(request.mailbox(), request.group());
  }
  // Workers that have joined need no error, because they keep sending requests.
  const bool awaits_reply = request.kind() != v1::GroupRequest::KIND_WORK &&
                            request.kind() != v1::GroupRequest::KIND_LEAVE;
  if (awaits_reply && broker().node().partitioned &&
      !broker().node().replay->Reaches(GroupStateTopic(request.group()))) {
    return SendError(broker(), request.mailbox(), ErrorCode::kGroupUnavailable,
                     NoLeaderText(request.group()));
  }
  // A request would bounce between nodes that disagree about the leader, so it waits at each.
  const bool is_astray = origin == Origin::kPeer && NodeOf(request.group()) != context_.node_id;
  if (!is_astray && !held_.Has(request.group()) && Pass(request)) return;
  held_.Add(std::move(request), broker().now());
  FollowMovesSoon();
}

bool GroupHost::Pass(v1::GroupRequest& request) {
  constexpr uint32_t kHopsMax = 100;
  const std::string_view node = NodeOf(request.group());
  if (node == context_.node_id) {
    Group* const group = GroupNamed(request.group());
    if (group == nullptr || group->frozen()) return false;
    group->OnRequest(std::move(request));
    return true;
  }
  Remove(request.group());
  if (node.empty() || !broker().node().replay->Reaches(GroupStateTopic(request.group())))
    return false;
  if (request.hops() >= kHopsMax) return true;
  request.set_hops(request.hops() + 1);
  broker().PublishInternal(std::string(kGroupHostPrefix).append(node), request.SerializeAsString());
  return true;
}

void GroupHost::PrepareMove(Moves moves, std::string next_node, std::function<void()> saved) {
  reactor().Post(
      [this, moves = std::move(moves), next_node = std::move(next_node), saved = std::move(saved)] {
        constexpr Duration kSavePatience = std::chrono::milliseconds(500);
        PendingMove pending{{}, broker().now() + kSavePatience, saved};
        for (const auto& [name, group] : groups_) {
          if (!moves(GroupStateTopic(name))) continue;
          if (!next_node.empty()) group->MoveReader(next_node);
          for (v1::GroupRequest& request : group->Freeze())
            held_.Add(std::move(request), broker().now());
          pending.groups.push_back(group);
        }
        if (pending.groups.empty()) return saved();
        pending_moves_.push_back(std::move(pending));
        FollowMovesSoon();
      });
}

void GroupHost::FollowMovesSoon() {
  if (!moves_timer_->active()) moves_timer_->StartOnce(std::chrono::milliseconds(10));
}

void GroupHost::FollowMoves() {
  held_.Release(broker().now(), [this](v1::GroupRequest& request) { return Pass(request); });
  const auto is_saved = [](const std::weak_ptr<Group>& weak) {
    const auto group = weak.lock();
    return group == nullptr || group->is_saved();
  };
  std::erase_if(pending_moves_, [&](const PendingMove& move) {
    if (broker().now() < move.until && !std::ranges::all_of(move.groups, is_saved)) return false;
    move.saved();
    return true;
  });
  if (!held_.empty() || !pending_moves_.empty()) FollowMovesSoon();
}

void GroupHost::SendNoGroup(const std::string& mailbox, const std::string& group) {
  if (rules_.keeps_state() || !broker().node().lacks_settings) {
    return SendError(broker(), mailbox, ErrorCode::kNoGroup, NoGroupText(group));
  }
  SendError(broker(), mailbox, ErrorCode::kGroupUnavailable,
            fmt::format("this node cannot tell whether the consumer group {} exists, because it "
                        "lacks the settings of the storage nodes; see belfry status",
                        group));
}

void GroupHost::CompleteRules(v1::GroupRequest request) {
  // Further requests are dropped; their senders retry.
  constexpr size_t kRulesWaitersMax = 100;
  if (waiting_for_rules_.size() == kRulesWaitersMax) return;
  waiting_for_rules_.push_back(std::move(request));
  if (is_setting_up_.exchange(true)) return;
  rules_.Complete([this](const Status& status) {
    const auto error = status.ok() ? std::nullopt : std::optional(MessageOf(status));
    reactor().Post([this, error] { OnRulesSet(error); });
  });
}

void GroupHost::OnRulesSet(const std::optional<std::string>& error) {
  is_setting_up_ = false;
  if (!error) context_.log.Info("enabled replay for the topics belfry.group.> and belfry.dead.>");
  for (v1::GroupRequest& request : std::exchange(waiting_for_rules_, {})) {
    if (error) {
      SendError(broker(), request.mailbox(), ErrorCode::kGroupUnavailable,
                "consumer groups need replay for belfry.group.> and belfry.dead.>: " + *error);
    } else {
      Route(std::move(request), Origin::kClient);
    }
  }
}

std::string_view GroupHost::NodeOf(const std::string& group) const {
  const core::ReplayCatalog& catalog = *broker().node().replay;
  return catalog.shared() ? catalog.OwnerOf(GroupStateTopic(group)) : context_.node_id;
}

Group* GroupHost::GroupNamed(const std::string& name) {
  const auto found = groups_.find(name);
  if (found != groups_.end() && !found->second->ended()) return found->second.get();
  const uint64_t tenure = broker().node().replay->TenureOf(GroupStateTopic(name));
  if (tenure == 0 || is_paused_) return nullptr;
  // The log is still moving to this node.
  if (logs_.Find(GroupStateTopic(name)).error == ErrorCode::kOwnerAway) return nullptr;
  Remove(name);
  const std::shared_ptr<Group>& group = groups_[name] =
      std::make_shared<Group>(context_, name, tenure);
  group->Load();
  if (!list_soon_->active()) list_soon_->StartOnce(std::chrono::milliseconds(30));
  return group.get();
}

void GroupHost::Remove(const std::string& name) {
  const auto removed = groups_.extract(name);
  if (removed.empty()) return;
  removed.mapped()->NoteLosses();
  loss_counters_.OnLeft(removed.mapped()->Losses(), broker().now());
}

// ---- each second

void GroupHost::Tick() {
  const bool in_use = rules_.keeps_state();
  for (auto next = groups_.begin(); next != groups_.end();) {
    const auto& [name, group] = *next++;
    if (!in_use || group->ended() || NodeOf(name) != context_.node_id) Remove(name);
  }
  for (const auto& [name, group] : groups_) group->Tick();
  UpdateStatuses();
  if (!in_use) return;
  ListenToPeers();
  FindStoredGroups();
}

void GroupHost::UpdateStatuses() {
  std::vector<v1::GroupStatus> statuses;
  std::vector<google::protobuf::RepeatedPtrField<v1::WorkerStatus>> workers;
  std::vector<GroupLosses> losses;
  for (const auto& [name, group] : groups_) {
    std::optional<v1::GroupStatus> status = group->Describe();
    if (GroupLosses of_group = group->Losses(); status || of_group.any()) {
      losses.emplace_back(std::move(of_group)).lag = status ? status->lag() : 0;
    }
    if (status) {
      group->RecordLag(status->lag());
      workers.emplace_back().Swap(status->mutable_workers());
      statuses.push_back(*std::move(status));
    }
  }
  losses = loss_counters_.Count(std::move(losses), broker().now());
  MutexLock lock(mutex_);
  statuses_.swap(statuses);
  losses_.swap(losses);
  workers_.swap(workers);
}

void GroupHost::ListenToPeers() {
  if (!broker().node().replay->shared()) return;
  if (inbox_ == nullptr) inbox_ = broker().OpenInternal(*this, {.client_id = "groups"});
  // Retried on every tick, because a node that is short of memory refuses the subscription.
  if (inbox_->subscriptions() != 0) return;
  const std::string topic = std::string(kGroupHostPrefix) + context_.node_id;
  inbox_->Subscribe(0, {FilterKind::kLiteral, topic}, core::OverflowPolicy::kDropOldest);
}

void GroupHost::FindStoredGroups() {
  const Instant began = broker().now();
  if (began < next_search_) return;
  next_search_ = Instant::max();
  const auto on_listed = [this, began](const core::ReplayCatalog::Listing& listing) {
    std::vector<std::string> names;
    names.reserve(listing.topics.size());
    for (const auto& log : listing.topics) {
      names.push_back(log->name().substr(kGroupStatePrefix.size()));
    }
    reactor().Post([this, began, names = std::move(names)] { OnGroupsFound(names, began); });
  };
  const std::string filter = std::string(kGroupStatePrefix) + ">";
  logs_.List({FilterKind::kWildcard, filter}, core::ReplayCatalog::Want::kLogs, on_listed);
}

void GroupHost::OnGroupsFound(const std::vector<std::string>& names, Instant search_began) {
  // A search scans every log of the node, so it gets about 1% of the time, but runs at least once a
  // minute.
  const Duration rest = 100 * (broker().now() - search_began);
  next_search_ = search_began + std::min<Duration>(rest, std::chrono::minutes(1));
  for (const std::string& name : names) {
    if (timer_ && NodeOf(name) == context_.node_id) GroupNamed(name);
  }
}

std::vector<v1::GroupStatus> GroupHost::Statuses() const {
  MutexLock lock(mutex_);
  return statuses_;
}

std::vector<GroupLosses> GroupHost::Losses() const {
  MutexLock lock(mutex_);
  return losses_;
}

std::vector<v1::GroupStatus> GroupHost::StatusesOf(std::string_view topic) const {
  std::vector<v1::GroupStatus> found;
  MutexLock lock(mutex_);
  for (size_t i = 0; i < statuses_.size(); ++i) {
    const std::string& filter = statuses_[i].filter();
    if (IsHidden(topic) || (IsOwnTopic(topic) && !IsOwnTopic(filter))) continue;
    if (!Matches({FilterKind::kWildcard, filter}, topic)) continue;
    *found.emplace_back(statuses_[i]).mutable_workers() = workers_[i];
  }
  return found;
}

}  // namespace belfry::groups
