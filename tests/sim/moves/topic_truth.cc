// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/moves/topic_truth.h"

#include <fmt/format.h>

#include <future>
#include <optional>
#include <utility>

namespace belfry::sim {
namespace {

using Messages = std::map<core::Offset, Ref<core::Record>>;

// None: the log does not answer here any more.
std::optional<Messages> ReadAll(const Ref<const core::ReplayTopic>& log, bool values) {
  Messages messages;
  const core::Offset head = log->head();
  for (core::Offset next = 0; next < head;) {
    const auto read = std::make_shared<std::promise<core::ReadAnswer>>();
    log->log().Read({.topic = log, .from = next, .to = head, .values = values},
                    [read](core::ReadAnswer answer) { read->set_value(std::move(answer)); });
    const core::ReadAnswer answer = read->get_future().get();
    if (answer.error == ErrorCode::kOwnerAway) return std::nullopt;
    if (!answer.chunk) break;
    core::ForEachSelected(
        *answer.chunk, answer.offsets, nullptr, [](const auto&) { return true; },
        [&](const Ref<core::Record>& message) { messages[message->position().offset] = message; });
    next = values ? answer.through : answer.chunk->end();
  }
  return messages;
}

wire::MessageView ViewOf(const core::Record& record) {
  wire::MessageView message;
  wire::MessageView::Parse(record.bytes(), &message);
  return message;
}

std::string NameOf(char producer, uint64_t sequence) {
  return fmt::format("{}{:06}", producer, sequence);
}

}  // namespace

Ref<core::Record> TopicTruth::MessageOf(const std::string& topic, char producer,
                                        uint64_t sequence) {
  const std::string payload(sequence % 4 == 0 ? 0 : sequence * 37 % 200 + 1, '.');
  const std::string key = std::to_string(sequence * 7 % 13);
  const std::string name = NameOf(producer, sequence);
  return core::Record::Encode({.topic = topic, .payload = payload, .key = key, .headers = {}},
                              {.publisher = name});
}

std::string TopicTruth::Acknowledge(char producer, uint64_t sequence, core::Position position) {
  if (epoch_ == 0) epoch_ = position.epoch;
  if (position.epoch != epoch_) return "a second log has acknowledged a message";
  for (const auto& [id, offset] : offsets_) {
    if ((id == Id(producer, sequence)) != (offset == position.offset)) {
      return fmt::format("{} was acknowledged at offset {}, and {} at {}",
                         NameOf(id.first, id.second), offset, NameOf(producer, sequence),
                         position.offset);
    }
  }
  offsets_[{producer, sequence}] = position.offset;
  return "";
}

std::string TopicTruth::Check(const Ref<const core::ReplayTopic>& log) const {
  if (offsets_.empty()) return "";
  if (!log) return "readers find no log";
  if (log->epoch() != epoch_) return "readers find a second log";
  const std::optional<Messages> messages = ReadAll(log, /*values=*/false);
  const std::optional<Messages> values = ReadAll(log, /*values=*/true);
  if (!messages || !values) return "";
  for (const auto& [id, offset] : offsets_) {
    const std::string name = NameOf(id.first, id.second);
    const auto found = messages->find(offset);
    if (found == messages->end() || ViewOf(*found->second).publisher != name) {
      return fmt::format("{} was acknowledged at offset {}, and is not there", name, offset);
    }
  }
  std::map<char, std::string_view> last;
  std::map<std::string_view, core::Offset> latest;
  for (const auto& [offset, record] : *messages) {
    const wire::MessageView message = ViewOf(*record);
    if (std::exchange(last[message.publisher.front()], message.publisher) >= message.publisher) {
      return fmt::format("{} is stored twice or out of order", message.publisher);
    }
    latest[message.key] = offset;
    if (message.payload.empty()) latest.erase(message.key);
  }
  for (const auto& [key, offset] : latest) {
    if (!values->contains(offset)) return fmt::format("key {} has lost its value", key);
  }
  if (values->size() != latest.size()) return "a value that was removed or replaced is back";
  if (log->values() != latest.size()) return "the values are miscounted";
  return "";
}

}  // namespace belfry::sim
