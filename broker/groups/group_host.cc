// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/group_host.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "broker/groups/request_check.h"
#include "common/topic/client_topics.h"
#include "common/topic/group_topics.h"

namespace belfry::groups {

GroupHost::GroupHost(reactors::BrokerReactor& home, const frontend::admin::NodeSources& sources,
                     observability::Log& log)
    : sources_(sources), rules_(sources), context_{home, rules_, log, sources.node_id} {}

void GroupHost::Start() {
  reactor().Call([this] {
    timer_.emplace(reactor(), [this] { Tick(); });
    list_soon_.emplace(reactor(), [this] { UpdateStatuses(); });
    timer_->StartPeriodic(std::chrono::seconds(1));
    Tick();
  });
}

void GroupHost::Stop() {
  constexpr Duration kPoll = std::chrono::milliseconds(10);
  constexpr int kPollsForResults = 50;
  constexpr int kPollsMax = 100;
  bool settled = false;
  for (int poll = 0; !settled && poll < kPollsMax; ++poll) {
    if (poll != 0) std::this_thread::sleep_for(kPoll);
    reactor().Call([&] {
      settled = true;
      for (const auto& [name, group] : groups_) {
        group->Pause();
        const bool waits_for_results = poll < kPollsForResults && group->has_open_messages();
        settled = settled && group->is_saved() && !waits_for_results;
      }
    });
  }
  reactor().Call([this] {
    timer_.reset();
    list_soon_.reset();
    groups_.clear();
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
  // Those of the settings would be stored.
  request.DiscardUnknownFields();
  const std::optional<ClientTopic> mailbox = ClientTopic::Parse(request.mailbox());
  if (!mailbox || mailbox->kind != ClientTopic::Kind::kMailbox || mailbox->owner != user) {
    return ErrorCode::kBadGroup;
  }
  if (std::optional<Refusal> refusal = CheckRequest(request, user, guard, rules_)) {
    reactor().Post([this, to = request.mailbox(), refusal = *std::move(refusal)] {
      SendError(broker(), to, refusal.code, refusal.text);
    });
  } else {
    posted_bytes_ += encoded.size();
    reactor().Post([this, bytes = encoded.size(), request = std::move(request)]() mutable {
      posted_bytes_ -= bytes;
      Route(std::move(request), Origin::kClient);
    });
  }
  return ErrorCode::kNone;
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
    if (!rules_.keeps_state()) {
      return SendError(broker(), request.mailbox(), ErrorCode::kNoGroup,
                       NoGroupText(request.group()));
    }
  }
  const std::string_view node = NodeOf(request.group());
  if (node == context_.node_id) {
    Group& group = GroupNamed(request.group());
    return group.OnRequest(std::move(request));
  }
  groups_.erase(request.group());
  // Otherwise the nodes disagree about the leader for now, and the client asks again.
  if (origin == Origin::kClient && !node.empty()) {
    broker().PublishInternal(std::string(kGroupHostPrefix).append(node),
                             request.SerializeAsString());
  }
}

void GroupHost::CompleteRules(v1::GroupRequest request) {
  // The others are sent again.
  constexpr size_t kRulesWaitersMax = 100;
  if (waiting_for_rules_.size() == kRulesWaitersMax) return;
  waiting_for_rules_.push_back(std::move(request));
  if (waiting_for_rules_.size() > 1) return;
  rules_.Complete([this](const Status& status) {
    const auto error = status.ok() ? std::nullopt : std::optional(MessageOf(status));
    reactor().Post([this, error] { OnRulesSet(error); });
  });
}

void GroupHost::OnRulesSet(const std::optional<std::string>& error) {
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

Group& GroupHost::GroupNamed(const std::string& name) {
  std::shared_ptr<Group>& group = groups_[name];
  if (group == nullptr || group->ended()) {
    group = std::make_shared<Group>(context_, name);
    group->Load();
    if (!list_soon_->active()) list_soon_->StartOnce(std::chrono::milliseconds(30));
  }
  return *group;
}

// ---- each second

void GroupHost::Tick() {
  const bool in_use = rules_.keeps_state();
  std::erase_if(groups_, [&](const auto& entry) {
    return !in_use || entry.second->ended() || NodeOf(entry.first) != context_.node_id;
  });
  for (const auto& [name, group] : groups_) group->Tick();
  UpdateStatuses();
  if (!in_use) return;
  ListenToPeers();
  FindStoredGroups();
}

void GroupHost::UpdateStatuses() {
  std::vector<v1::GroupStatus> statuses;
  for (const auto& [name, group] : groups_) {
    if (std::optional<v1::GroupStatus> status = group->Describe()) {
      status->clear_workers();
      statuses.push_back(*std::move(status));
    }
  }
  MutexLock lock(mutex_);
  statuses_.swap(statuses);
}

void GroupHost::ListenToPeers() {
  if (!broker().node().replay->shared()) return;
  if (inbox_ == nullptr) inbox_ = broker().OpenInternal(*this, {.client_id = "groups"});
  // A node that is short of memory refuses it.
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
  sources_.logs->List({FilterKind::kWildcard, filter}, core::ReplayCatalog::Want::kLogs, on_listed);
}

void GroupHost::OnGroupsFound(const std::vector<std::string>& names, Instant search_began) {
  // A search looks at each log of the node, so it gets at most a hundredth of the time.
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

}  // namespace belfry::groups
