// SPDX-License-Identifier: Apache-2.0
#include "cli/backup/restored_keys.h"

#include "common/headers.h"
#include "common/message_id.h"

namespace belfry::cli {
namespace {

// No message of the backup has this uid.
constexpr char kNewerUid[] = "newer";

}  // namespace

void RestoredKeys::OnBrokerMessage(const Message& message) {
  Last& last = keys_[std::string(message.key())];
  // The broker's own removal of an expired entry does not count as newer than that entry.
  const bool has_expired =
      message.Header(kRemovedHeader) == "expired" && !message.Header(kRestoredHeader);
  if (!has_expired || last.awaited.empty()) last.awaited = message.uid();
  last.condition =
      message.payload().empty() ? "absent" : MessageId(message.position().value_or(Position()));
  last.expires = message.Header(kValueTtlHeader).has_value();
}

std::optional<std::string> RestoredKeys::ConditionFor(const Message& message) {
  Last& last = keys_[std::string(message.key())];
  if (last.awaited.empty()) return last.condition;
  if (last.awaited == message.uid()) last.awaited.clear();
  return std::nullopt;
}

bool RestoredKeys::MayHaveExpired(const Message& message) const {
  return keys_.at(std::string(message.key())).expires;
}

void RestoredKeys::OnPublished(const Message& message, const PublishResult& outcome,
                               bool is_removal) {
  Last& last = keys_[std::string(message.key())];
  if (!outcome.ok()) last.awaited = kNewerUid;
  last.condition = is_removal ? "absent" : MessageId(outcome.position.value_or(Position()));
  last.expires = message.Header(kValueTtlHeader).has_value();
}

void RestoredKeys::SetExpired(const Message& message, bool has_expired) {
  keys_[std::string(message.key())].has_expired = has_expired;
}

std::map<std::string, std::string> RestoredKeys::Expired() const {
  std::map<std::string, std::string> expired;
  for (const auto& [key, last] : keys_) {
    if (last.has_expired && last.awaited.empty() && last.condition != "absent") {
      expired[key] = last.condition;
    }
  }
  return expired;
}

void RestoredKeys::OnLaterMessage(const Message& message) {
  const std::string key(message.key());
  Last& last = keys_[key];
  revived_.erase(key);
  if (!message.Header(kOriginHeader)) {
    if (message.Header(kRemovedHeader) == "expired") return;
    last.awaited = kNewerUid;
    last.was_deleted = message.payload().empty();
  } else if (last.was_deleted && !message.payload().empty()) {
    revived_[key] = MessageId(message.position().value_or(Position()));
  }
}

}  // namespace belfry::cli
