// SPDX-License-Identifier: Apache-2.0
#include "cli/output/value_format.h"

#include <fmt/format.h>

#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/message_id.h"

namespace belfry::cli {
namespace {

std::optional<std::string> IdOf(const std::optional<Position>& position) {
  return position ? std::optional(MessageId(*position)) : std::nullopt;
}

std::string ConditionProblem(const PutCommand& command, const PublishResult& outcome) {
  const std::string key = TerminalText(command.key);
  if (!outcome.position) {
    return fmt::format("not changed: key {} no longer exists; omit --if to create it", key);
  }
  return fmt::format("not changed: key {} has {} value (id {}); belfry get shows it", key,
                     command.options.if_absent ? "a" : "a different", MessageId(*outcome.position));
}

}  // namespace

std::string ValueText(const MessageFields& value) {
  return fmt::format("{} {}", value.key.empty() ? "\"\"" : TerminalText(value.key),
                     TerminalText(value.payload));
}

std::string ValueJson(const MessageFields& value) {
  const std::string message = MessageJson(value);
  // A message with a position has its id already.
  return value.position ? message : JsonObject().Fields(message).Null("id").Line();
}

std::string ChangeText(const AddResult& outcome) {
  if (outcome.sum) return fmt::format("{}", *outcome.sum);
  const std::string id = outcome.position ? ", id " + MessageId(*outcome.position) : "";
  if (outcome.duplicate()) return "ok: duplicate, already stored" + id;
  return fmt::format("ok: {}{}", AchievedName(outcome.achieved).value_or("sent"), id);
}

std::string ChangeJson(const AddResult& outcome) {
  JsonObject more;
  more.OptionalText("id", IdOf(outcome.position));
  if (outcome.sum) {
    more.Raw("sum", fmt::format("{}", *outcome.sum));
  } else {
    more.Null("sum");
  }
  return JsonObject().Fields(OutcomeJson(outcome, std::nullopt)).Fields(more.Line()).Line();
}

std::string ChangeProblem(const PutCommand& command, const PublishResult& outcome) {
  const std::string topic = TerminalText(command.topic);
  switch (outcome.error.code) {
    case Error::kConditionFailed:
      return ConditionProblem(command, outcome);
    case Error::kTooManyKeys:
      return fmt::format(
          "not changed: {0} has reached its maximum number of keys; remove some keys, or raise the "
          "limit with belfry topic set {0} --keys N",
          topic);
    case Error::kNotANumber:
      return fmt::format(
          "not changed: the value of {} is not an integer, or the sum is out of range; put an "
          "integer first",
          TerminalText(command.key));
    default:
      break;
  }
  const std::string none = NoValuesProblem(command.topic, outcome.error);
  return none.empty() ? OutcomeProblem(outcome) : none;
}

std::string CountLine(uint64_t count, bool json) {
  return json ? JsonObject().Number("count", count).Line() : fmt::format("{}", count);
}

std::string NoValuesProblem(std::string_view topic, const Error& error) {
  const bool live = error.code == Error::kNoReplay;
  if (!live && error.code != Error::kNoKeys) return "";
  return fmt::format(
      "{0} has no key-value store; enable it with belfry topic set {0} {1}--keys 1000",
      TerminalText(topic), live ? "--replay disk " : "");
}

}  // namespace belfry::cli
