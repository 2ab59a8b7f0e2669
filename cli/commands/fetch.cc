// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cli/commands/commands.h"
#include "cli/connection/client_setup.h"
#include "cli/connection/connect_problem.h"
#include "cli/output/event_format.h"
#include "cli/output/message_fields.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/style.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

class FetchRun {
 public:
  FetchRun(const GlobalOptions& global, const FetchCommand& command)
      : global_(global), command_(command), style_(Style::For(STDOUT_FILENO, global)) {
    if (command.from.kind() == Start::Kind::kOffset) next_ = command.from.number();
    selects_ = command.from.kind() == Start::Kind::kState || !command.keys.empty();
  }

  int Run();

 private:
  // False: standard output takes no more.
  bool OnMessage(const Message& message);
  bool OnHole(uint64_t from, uint64_t to);
  bool Show(const Gap& gap);
  std::string Problem(const FetchResult& result) const;

  const GlobalOptions& global_;
  const FetchCommand& command_;
  const Style style_;
  Printer printer_;
  // The offset that is due, once it is known.
  std::optional<uint64_t> next_;
  // Missing offsets are those of messages that were not asked for.
  bool selects_ = false;
  bool output_failed_ = false;
};

bool FetchRun::OnHole(uint64_t from, uint64_t to) {
  if (selects_) return true;
  Gap gap;
  gap.cause = GapCause::kRetention;
  gap.count = to - from;
  gap.topics.push_back(TopicGap{command_.topic, to - from, 0, from, to});
  return Show(gap);
}

bool FetchRun::Show(const Gap& gap) {
  for (const std::string& line : global_.json ? GapJson(gap) : GapText(gap, style_)) {
    if (command_.form.raw) {
      Remark(line);
    } else if (!printer_.Buffer(line)) {
      return false;
    }
  }
  return true;
}

bool FetchRun::OnMessage(const Message& message) {
  const std::optional<Position> position = message.position();
  if (position) {
    const uint64_t due = next_.value_or(position->offset);
    if (position->offset > due && !OnHole(due, position->offset)) output_failed_ = true;
    next_ = position->offset + 1;
  }
  const MessageFields fields = FieldsOf(message);
  if (!printer_.Buffer(global_.json ? MessageJson(fields)
                                    : MessageLine(fields, command_.form, style_))) {
    output_failed_ = true;
  }
  return !output_failed_;
}

std::string FetchRun::Problem(const FetchResult& result) const {
  const std::string topic = TerminalText(command_.topic);
  if (!result.found) {
    return fmt::format(
        "{} has no history; publish to it first, or check its name with belfry topics", topic);
  }
  if (result.error.code == Error::kNoReplay) {
    return fmt::format(
        "{} is not a replay topic; enable replay in [[topics]] or with belfry topic set", topic);
  }
  if (result.error.code == Error::kStoreDamaged) {
    return fmt::format("part of {} is corrupt{}; {}", topic,
                       next_ ? fmt::format(", starting at offset {}", *next_) : "",
                       command_.skip_damaged
                           ? "upgrade the node that stores the topic to skip the corrupt part"
                       : command_.before ? "read past it with --from and --skip-damaged"
                                         : "use --skip-damaged to read past it");
  }
  if (result.messages > 0 && next_ && !command_.before &&
      command_.from.kind() != Start::Kind::kState) {
    return fmt::format("reading {} was interrupted: {}; resume with --from offset:{}", topic,
                       TerminalText(result.error.text), *next_);
  }
  return ConnectProblem(global_, result.error);
}

int FetchRun::Run() {
  Error wrong;
  const std::unique_ptr<Client> client =
      Client::Create(OptionsFor(global_), LoginFor(global_), &wrong);
  if (client == nullptr) return Fail(TerminalText(wrong.text) + "; see belfry --help");
  FetchOptions options;
  options.start = command_.from;
  options.to_offset = command_.to_offset;
  options.max_messages = static_cast<uint32_t>(command_.count.value_or(0));
  options.timeout = Millis(global_.timeout);
  const auto print = [this](const Message& message) { return OnMessage(message); };
  options.keys = command_.keys;
  options.on_gap = [this](const Gap& gap) {
    if (!Show(gap)) output_failed_ = true;
    for (const TopicGap& topic : gap.topics) next_ = topic.to_offset;
  };
  constexpr uint32_t kPageMessages = 50;
  const FetchResult result =
      command_.before ? client->FetchBefore(command_.topic, *command_.before,
                                            command_.count ? options.max_messages : kPageMessages,
                                            print, command_.keys, options.timeout)
                      : client->Fetch(command_.topic, options, print);
  // Of the end nothing may be left.
  if (result.next && next_ && result.next->offset > *next_ &&
      !OnHole(*next_, result.next->offset)) {
    output_failed_ = true;
  }
  if (!printer_.Flush()) output_failed_ = true;
  if (output_failed_) return Fail(kCannotWrite);
  return result.ok() && result.found ? 0 : Fail(Problem(result));
}

}  // namespace

int RunFetch(const GlobalOptions& global, const FetchCommand& command) {
  return FetchRun(global, command).Run();
}

}  // namespace belfry::cli
