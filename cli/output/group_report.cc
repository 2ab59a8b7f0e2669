// SPDX-License-Identifier: Apache-2.0
#include "cli/output/group_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>

#include "cli/output/event_format.h"
#include "cli/text/amount_text.h"
#include "cli/text/display_width.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/message_id.h"
#include "common/quantity.h"

namespace belfry::cli {
namespace {

std::string SettingText(uint64_t ms) { return FormatDuration(std::chrono::milliseconds(ms)); }

std::string CellText(std::string_view bytes) {
  constexpr size_t kColumnsMax = 80;
  return CutToWidth(TerminalText(bytes.substr(0, 4 * kColumnsMax)), kColumnsMax);
}

std::string IdText(const v1::PendingMessageId& id) {
  return id.epoch() == 0 ? "" : MessageId(Position{id.epoch(), id.offset()});
}

// A live message has no offset, and a retried dead letter's offset is in the dead-letter topic.
bool HasOwnOffset(const v1::PendingMessage& message) {
  return message.id().epoch() != 0 && !message.is_dead_letter();
}

std::string RetriesText(const v1::GroupSettings& settings) {
  const std::string pauses = fmt::format("initial backoff {}", SettingText(settings.backoff_ms()));
  if (settings.tries() == 0) return "no limit, " + pauses;
  return fmt::format("{}, {}, dead letters to {}", settings.tries(), pauses,
                     TerminalText(settings.dead_letter()));
}

std::string WorkersText(const v1::GroupStatus& group, const Style& style) {
  Table table({{"WORKER"},
               {"STATE"},
               {"IN FLIGHT", true},
               {"OLDEST", true},
               {"ACKED", true},
               {"FAILED", true}},
              style);
  for (const v1::WorkerStatus& worker : group.workers()) {
    const bool is_slow = worker.state() == "silent" || worker.state() == "overdue" ||
                         2 * worker.oldest_open_ms() > group.settings().deadline_ms();
    table.Add({TerminalText(worker.name()),
               is_slow && worker.state() == "working" ? "slow" : TerminalText(worker.state()),
               fmt::format("{}", worker.open()),
               worker.open() == 0 ? "-" : AgeText(worker.oldest_open_ms()),
               fmt::format("{}", worker.done()), fmt::format("{}", worker.failed())},
              is_slow);
  }
  return fmt::format("\n{}\n", fmt::join(table.Take(), "\n"));
}

}  // namespace

std::vector<Table::Column> GroupColumns() {
  return {{"GROUP"},           {"FILTER"},       {"WORKERS", true}, {"LAG", true},
          {"IN FLIGHT", true}, {"OLDEST", true}, {"DEAD", true},    {"WAITING", true},
          {"STUCK", true},     {"LOST", true},   {"NODE"}};
}

void AddTo(Table& table, const v1::GroupStatus& group) {
  table.Add({TerminalText(group.group()), TerminalText(group.filter()),
             fmt::format("{}", group.workers_total()), fmt::format("{}", group.lag()),
             fmt::format("{}", group.open()), group.lag() == 0 ? "-" : AgeText(group.oldest_ms()),
             fmt::format("{}", group.dead()),
             group.has_dead_waiting() ? fmt::format("{}", group.dead_waiting()) : "?",
             fmt::format("{}", group.stuck()),
             group.lost() == 0 && group.gaps() != 0 ? "some" : fmt::format("{}", group.lost()),
             TerminalText(group.node_id())},
            !group.problem().empty() || group.stuck() != 0 || group.recent_loss());
}

std::string GroupText(const v1::GroupStatus& group, const Style& style) {
  const v1::GroupSettings& settings = group.settings();
  std::string text = fmt::format("group      {}, on node {}\n", TerminalText(group.group()),
                                 TerminalText(group.node_id()));
  text += fmt::format("filter     {}\n", TerminalText(group.filter()));
  if (!group.problem().empty()) {
    text += fmt::format("problem    {}\n", style.Red(TerminalText(group.problem())));
  }
  // Topics that cannot be read are not counted.
  text += fmt::format("lag        {}{}", group.problem().empty() ? "" : "at least ",
                      Plural(group.lag(), "message"));
  if (group.lag() != 0) {
    text += fmt::format(": {} in flight, {} awaiting redelivery; the oldest is {}{} old",
                        group.open(), group.retrying(),
                        group.workers_total() == 0 ? "at least " : "", AgeText(group.oldest_ms()));
  }
  text += fmt::format("\nacked      {}; {} failed {}, {}, since this node took over the group\n",
                      group.done(), group.failed(), group.failed() == 1 ? "attempt" : "attempts",
                      Plural(group.dead(), "dead letter"));
  if (group.stuck() != 0) {
    text +=
        fmt::format("stuck      {}; see belfry group pending {}\n",
                    style.Yellow(Plural(group.stuck(), "message")), TerminalText(group.group()));
  }
  if (group.dead_waiting() != 0) {
    text += fmt::format("waiting    {}; see belfry group dead {}\n",
                        style.Yellow(Plural(group.dead_waiting(), "dead letter")),
                        TerminalText(group.group()));
  }
  if (group.dead_retrying() != 0) {
    text += fmt::format("retrying   {}\n", Plural(group.dead_retrying(), "dead letter"));
  }
  if (group.gaps() != 0) {
    const std::string lost = fmt::format("at least {}, in {}", Plural(group.lost(), "message"),
                                         Plural(group.gaps(), "gap"));
    text += fmt::format("lost       {}\n", style.Red(lost));
  }
  text += fmt::format("deadline   {}\n", SettingText(settings.deadline_ms()));
  text += fmt::format("attempts   {}\n", RetriesText(settings));
  text += fmt::format("order      {}\n", settings.order_by_key() ? "by key" : "none");
  text += settings.expire_after_ms() == 0 ? "expires    never\n"
                                          : fmt::format("expires    after {} without a worker\n",
                                                        SettingText(settings.expire_after_ms()));
  text += fmt::format("workers    {}{}\n", group.workers_total(),
                      group.unused_ms() == 0 ? "" : ", for " + AgeText(group.unused_ms()));
  return group.workers().empty() ? text : text + WorkersText(group, style);
}

std::string GroupJson(const v1::GroupStatus& group) {
  std::vector<std::string> workers;
  for (const v1::WorkerStatus& worker : group.workers()) {
    workers.push_back(JsonObject()
                          .Text("name", worker.name())
                          .Text("state", worker.state())
                          .Number("open", worker.open())
                          .Number("oldest_open_ms", worker.oldest_open_ms())
                          .Number("done", worker.done())
                          .Number("failed", worker.failed())
                          .Line());
  }
  const v1::GroupSettings& settings = group.settings();
  JsonObject changed;
  if (group.has_letters_changed()) changed.Number("letters_changed", group.letters_changed());
  return JsonObject()
      .Text("group", group.group())
      .Text("filter", group.filter())
      .Text("node", group.node_id())
      .TextOrNull("problem", group.problem())
      .Number("lag", group.lag())
      .Number("open", group.open())
      .Number("retrying", group.retrying())
      .Number("dead_retrying", group.dead_retrying())
      .Number("oldest_ms", group.oldest_ms())
      .Number("done", group.done())
      .Number("failed", group.failed())
      .Number("dead", group.dead())
      .OptionalNumber("dead_waiting",
                      group.has_dead_waiting() ? std::optional(group.dead_waiting()) : std::nullopt)
      .Fields(changed.Line())
      .Number("lost", group.lost())
      .Number("gaps", group.gaps())
      .Bool("recent_loss", group.recent_loss())
      .Number("stuck", group.stuck())
      .Number("deadline_ms", settings.deadline_ms())
      .Number("tries", settings.tries())
      .Number("backoff_ms", settings.backoff_ms())
      .Text("dead_letter", settings.dead_letter())
      .Bool("order_by_key", settings.order_by_key())
      .Number("expire_after_ms", settings.expire_after_ms())
      .Number("unused_ms", group.unused_ms())
      .Number("workers_total", group.workers_total())
      .Raw("workers", fmt::format("[{}]", fmt::join(workers, ",")))
      .Line();
}

std::vector<Table::Column> PendingColumns() {
  return {{"TOPIC"},  {"OFFSET", true},       {"KEY"},       {"STATE"}, {"ATTEMPTS", true},
          {"WORKER"}, {"NEXT ATTEMPT", true}, {"LAST ERROR"}};
}

void AddTo(Table& table, const v1::PendingMessage& message) {
  const v1::PendingMessageId& id = message.id();
  const char* const no_error = message.attempts() == 0 || !message.worker().empty() ? "-" : "?";
  table.Add({TerminalText(id.topic()),
             HasOwnOffset(message) ? std::to_string(id.offset()) : OrDash(IdText(id)),
             message.key().empty() ? "-" : CellText(message.key()),
             message.state() == "in_flight" ? "in flight" : TerminalText(message.state()),
             std::to_string(message.attempts()), OrDash(message.worker()),
             message.has_next_attempt_ms() ? "in " + AgeText(message.next_attempt_ms()) : "-",
             message.last_error().empty() ? no_error : CellText(message.last_error())},
            message.stuck());
}

std::string PendingJson(const v1::PendingMessage& message) {
  const v1::PendingMessageId& id = message.id();
  return JsonObject()
      .Text("topic", id.topic())
      .TextOrNull("id", IdText(id))
      .OptionalNumber("offset", HasOwnOffset(message) ? std::optional(id.offset()) : std::nullopt)
      .Text("time", Rfc3339(message.time_unix_us()))
      .Bytes("key", message.key())
      .Text("state", message.state())
      .Bool("stuck", message.stuck())
      .Bool("dead_letter", message.is_dead_letter())
      .Number("attempts", message.attempts())
      .TextOrNull("worker", message.worker())
      .OptionalNumber("next_attempt_ms", message.has_next_attempt_ms()
                                             ? std::optional(message.next_attempt_ms())
                                             : std::nullopt)
      .TextOrNull("last_error", message.last_error())
      .Line();
}

std::vector<Table::Column> DeadLetterColumns() {
  return {{"ID", true}, {"TIME"}, {"ATTEMPTS", true}, {"TOPIC"}, {"REASON"}, {"PAYLOAD"}};
}

void AddTo(Table& table, const v1::DeadLetter& letter) {
  const std::string time = Rfc3339(letter.time_unix_us());
  table.Add({fmt::format("{}", letter.id().offset()), time.substr(0, time.rfind('.')) + "Z",
             fmt::format("{}", letter.attempts()), TerminalText(letter.topic()),
             CellText(letter.reason()), CellText(letter.payload())});
}

std::string DeadLetterJson(const v1::DeadLetter& letter) {
  return JsonObject()
      .Text("id", MessageId(Position{letter.id().epoch(), letter.id().offset()}))
      .Number("offset", letter.id().offset())
      .Text("time", Rfc3339(letter.time_unix_us()))
      .Text("topic", letter.topic())
      .Number("attempts", letter.attempts())
      .Text("reason", letter.reason())
      .Bytes("key", letter.key())
      .Bytes("payload", letter.payload())
      .Line();
}

}  // namespace belfry::cli
