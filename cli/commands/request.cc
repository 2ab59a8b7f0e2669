// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <memory>
#include <string>

#include "cli/commands/commands.h"
#include "cli/connection/client_setup.h"
#include "cli/connection/lasting_client.h"
#include "cli/output/message_fields.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/standard_input.h"
#include "cli/text/advice.h"
#include "cli/text/text.h"
#include "common/quantity.h"

namespace belfry::cli {
namespace {

std::string RequestProblem(const GlobalOptions& global, const Replies& replies) {
  const std::string why = TerminalText(replies.error.text);
  switch (replies.error.code) {
    case Error::kNobodyThere:
      return why;
    case Error::kRequestFailed:
      return "the request failed: " + why;
    case Error::kTimeout:
      return fmt::format(
          "{} within {}; a subscriber is slow or does not send replies (belfry sub never replies)",
          replies.messages.empty() ? "no reply"
                                   : "only " + std::to_string(replies.messages.size()) + " replied",
          FormatDuration(global.timeout));
    case Error::kPermissionDenied:
      return "request not delivered: " + RightsProblem(why);
    default:
      return "request not delivered: " + why;
  }
}

}  // namespace

int RunRequest(const GlobalOptions& global, const RequestCommand& command) {
  const StatusOr<std::string> payload =
      command.payload == "-" ? ReadStandardInput() : StatusOr<std::string>(command.payload);
  if (!payload.ok()) return Fail(MessageOf(payload.status()));
  LastReason last_reason;
  const std::unique_ptr<Client> client = PatientClient(global, last_reason);
  if (client == nullptr) return 1;
  if (!client->WaitUntilConnected(Millis(global.timeout))) return Fail(last_reason.Explain(global));
  RequestOptions options = command.options;
  options.timeout = Millis(global.timeout);
  if (command.all) options.replies = 0;
  const Replies replies = client->Request(command.topic, *payload, options).get();
  Printer printer;
  for (const Message& reply : replies.messages) {
    MessageFields fields = FieldsOf(reply);
    // Show the request's topic instead of the reply's mailbox and request id.
    fields.topic = command.topic;
    fields.key = {};
    // Scripts get the raw bytes.
    const std::string text =
        isatty(STDOUT_FILENO) == 1 ? TerminalText(fields.payload) : std::string(fields.payload);
    if (!printer.Line(global.json ? MessageJson(fields) : text)) return Fail(kCannotWrite);
  }
  if (!replies.ok()) return Fail(RequestProblem(global, replies));
  // The library stops waiting once every subscriber has replied.
  if (replies.messages.size() >= options.replies) return 0;
  return Fail(fmt::format("got {} of {} replies; the topic has no more subscribers",
                          replies.messages.size(), options.replies));
}

int RunReply(const GlobalOptions& global, const ReplyCommand& command) {
  LastingClient run(global);
  if (!run.ok()) return 1;
  const auto answer = [&](const Message& request) {
    MessageFields fields = FieldsOf(request);
    if (!global.json) fields.headers.clear();
    run.Print(global.json ? MessageJson(fields) : MessageText(fields));
    return command.payload.value_or(std::string(request.payload()));
  };
  Subscription serving;
  Worker worker;
  if (command.group) {
    worker = run.client().ServeInGroup(*command.group, command.filter, answer);
  } else {
    serving = run.client().Serve(Wildcard(command.filter), answer);
  }
  return run.UntilInterrupted(
      command.filter, [&] { return serving.confirmed() || worker.WaitUntilConfirmed({}); },
      [&] { return command.group ? worker.error() : serving.error(); },
      [&] { Remark("# replying to requests on " + TerminalText(command.filter)); });
}

}  // namespace belfry::cli
