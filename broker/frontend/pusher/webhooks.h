// SPDX-License-Identifier: Apache-2.0
//
// Posts the webhooks of one app. Only the leader of the topic APP.members.webhooks posts; that
// topic has no messages.
//
//     source: actual state ─▶ differs from the ledger? ─▶ the queue of each URL ─▶ the ledger
//
// Each change is compared with the ledger as it arrives. Everything is compared when this node
// takes over or has lost an event. So the last webhook about each channel and member eventually
// reports its actual state.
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

// The topic in Area::kMembers whose leader posts the webhooks.
inline constexpr std::string_view kWebhookLeaderTopic = "webhooks";

class Webhooks final : private WebhookSource::Observer, private WebhookQueue::Owner {
 public:
  // If `own_topics` is null, the ledger stays in memory.
  Webhooks(const api::Context& context, const groups::GroupTopicRules* own_topics);

  // Called each second and after a reload. `app` must have webhooks.
  void Tick(const std::shared_ptr<const App>& app);

 private:
  void OnState(std::string_view channel, std::string_view user_id, bool is_present) override;
  void OnEvent(std::string_view name, std::string_view channel, std::string_view more) override;
  bool IsReady(const WebhookEvent& event) override;
  void OnSettled(const WebhookEvent& event, WebhookQueue::Fate fate) override;

  std::string LeaderTopic() const;
  // Returns ReplayCatalog::TenureOf for the leader topic, or zero if the topic lacks its settings.
  uint64_t Tenure() const;
  void FollowTargets();
  void Resign();
  // Whether the ledger is not stored: without `own_topics_`, or on a single node that keeps the
  // members in memory too.
  bool IsInMemoryOnly() const;
  void LoadLedger();
  void OnLedgerNews();
  void CompareAll();

  const api::Context& context_;
  reactor::Reactor& reactor_;
  core::Broker& broker_;
  const groups::GroupTopicRules* const own_topics_;
  std::shared_ptr<const App> app_;
  // One queue per target, by its id.
  std::map<std::string, WebhookQueue, std::less<>> queues_;

  // The tenure in which this node posts, or zero if it does not. The members below belong to it.
  uint64_t tenure_ = 0;
  Instant leads_since_{};
  bool must_compare_ = false;
  Instant next_rule_attempt_{};
  // The earliest time for the next CompareAll while a queue is full.
  Instant next_full_compare_{};
  std::optional<WebhookLedger> ledger_;
  std::optional<WebhookSource> source_;
  reactor::Timer compare_soon_;
};

}  // namespace belfry::frontend::pusher
