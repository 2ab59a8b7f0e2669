// SPDX-License-Identifier: Apache-2.0
#include "cli/output/event_format.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ctime>

#include "cli/text/advice.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/base64.h"
#include "common/error_code.h"
#include "common/message_id.h"
#include "common/topic/topic.h"

namespace belfry::cli {
namespace {

// An epoch is an id, shown as in `belfry topics`; a string in JSON, so that no reader rounds it.
std::string EpochText(uint64_t epoch) { return fmt::format("{:016x}", epoch); }

void AddPosition(JsonObject& json, const std::optional<Position>& position) {
  if (position) {
    json.Text("epoch", EpochText(position->epoch)).Number("offset", position->offset);
  } else {
    json.Null("epoch").Null("offset");
  }
}

// {"name":"value"} of those headers that are UTF-8, or (in base64) of those that are not.
std::string HeadersJson(const MessageFields& message, bool utf8) {
  std::vector<std::pair<std::string_view, std::vector<std::string>>> grouped;
  for (const auto& [name, value] : message.headers) {
    if (IsUtf8(value) != utf8) continue;
    auto group = grouped.begin();
    while (group != grouped.end() && group->first != name) ++group;
    if (group == grouped.end()) group = grouped.insert(group, {name, {}});
    group->second.push_back(JsonString(utf8 ? std::string(value) : Base64(value)));
  }
  JsonObject json;
  for (const auto& [name, values] : grouped) {
    json.Raw(name,
             values.size() == 1 ? values.front() : fmt::format("[{}]", fmt::join(values, ",")));
  }
  return json.Line();
}

bool HasBinaryHeader(const MessageFields& message) {
  for (const auto& [name, value] : message.headers) {
    if (!IsUtf8(value)) return true;
  }
  return false;
}

std::optional<uint64_t> ExactCount(const Gap& gap, const TopicGap& topic) {
  return gap.count ? std::optional(topic.count) : std::nullopt;
}

// "3 messages of a lost here"; of an unknown number as much as is known.
std::string LossText(const Gap& gap, const TopicGap& topic) {
  const std::string name = TerminalText(topic.topic);
  if (!gap.count && topic.count == 0) return fmt::format("messages of {} may be lost here", name);
  return fmt::format("{}{} of {} lost here", gap.count ? "" : "at least ",
                     Plural(topic.count, "message"), name);
}

std::string GapJsonLine(const Gap& gap, const TopicGap* topic) {
  JsonObject json;
  json.Text("type", "gap");
  if (topic == nullptr) {
    json.Null("topic").Null("from").Null("to").OptionalNumber("count", gap.count);
  } else {
    json.Text("topic", topic->topic);
    if (gap.cause == GapCause::kTopicReset) {
      // Where the old log ended nobody knows.
      json.Number("from", topic->from_offset).Null("to").Null("count");
    } else if (topic->to_offset > topic->from_offset) {
      json.Number("from", topic->from_offset).Number("to", topic->to_offset);
      json.OptionalNumber("count", ExactCount(gap, *topic));
    } else {
      json.Null("from").Null("to").OptionalNumber("count", ExactCount(gap, *topic));
    }
  }
  return json.Text("cause", ToString(gap.cause)).Line();
}

// "lane_half_full", as enums stand in JSON.
std::string CodeName(const Error& error) {
  std::string name(ErrorCodeName(static_cast<ErrorCode>(error.code)));
  for (char& c : name) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return name;
}

// With what to do, where that is not for the broker's operator.
std::string CauseText(GapCause cause) {
  if (cause != GapCause::kLocalOverflow) return std::string(ToString(cause));
  return "local_overflow: the output is not being read fast enough; redirect it to a file, or "
         "subscribe to fewer topics";
}

}  // namespace

std::string Rfc3339(int64_t unix_us) {
  int64_t seconds = unix_us / 1'000'000;
  int64_t micros = unix_us % 1'000'000;
  if (micros < 0) {
    micros += 1'000'000;
    --seconds;
  }
  const std::time_t time = static_cast<std::time_t>(seconds);
  std::tm parts = {};
  if (gmtime_r(&time, &parts) == nullptr) return "";
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:06}Z", parts.tm_year + 1900,
                     parts.tm_mon + 1, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec,
                     micros);
}

std::string MessageText(const MessageFields& message, const Style& style) {
  std::string topic = TerminalText(message.topic);
  // Lines that begin with # are about the messages; no publisher shall make one.
  if (topic.starts_with('#')) topic.replace(0, 1, "\\x23");
  std::string line = style.Cyan(topic);
  line += ' ';
  line += TerminalText(message.payload);
  if (!message.key.empty()) line += fmt::format("  key={}", TerminalText(message.key));
  for (const auto& [name, value] : message.headers) {
    line += fmt::format("  {}={}", TerminalText(name), TerminalText(value));
  }
  if (!message.publisher.empty()) {
    line += fmt::format("  publisher={}", TerminalText(message.publisher));
  }
  if (message.tries.value_or(1) > 1) line += fmt::format("  try={}", *message.tries);
  return line;
}

std::string MessageLine(const MessageFields& message, const MessageForm& form, const Style& style) {
  if (form.raw) return std::string(message.payload);
  std::string line = form.time ? Rfc3339(message.time_unix_us) + ' ' : "";
  if (form.offset) line += message.position ? fmt::format("{} ", message.position->offset) : "- ";
  return line + MessageText(message, style);
}

std::string MessageJson(const MessageFields& message) {
  JsonObject json;
  json.Text("type", "message").Text("topic", message.topic);
  json.Bytes("payload", message.payload);
  json.Raw("headers", HeadersJson(message, true));
  if (HasBinaryHeader(message)) json.Raw("headers_base64", HeadersJson(message, false));
  if (message.key.empty()) {
    json.Null("key");
  } else {
    json.Bytes("key", message.key);
  }
  AddPosition(json, message.position);
  if (message.position) json.Text("id", MessageId(*message.position));
  if (!message.uid.empty()) json.Text("uid", message.uid);
  if (!message.publisher.empty()) json.Text("publisher", message.publisher);
  if (message.tries) json.Number("tries", *message.tries);
  return json.Text("time", Rfc3339(message.time_unix_us)).Line();
}

std::vector<std::string> GapText(const Gap& gap, const Style& style) {
  std::vector<std::string> lines;
  for (const TopicGap& topic : gap.topics) {
    if (gap.cause == GapCause::kTopicReset) {
      lines.push_back(
          fmt::format("# gap: the log of {} no longer exists; messages from offset {} onward are "
                      "lost here ({})",
                      TerminalText(topic.topic), topic.from_offset, CauseText(gap.cause)));
      continue;
    }
    const std::string offsets =
        topic.to_offset > topic.from_offset
            ? fmt::format(", offsets {} to {}", topic.from_offset, topic.to_offset - 1)
            : "";
    lines.push_back(
        fmt::format("# gap: {} ({}{})", LossText(gap, topic), CauseText(gap.cause), offsets));
  }
  if (lines.empty()) {
    lines.push_back(
        gap.count ? fmt::format("# gap: {} lost here ({})", Plural(*gap.count, "message"),
                                CauseText(gap.cause))
                  : fmt::format("# gap: messages may be lost here ({})", CauseText(gap.cause)));
  }
  for (std::string& line : lines) line = style.Yellow(line);
  return lines;
}

std::vector<std::string> GapJson(const Gap& gap) {
  std::vector<std::string> lines;
  for (const TopicGap& topic : gap.topics) lines.push_back(GapJsonLine(gap, &topic));
  if (lines.empty()) lines.push_back(GapJsonLine(gap, nullptr));
  return lines;
}

std::string SubscribedText(std::string_view filter) {
  return fmt::format("# subscribed to {}", TerminalText(filter));
}

std::string SubscribedJson(std::string_view filter) {
  return JsonObject()
      .Text("type", "subscribed")
      .Text("filter", filter)
      .Text("verdict", "new")
      .Null("epoch")
      .Null("head")
      .Null("floor")
      .Line();
}

std::string VerdictText(std::string_view filter, Verdict verdict) {
  return fmt::format("# subscribed to {} ({})", TerminalText(filter), ToString(verdict));
}

std::string VerdictJson(std::string_view filter, Verdict verdict) {
  return JsonObject()
      .Text("type", "subscribed")
      .Text("filter", filter)
      .Text("verdict", ToString(verdict))
      .Null("epoch")
      .Null("head")
      .Null("floor")
      .Line();
}

std::string AttachedText(const TopicAttached& attached) {
  const std::string kept =
      attached.head > attached.floor
          ? fmt::format("stored offsets {} to {}", attached.floor, attached.head - 1)
          : "no stored messages";
  return fmt::format("# {} from offset {} of epoch {}; {} ({})", TerminalText(attached.topic),
                     attached.next.offset, EpochText(attached.next.epoch), kept,
                     ToString(attached.verdict));
}

std::string AttachedJson(std::string_view filter, const TopicAttached& attached) {
  return JsonObject()
      .Text("type", "subscribed")
      .Text("filter", filter)
      .Text("verdict", ToString(attached.verdict))
      .Text("epoch", EpochText(attached.next.epoch))
      .Number("head", attached.head)
      .Number("floor", attached.floor)
      .Text("topic", attached.topic)
      .Number("next", attached.next.offset)
      .Line();
}

std::string StateText(const StateChange& change) {
  if (change.state == State::kConnected) {
    return fmt::format("# connected to node {} at {}", TerminalText(change.node_id),
                       TerminalText(change.endpoint));
  }
  if (change.state == State::kReconnecting) {
    return fmt::format("# reconnecting: {}", TerminalText(change.reason.text));
  }
  return "";
}

std::string StateJson(const StateChange& change) {
  JsonObject json;
  json.Text("type", "state").Text("state", ToString(change.state));
  if (change.state == State::kConnected) {
    json.Text("node", change.node_id)
        .Text("endpoint", change.endpoint)
        .Bool("resumed", change.resumed);
  } else if (change.state == State::kReconnecting) {
    json.Text("reason", change.reason.text);
  } else {
    return "";
  }
  return json.Line();
}

std::string NoticeText(const Error& notice) {
  return fmt::format("# notice: {} ({})", TerminalText(notice.text), CodeName(notice));
}

std::string NoticeJson(const Error& notice) {
  return JsonObject()
      .Text("type", "notice")
      .Text("code", CodeName(notice))
      .Text("text", notice.text)
      .Line();
}

std::optional<std::string> AchievedName(AckLevel level) {
  switch (level) {
    case AckLevel::kNone:
      return std::nullopt;
    case AckLevel::kAccepted:
      return "accepted";
    case AckLevel::kStored:
      return "stored";
    case AckLevel::kReplicated:
      return "replicated";
  }
  return std::nullopt;
}

std::string OutcomeText(const PublishResult& outcome) {
  if (!outcome.ok()) return std::string(ToString(outcome.kind));
  const auto achieved = AchievedName(outcome.achieved);
  if (!achieved) return "ok: sent";
  std::string text = outcome.duplicate() ? "ok: duplicate, already stored" :
      fmt::format("ok: {}, {} on {}", *achieved, Plural(outcome.subscribers, "subscriber"),
                  Plural(outcome.nodes, "node"));
  if (outcome.position) {
    text += fmt::format(", offset {} of epoch {}", outcome.position->offset,
                        EpochText(outcome.position->epoch));
  }
  return text;
}

std::string OutcomeJson(const PublishResult& outcome, std::optional<uint64_t> line) {
  const auto achieved = outcome.ok() ? AchievedName(outcome.achieved) : std::nullopt;
  JsonObject json;
  json.Text("outcome", ToString(outcome.kind)).OptionalText("achieved", achieved);
  AddPosition(json, outcome.position);
  if (achieved) {
    json.Number("subscribers", outcome.subscribers).Number("nodes", outcome.nodes);
  } else {
    json.Null("subscribers").Null("nodes");
  }
  if (outcome.ok()) {
    json.Null("error").Null("code");
  } else {
    json.Text("error", outcome.error.text)
        .Text("code", ErrorCodeName(static_cast<ErrorCode>(outcome.error.code)));
  }
  if (outcome.idempotent()) json.Bool("idempotent", true).Bool("duplicate", outcome.duplicate());
  if (line) json.Number("line", *line);
  return json.Line();
}

std::string OutcomeProblem(const PublishResult& outcome) {
  const std::string why = TerminalText(outcome.error.text);
  switch (outcome.kind) {
    case PublishResult::Kind::kOk:
      return "";
    case PublishResult::Kind::kFailed:
      if (outcome.error.code == Error::kPermissionDenied) {
        return "not published: " + RightsProblem(why);
      }
      return "not published: " +
             WithAdvice(
                 why, !outcome.error.retryable ? "correct the message"
                      : IsSaidByBroker(outcome.error.code)
                          ? "publish it again later"
                          : "check that the broker is running at --server, then publish it again");
    case PublishResult::Kind::kUnknown:
      return fmt::format("the message may or may not have been published: {}; {}", why,
                         "publish it again if it has an --idempotency-key, or if a duplicate is harmless");
  }
  return "";
}

}  // namespace belfry::cli
