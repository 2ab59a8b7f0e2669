// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/socket_members.h"

#include <chrono>

#include "broker/api/members.h"

namespace belfry::frontend::pusher {

SocketMembers::SocketMembers(const api::Caller& caller, reactor::Reactor& reactor, Joined joined)
    : caller_(caller),
      joined_(std::move(joined)),
      holder_(api::NewHolder(caller.user())),
      publisher_(caller.broker()),
      next_write_(reactor, [this] { Write(); }) {}

void SocketMembers::Join(std::string topic, std::string user_id, std::string data) {
  due_[{std::move(topic), std::move(user_id)}] = std::move(data);
  if (under_way_.empty() && !next_write_.active()) next_write_.StartOnce(Duration(0));
}

void SocketMembers::Write() {
  under_way_.swap(due_);
  const wire::HeaderBlock headers = api::HeadersOfMember(holder_);
  for (const auto& [member, data] : under_way_) {
    publisher_.Add(
        {.topic = member.first, .payload = data, .key = member.second, .headers = headers.view()},
        core::Publisher::Trusted(caller_.user()));
  }
  publisher_.Send([this](auto outcomes) { OnWritten(outcomes); });
}

void SocketMembers::OnWritten(std::span<const core::PublishOutcome> outcomes) {
  constexpr Duration kRetryAfter = std::chrono::milliseconds(500);
  bool retries = false;
  auto outcome = outcomes.begin();
  for (auto& [member, data] : std::exchange(under_way_, {})) {
    const core::PublishOutcome& result = *outcome++;
    if (due_.contains(member)) continue;
    if (result.unknown || IsRetryable(result.error)) {
      due_.emplace(member, std::move(data));
      retries = true;
    } else if (!data.empty()) {
      joined_(member.first, member.second, result);
    }
  }
  if (!due_.empty()) next_write_.StartOnce(retries ? kRetryAfter : Duration(0));
}

}  // namespace belfry::frontend::pusher
