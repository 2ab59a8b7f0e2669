// SPDX-License-Identifier: Apache-2.0
//
// belfry restore: makes a data directory from a backup, or publishes some of its topics.
#include <fmt/format.h>

#include <string>

#include "cli/backup/backup_copy.h"
#include "cli/backup/restored_topics.h"
#include "cli/commands/commands.h"
#include "cli/terminal/printer.h"
#include "cli/text/amount_text.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/clock.h"
#include "common/data_dir_claim.h"

namespace belfry::cli {

int RunRestore(const GlobalOptions& global, const RestoreCommand& command) {
  Interrupt interrupt;
  if (const std::string why = WhyNoBackup(command.backup); !why.empty()) return Fail(why);
  if (!command.filter.empty()) return RestoredTopics(global, command, interrupt).Run();
  const std::string in_use = fmt::format(
      "nothing was restored, because {} is the data directory of a running broker; stop that "
      "broker first, or restore single topics with --topic",
      TerminalText(command.data_dir));
  if (DataDirClaim::Exists(command.data_dir)) return Fail(in_use);
  auto copy = FileCopy::Begin(command.data_dir, FileCopy::Owner::kOfFolder);
  if (!copy.ok()) return Fail(MessageOf(copy.status()));
  const SystemClock clock;
  Progress progress(clock, Progress::ForPeople(global));
  const auto checked = CopyBackup(command.backup, *copy, interrupt, progress);
  if (!checked.ok()) return Fail(MessageOf(checked.status()));
  // A supervisor may have started the broker meanwhile.
  if (DataDirClaim::Exists(command.data_dir)) return Fail(in_use);
  if (Status finished = copy->Finish(); !finished.ok()) return Fail(MessageOf(finished));
  if (!checked->damage.empty()) {
    Remark(fmt::format(
        "some messages are corrupt, and readers stop at them unless they use --skip-damaged: {}",
        TerminalText(checked->damage)));
  }
  if (global.json) {
    JsonObject json;
    json.Text("folder", command.data_dir)
        .Number("topics", checked->topics)
        .Number("files", copy->files())
        .Number("bytes", copy->bytes());
    return PrintBlock(json.Line()) ? 0 : Fail(kCannotWrite);
  }
  const std::string text = fmt::format(
      "restored {}, {}, to {}; start the broker with this data directory. The topics start new "
      "epochs, and returning readers receive RESET",
      Plural(checked->topics, "topic"), BytesText(copy->bytes()), TerminalText(command.data_dir));
  return PrintBlock(text) ? 0 : Fail(kCannotWrite);
}

}  // namespace belfry::cli
