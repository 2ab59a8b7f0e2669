// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/webhooks.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "broker/frontend/pusher/channel.h"
#include "broker/frontend/pusher/json.h"

namespace belfry::frontend::pusher {
namespace {

// For the ledger to load, and to store a change. After that, a repeat is better than a delay.
constexpr Duration kLoadPatience = std::chrono::seconds(10);
constexpr Duration kStorePatience = std::chrono::seconds(2);

std::string_view NameOfState(bool is_member, bool is_present) {
  if (is_member) return is_present ? "member_added" : "member_removed";
  return is_present ? "channel_occupied" : "channel_vacated";
}

bool Follows(const WebhookTarget& target, std::string_view channel, bool is_member) {
  return channel.starts_with(target.channel_prefix) &&
         (target.Posts(NameOfState(is_member, true)) ||
          target.Posts(NameOfState(is_member, false)));
}

std::string WebhookJson(std::string_view name, std::string_view channel, std::string_view more) {
  return fmt::format(R"({{"name":"{}","channel":{}{}}})", name, Quote(channel), more);
}

bool PostsTheSame(const App& left, const App& right) {
  return std::ranges::equal(left.webhooks, right.webhooks, [](const auto& one, const auto& other) {
    return one.id == other.id && one.events == other.events;
  });
}

}  // namespace

Webhooks::Webhooks(const api::Context& context, const groups::GroupTopicRules* own_topics)
    : context_(context),
      reactor_(*context.reactors.back()),
      broker_(*context.brokers.back()),
      own_topics_(own_topics),
      compare_soon_(reactor_, [this] { CompareAll(); }) {}

std::string Webhooks::LeaderTopic() const {
  return TopicOf(app_->id, Area::kMembers, kWebhookLeaderTopic);
}

uint64_t Webhooks::Tenure() const {
  if (!MissingSetting(broker_, app_->id, Area::kMembers, kWebhookLeaderTopic).empty()) return 0;
  return broker_.node().replay->TenureOf(LeaderTopic());
}

void Webhooks::Tick(const std::shared_ptr<const App>& app) {
  if (app != app_) {
    if (app_ != nullptr && !PostsTheSame(*app, *app_)) must_compare_ = true;
    app_ = app;
    FollowTargets();
    if (source_) source_->SetApp(app_);
  }
  if (const uint64_t tenure = Tenure(); tenure != tenure_) {
    Resign();
    tenure_ = tenure;
    leads_since_ = reactor_.now();
  }
  if (tenure_ == 0) return;
  if (!ledger_) ledger_.emplace(broker_, reactor_, app_->id, [this] { OnLedgerNews(); });
  if (!source_) {
    source_.emplace(broker_, app_, static_cast<WebhookSource::Observer&>(*this));
    must_compare_ = true;
  }
  LoadLedger();
  if (source_->Tick()) must_compare_ = true;
  CompareAll();
  for (auto& [id, queue] : queues_) queue.GoOn();
}

void Webhooks::FollowTargets() {
  std::erase_if(queues_, [this](const auto& queue) {
    return std::ranges::count(app_->webhooks, queue.first, &WebhookTarget::id) == 0;
  });
  for (const WebhookTarget& target : app_->webhooks) {
    queues_.try_emplace(target.id, context_, reactor_, static_cast<WebhookQueue::Owner&>(*this))
        .first->second.SetTarget(app_, target);
  }
}

void Webhooks::Resign() {
  for (auto& [id, queue] : queues_) queue.DropSubjects();
  source_.reset();
  ledger_.reset();
}

bool Webhooks::IsInMemoryOnly() const {
  const core::ReplayCatalog& logs = *broker_.node().replay;
  return own_topics_ == nullptr || (!logs.shared() && logs.Find(LeaderTopic()).in_memory);
}

void Webhooks::LoadLedger() {
  const bool has_states = std::ranges::any_of(app_->webhooks, [](const WebhookTarget& target) {
    return Follows(target, target.channel_prefix, false) ||
           Follows(target, target.channel_prefix, true);
  });
  if (!has_states || IsInMemoryOnly()) return;
  if (own_topics_->KeepsValues(kLedgerPrefix)) return ledger_->Load();
  if (reactor_.now() < next_rule_attempt_) return;
  next_rule_attempt_ = reactor_.now() + kLoadPatience / 2;
  own_topics_->KeepValues(kLedgerPrefix, [&context = context_](const Status& status) {
    if (status.ok()) return context.log.Info("enabled replay for the topics belfry.webhooks.>");
    context.webhook_rules.Warn("webhooks are not recorded yet, so a restart may leave some wrong",
                               {{"why", MessageOf(status)}});
  });
}

void Webhooks::OnLedgerNews() {
  for (auto& [id, queue] : queues_) queue.GoOn();
  if (must_compare_) compare_soon_.StartOnce(Duration(0));
}

void Webhooks::CompareAll() {
  if (!source_) return;
  if (ledger_->TakeMustCompare()) must_compare_ = true;
  const bool awaits_ledger =
      !ledger_->loaded() && !IsInMemoryOnly() && reactor_.now() - leads_since_ < kLoadPatience;
  const bool is_full = std::ranges::any_of(queues_, [](auto& one) { return one.second.full(); });
  if (!must_compare_ || awaits_ledger || (is_full && reactor_.now() < next_full_compare_)) return;
  must_compare_ = false;
  next_full_compare_ = reactor_.now() + std::chrono::minutes(1);
  source_->ReportPresent();
  for (const std::string& subject : ledger_->Subjects()) {
    std::vector<std::string> parts = absl::StrSplit(subject, absl::MaxSplits(' ', 2));
    parts.resize(3);
    const auto queue = queues_.find(parts[0]);
    if (queue != queues_.end() && ChannelType::Of(parts[1]) &&
        Follows(queue->second.target(), parts[1], !parts[2].empty())) {
      source_->ReportIfAbsent(parts[1], parts[2]);
    } else {
      ledger_->Forget(subject);
    }
  }
}

void Webhooks::OnState(std::string_view channel, std::string_view user_id, bool is_present) {
  using PostedState = WebhookLedger::PostedState;
  const bool is_member = !user_id.empty();
  const std::string_view name = NameOfState(is_member, is_present);
  for (auto& [id, queue] : queues_) {
    if (!Follows(queue.target(), channel, is_member)) continue;
    std::string subject = fmt::format("{} {}{}{}", id, channel, is_member ? " " : "", user_id);
    if (ledger_->ExpectedState(subject) ==
        (is_present ? PostedState::kPresent : PostedState::kAbsent))
      continue;
    if (!queue.target().Posts(name)) {
      ledger_->Assume(subject, is_present);
      continue;
    }
    const uint64_t change = ledger_->Begin(subject, is_present);
    queue.Add({WebhookJson(name, channel, is_member ? R"(,"user_id":)" + Quote(user_id) : ""),
               std::string(channel), std::move(subject), is_present, change});
  }
}

void Webhooks::OnEvent(std::string_view name, std::string_view channel, std::string_view more) {
  for (auto& [id, queue] : queues_) {
    const WebhookTarget& target = queue.target();
    if (!target.Posts(name) || !channel.starts_with(target.channel_prefix)) continue;
    queue.Add({WebhookJson(name, channel, more), std::string(channel)});
  }
}

bool Webhooks::IsReady(const WebhookEvent& event) {
  if (Tenure() != tenure_) return false;
  return ledger_->IsStored(event.change) || reactor_.now() - event.since >= kStorePatience ||
         IsInMemoryOnly();
}

void Webhooks::OnSettled(const WebhookEvent& event, WebhookQueue::Fate fate) {
  using PostedState = WebhookLedger::PostedState;
  if (fate != WebhookQueue::Fate::kLost) {
    return ledger_->End(event.subject,
                        event.is_present ? PostedState::kPresent : PostedState::kAbsent);
  }
  ledger_->End(event.subject, event.was_sent ? std::optional(PostedState::kUnsure) : std::nullopt);
}

}  // namespace belfry::frontend::pusher
