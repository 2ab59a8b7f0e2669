// SPDX-License-Identifier: Apache-2.0
//
// belfry adopt: declares a copy of a data directory to be the original. A broker accepts a store
// without an origin file (broker/store/files/origin_file.h) as its own.
#include <fmt/format.h>

#include <filesystem>
#include <string>

#include "cli/commands/commands.h"
#include "cli/terminal/printer.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/data_dir_claim.h"

namespace belfry::cli {

int RunAdopt(const GlobalOptions& global, const AdoptCommand& command) {
  const std::filesystem::path directory = command.data_dir;
  const std::string shown = TerminalText(command.data_dir);
  if (DataDirClaim::Exists(command.data_dir)) {
    return Fail(fmt::format(
        "{} is in use by a running broker; adopt a directory before the broker starts", shown));
  }
  std::error_code error;
  bool has_data = false;
  for (const char* const name : {"store", "replicas", "topic-settings", "shared-settings"}) {
    if (!has_data && !error) has_data = std::filesystem::exists(directory / name, error);
  }
  if (has_data) std::filesystem::remove(directory / "store/origin", error);
  if (error) {
    return Fail(fmt::format("cannot adopt {}: {}; check its permissions", shown, error.message()));
  }
  if (!has_data) {
    return Fail(fmt::format("{} is not a data directory; specify the new node.data_dir", shown));
  }
  const std::string text =
      global.json ? JsonObject().Text("folder", command.data_dir).Line()
                  : fmt::format(
                        "adopted {}; its topics keep their epochs. Never start a broker "
                        "with the original again",
                        shown);
  return PrintBlock(text) ? 0 : Fail(kCannotWrite);
}

}  // namespace belfry::cli
