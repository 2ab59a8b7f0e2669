// SPDX-License-Identifier: Apache-2.0
#include "belfry/message.h"

#include "client-lib/src/deadline.h"
#include "client-lib/src/delivery_deadline.h"
#include "client-lib/src/record.h"
#include "common/headers.h"
#include "common/message_id.h"

namespace belfry {

std::string_view Message::topic() const { return record_->view.topic; }
std::string_view Message::payload() const { return record_->view.payload; }
std::string_view Message::key() const { return record_->view.key; }
std::string_view Message::publisher() const { return record_->view.publisher; }
std::chrono::system_clock::time_point Message::time() const {
  return std::chrono::system_clock::time_point(
      std::chrono::microseconds(record_->view.time_unix_us));
}
std::optional<Position> Message::position() const { return record_->position; }
uint32_t Message::attempt() const { return record_->attempt; }

std::string Message::uid() const {
  const std::optional<Position>& position = record_->position;
  if (!position) return "";
  return MessageUid(topic(), MessageOrigin(record_->view.time_unix_us, position->offset,
                                           Header(kOriginHeader).value_or("")));
}

Instant Message::deadline() const {
  return record_->deadline == nullptr ? Instant::max() : record_->deadline->due();
}
bool Message::past_deadline() const { return std::chrono::steady_clock::now() >= deadline(); }
void Message::ExtendDeadline(std::optional<std::chrono::milliseconds> time) const {
  if (record_->deadline == nullptr) return;
  record_->deadline->Extend(std::chrono::steady_clock::now(),
                            time ? std::optional(client::ToDuration(*time)) : std::nullopt);
}

void Message::ForEachHeader(
    const std::function<void(std::string_view name, std::string_view value)>& visit) const {
  record_->view.headers.ForEach(
      [&](const wire::HeaderView& header) { visit(header.key, header.value); });
}

std::optional<std::string_view> Message::Header(std::string_view name) const {
  std::optional<std::string_view> found;
  record_->view.headers.ForEach([&](const wire::HeaderView& header) {
    if (!found && header.key == name) found = header.value;
  });
  return found;
}

}  // namespace belfry
