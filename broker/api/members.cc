// SPDX-License-Identifier: Apache-2.0
#include "broker/api/members.h"

#include <fmt/format.h>

#include <utility>

#include "broker/core/node/node.h"
#include "common/headers.h"
#include "common/random_id.h"
#include "common/topic/client_topics.h"

namespace belfry::api {
namespace {

// Longer than the time after which browsers reconnect.
constexpr std::string_view kLeaveAfter = "5s";
constexpr Duration kJoinAgainAfter = std::chrono::seconds(10);

}  // namespace

std::string NewHolder(std::string_view user) {
  const uint64_t id = RandomId();
  return ClientTopic{ClientTopic::Kind::kHolder, user}.Name(
      {reinterpret_cast<const char*>(&id), sizeof id});
}

wire::HeaderBlock HeadersOfMember(std::string_view holder) {
  wire::HeaderBlock headers;
  headers.Add(kHoldHeader, fmt::format("{} {}", kLeaveAfter, holder));
  return headers;
}

Members::Members(const Caller& caller, Observer& observer, std::vector<Member> members)
    : caller_(caller),
      observer_(observer),
      members_(std::move(members)),
      holder_(NewHolder(caller.user())),
      joins_(caller.broker()) {}

template <class Function>
void Members::Later(Function function) {
  core::Broker& broker = caller_.broker();
  broker.node().control(broker.self(), [self = std::weak_ptr(self_), function](core::Broker&) {
    if (const auto members = self.lock()) function(**members);
  });
}

void Members::Join() {
  const wire::HeaderBlock headers = HeadersOfMember(holder_);
  for (const Member& member : members_) {
    const wire::PublishView publish = {.topic = member.topic,
                                       .payload = member.data,
                                       .key = member.key,
                                       .headers = headers.view()};
    joins_.Add(publish, core::Publisher::Trusted(caller_.user()));
  }
  joins_.Send([this](auto outcomes) {
    outcomes_.assign(outcomes.begin(), outcomes.end());
    Later([](Members& members) { members.Finish(); });
  });
}

void Members::Finish() {
  for (size_t i = 0; i < members_.size(); ++i) {
    const core::PublishOutcome& outcome = outcomes_[i];
    if (outcome.unknown) return observer_.OnMembersLost(outcome.error);
    if (outcome.ok()) continue;
    observer_.OnJoinRefused(members_[i].topic, outcome.error);
    if (IsRetryable(outcome.error)) retry_at_ = caller_.broker().now() + kJoinAgainAfter;
  }
  observer_.OnJoined();
}

void Members::ReportLost() {
  Later([](Members& members) { members.observer_.OnMembersLost(ErrorCode::kOwnerLost); });
}

void Members::Tick() {
  if (!retry_at_ || caller_.broker().now() < *retry_at_) return;
  retry_at_.reset();
  ReportLost();
}

void Members::OnMessage(const wire::MessageView& message) {
  Tick();
  if (!message.payload.empty()) return;
  for (const Member& member : members_) {
    if (member.key == message.key && member.topic == message.topic) ReportLost();
  }
}

void Members::OnAttached(const core::TopicAttached& attached) {
  if (attached.verdict != core::Verdict::kReset) return;
  for (size_t i = 0; i < outcomes_.size(); ++i) {
    const bool is_lost = members_[i].topic == attached.topic && outcomes_[i].ok() &&
                         outcomes_[i].position.epoch != attached.next.epoch;
    if (is_lost) ReportLost();
  }
}

}  // namespace belfry::api
