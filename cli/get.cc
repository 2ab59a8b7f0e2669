// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <memory>
#include <string>

#include "cli/client_setup.h"
#include "cli/commands.h"
#include "cli/connect_problem.h"
#include "cli/message_fields.h"
#include "cli/printer.h"
#include "cli/text.h"
#include "cli/value_format.h"

namespace belfry::cli {
namespace {

class GetRun {
 public:
  GetRun(const GlobalOptions& global, const GetCommand& command)
      : global_(global), command_(command) {}

  int Run();

 private:
  // False: standard output takes no more.
  bool Print(const Message& message);

  const GlobalOptions& global_;
  const GetCommand& command_;
  Printer printer_;
  uint64_t count_ = 0;
  bool output_failed_ = false;
};

bool GetRun::Print(const Message& message) {
  ++count_;
  const MessageFields value = FieldsOf(message);
  std::string line;
  if (global_.json) {
    line = ValueJson(value);
  } else if (!command_.key) {
    line = ValueText(value);
  } else {
    // Scripts get the bytes as they are.
    line = isatty(STDOUT_FILENO) == 1 ? TerminalText(value.payload) : std::string(value.payload);
  }
  output_failed_ = !printer_.Buffer(line);
  return !output_failed_;
}

int GetRun::Run() {
  Error wrong;
  const std::unique_ptr<Client> client =
      Client::Create(OptionsFor(global_), LoginFor(global_), &wrong);
  if (client == nullptr) return Fail(TerminalText(wrong.text) + "; see belfry --help");
  FetchOptions options;
  options.start = Start::State();
  options.patience = Millis(global_.timeout);
  const auto print = [this](const Message& message) { return Print(message); };
  FetchResult result;
  if (command_.count) {
    const auto count = client->Count(command_.topic, &result.error, options.patience);
    if (count) output_failed_ = !printer_.Buffer(CountLine(*count, global_.json));
  } else if (command_.key) {
    result = client->FetchKeys(command_.topic, {*command_.key}, options, print);
  } else {
    result = client->Fetch(command_.topic, options, print);
  }
  if (!printer_.Flush() || output_failed_) return Fail(kCannotWrite);
  if (!result.ok()) {
    const std::string none = NoValuesProblem(command_.topic, result.error);
    return Fail(none.empty() ? ConnectProblem(global_, result.error) : none);
  }
  if (!command_.key || count_ > 0) return 0;
  return Fail(fmt::format("key {0} does not exist in {1}; belfry get {1} lists the entries",
                          TerminalText(*command_.key), TerminalText(command_.topic)));
}

}  // namespace

int RunGet(const GlobalOptions& global, const GetCommand& command) {
  return GetRun(global, command).Run();
}

}  // namespace belfry::cli
