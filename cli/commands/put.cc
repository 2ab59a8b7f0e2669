// SPDX-License-Identifier: Apache-2.0
#include <memory>
#include <string>
#include <utility>

#include "cli/commands/commands.h"
#include "cli/connection/client_setup.h"
#include "cli/output/value_format.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/standard_input.h"

namespace belfry::cli {
namespace {

AddResult Change(Client& client, const PutCommand& command, const std::string& value,
                 const PutOptions& options) {
  if (command.add) return client.Add(command.topic, command.key, *command.add, options).get();
  return {client.Put(command.topic, command.key, value, options).get(), {}};
}

}  // namespace

int RunPut(const GlobalOptions& global, const PutCommand& command) {
  std::string value = command.value.value_or("");
  if (value == "-") {
    StatusOr<std::string> all = ReadStandardInput();
    if (!all.ok()) return Fail(MessageOf(all.status()));
    value = *std::move(all);
  }
  if (value.empty() && !command.add && !command.remove) {
    return Fail("a value cannot be empty; use --remove to remove the key");
  }
  PutOptions options = command.options;
  options.timeout = Millis(global.timeout);
  LastReason last_reason;
  const std::unique_ptr<Client> client = PatientClient(global, last_reason);
  if (client == nullptr) return 1;
  AddResult outcome = Change(*client, command, value, options);
  const std::string problem =
      last_reason.OfPublish(global, outcome, ChangeProblem(command, outcome));
  if ((global.json || outcome.ok()) &&
      !PrintBlock(global.json ? ChangeJson(outcome) : ChangeText(outcome))) {
    return Fail(kCannotWrite);
  }
  // An increment prints only its sum, for scripts, so report a duplicate separately.
  if (outcome.duplicate() && outcome.sum && !global.json) {
    Remark("# duplicate: this is the sum of the first increment with this idempotency key");
  }
  return outcome.ok() ? 0 : Fail(problem);
}

}  // namespace belfry::cli
