// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "cli/commands/commands.h"
#include "cli/connection/lasting_client.h"
#include "cli/output/message_fields.h"
#include "cli/output/value_format.h"
#include "cli/terminal/printer.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

constexpr Duration kCountEvery = std::chrono::seconds(1);

std::string MemberLine(const GlobalOptions& global, MemberEvent event, const Message& message) {
  const bool is_there = event == MemberEvent::kJoined || event == MemberEvent::kUpdated;
  const char* const what = event == MemberEvent::kJoined ? "joined" : is_there ? "updated" : "left";
  if (global.json) {
    JsonObject line;
    line.Text("type", what).Text("topic", message.topic()).Bytes("member", message.key());
    if (is_there) return line.Bytes("data", message.payload()).Line();
    return line.Text("cause", event == MemberEvent::kGone ? "gone" : "left").Line();
  }
  if (is_there) return fmt::format("{:<8}{}", what, ValueText(FieldsOf(message)));
  return fmt::format("{:<8}{}{}", what, TerminalText(message.key()),
                     event == MemberEvent::kGone ? " (gone: its client disconnected)" : "");
}

int WatchMembers(const GlobalOptions& global, const MembersCommand& command) {
  LastingClient run(global);
  if (!run.ok()) return 1;
  Mirror members =
      run.client().Presence(Literal(command.topic), [&](MemberEvent event, const Message& message) {
        run.Print(MemberLine(global, event, message));
      });
  const auto is_complete = [&] { return members.WaitUntilComplete({}); };
  return run.UntilInterrupted(
      command.topic, is_complete, [&] { return members.error(); },
      [&] {
        Remark(fmt::format("# watching {}, which has {}", TerminalText(command.topic),
                           Plural(members.size(), "member")));
      });
}

int WatchCount(const GlobalOptions& global, const MembersCommand& command) {
  LastingClient run(global);
  if (!run.ok()) return 1;
  std::optional<uint64_t> last;
  do {
    Error error;
    const std::optional<uint64_t> count =
        run.client().Count(command.topic, &error, Millis(global.timeout));
    if (!count && !(last && error.retryable))
      return Fail(RefusalProblem(global, command.topic, error));
    if (!count || std::exchange(last, count) == count) continue;
    run.Print(CountLine(*count, global.json));
  } while (run.Pause(kCountEvery));
  return run.Finish();
}

}  // namespace

int RunMembers(const GlobalOptions& global, const MembersCommand& command) {
  if (!command.watch)
    return RunGet(
        global,
        {.topic = command.topic, .key = {}, .count = command.count, .holders = command.holders});
  return command.count ? WatchCount(global, command) : WatchMembers(global, command);
}

int RunJoin(const GlobalOptions& global, const JoinCommand& command) {
  LastingClient run(global);
  if (!run.ok()) return 1;
  const Hold member = run.client().Join(command.topic, command.member, command.data,
                                        {.leave_after = Millis(command.leave_after)});
  return run.UntilInterrupted(
      command.topic, [&] { return member.WaitUntilHeld({}); }, [&] { return member.error(); },
      [&] {
        Remark(fmt::format("# {} has joined {}; press Ctrl-C to leave",
                           TerminalText(command.member), TerminalText(command.topic)));
      });
}

}  // namespace belfry::cli
