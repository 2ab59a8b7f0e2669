// SPDX-License-Identifier: Apache-2.0
//
// The webhooks of one app. The node that leads the topic APP.members.webhooks, which has no
// messages, posts them:
//
//     source: what is true ─▶ differs from the ledger? ─▶ the queue of each URL ─▶ the ledger
//
// It compares each change as it comes, and everything when it takes over or has lost an event. So
// the last webhook about each channel and member ends at the truth.
//
// Threads: Confined to the last reactor. Ownership: the arguments of the constructor outlive it.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/frontend/pusher/webhook_ledger.h"
#include "broker/frontend/pusher/webhook_queue.h"
#include "broker/frontend/pusher/webhook_source.h"
#include "broker/groups/group_topic_rules.h"

namespace belfry::frontend::pusher {

// In Area::kMembers.
inline constexpr std::string_view kWebhookLeaderTopic = "webhooks";

class Webhooks final : private WebhookSource::Observer, private WebhookQueue::Owner {
 public:
  // Without `own_topics`, the ledger stays in memory.
  Webhooks(const api::Context& context, const groups::GroupTopicRules* own_topics);

  // Each second, and after a reload. The app has webhooks.
  void Tick(const std::shared_ptr<const App>& app);

 private:
  void OnState(std::string_view channel, std::string_view user_id, bool is_present) override;
  void OnEvent(std::string_view name, std::string_view channel, std::string_view more) override;
  bool IsReady(const WebhookEvent& event) override;
  void OnSettled(const WebhookEvent& event, WebhookQueue::Fate fate) override;

  std::string LeaderTopic() const;
  // As ReplayCatalog::TenureOf.
  uint64_t Tenure() const;
  void FollowTargets();
  void Resign();
  // The members would not outlive the process either.
  bool IsInMemoryOnly() const;
  void LoadLedger();
  void OnLedgerNews();
  void CompareAll();

  const api::Context& context_;
  reactor::Reactor& reactor_;
  core::Broker& broker_;
  const groups::GroupTopicRules* const own_topics_;
  std::shared_ptr<const App> app_;
  // By the id of their targets.
  std::map<std::string, WebhookQueue, std::less<>> queues_;

  // The rest is of the tenure in which this node posts. 0: it does not.
  uint64_t tenure_ = 0;
  Instant leads_since_{};
  bool must_compare_ = false;
  Instant next_rule_attempt_{};
  // While a queue is full, it compares again only then.
  Instant next_full_compare_{};
  std::optional<WebhookLedger> ledger_;
  std::optional<WebhookSource> source_;
  reactor::Timer compare_soon_;
};

}  // namespace belfry::frontend::pusher
