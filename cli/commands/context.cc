// SPDX-License-Identifier: Apache-2.0
// belfry contexts and belfry context.
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <string>

#include "cli/commands/commands.h"
#include "cli/options/contexts.h"
#include "cli/terminal/list_printer.h"
#include "cli/terminal/printer.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/url.h"

namespace belfry::cli {
namespace {

// Returns an empty string if the context does not set the option.
std::string ShownOption(const Context& context, std::string_view option) {
  const auto found = context.find(option);
  if (found == context.end()) return "";
  return option == "server" ? WithoutSecrets(found->second) : found->second;
}

std::string ContextJson(const std::string& name, const Context& context) {
  JsonObject json;
  json.Text("context", name).Bool("current", name == CurrentContext());
  for (const std::string_view option : kContextOptions) {
    std::string field(option);
    std::ranges::replace(field, '-', '_');
    json.TextOrNull(field, ShownOption(context, option));
  }
  return json.Line();
}

int ListAllContexts(const GlobalOptions& global) {
  ListPrinter list(global, {{"CURRENT"}, {"CONTEXT"}, {"USER"}, {"SERVER"}});
  const std::string current = CurrentContext();
  for (const std::string& name : ListContexts()) {
    const StatusOr<Context> context = ReadContext(name);
    if (!context.ok()) {
      Remark("# " + MessageOf(context.status()));
    } else if (global.json) {
      list.Json(ContextJson(name, *context));
    } else {
      list.Row([&](Table& table) {
        table.Add({name == current ? "*" : "", name, TerminalText(ShownOption(*context, "user")),
                   TerminalText(ShownOption(*context, "server"))});
      });
    }
  }
  if (!list.End()) return Fail(kCannotWrite);
  if (list.count() == 0) Remark("# no contexts; belfry context add creates one");
  return 0;
}

int ShowContext(const GlobalOptions& global, const std::string& name) {
  if (name.empty()) return Fail("there is no current context; name one, or run belfry context use");
  const StatusOr<Context> context = ReadContext(name);
  if (!context.ok()) return Fail(MessageOf(context.status()));
  std::string text =
      fmt::format("{:<15}{}{}\n", "context", name, name == CurrentContext() ? " (current)" : "");
  for (const std::string_view option : kContextOptions) {
    const std::string value = ShownOption(*context, option);
    if (!value.empty()) text += fmt::format("{:<15}{}\n", option, TerminalText(value));
  }
  return PrintBlock(global.json ? ContextJson(name, *context) : text) ? 0 : Fail(kCannotWrite);
}

// Warns if an environment variable overrides the current context. See UseServer in
// connection_options.cc.
void RemarkOnOverride(const std::string& current) {
  for (const char* const variable : {"BELFRY_CONTEXT", "BELFRY_SERVER", "BELFRY_URL"}) {
    const char* const value = std::getenv(variable);
    if (value == nullptr || *value == '\0' || value == current) continue;
    return Remark(fmt::format("# {} is set, so commands do not use the current context", variable));
  }
}

}  // namespace

int RunContext(const GlobalOptions& global, const ContextCommand& command, const Context& given) {
  using Action = ContextCommand::Action;
  const std::string& name = command.name;
  const bool shows_current =
      name.empty() ? !CurrentContext().empty() && !command.none : command.action == Action::kUse;
  if (shows_current) RemarkOnOverride(name.empty() ? CurrentContext() : name);
  if (command.action == Action::kList) return ListAllContexts(global);
  if (command.action == Action::kShow) {
    return ShowContext(global, name.empty() ? CurrentContext() : name);
  }
  Status done;
  if (command.action == Action::kAdd) {
    done = WriteContext(name, given);
  } else if (command.action == Action::kDelete) {
    done = DeleteContext(name);
  } else {
    if (!name.empty()) done = ReadContext(name).status();
    if (done.ok()) done = SetCurrentContext(name);
  }
  if (!done.ok()) return Fail(MessageOf(done));
  const bool is_deleted = command.action == Action::kDelete;
  if (!is_deleted && !name.empty()) return ShowContext(global, name);
  const std::string json =
      JsonObject().TextOrNull("context", name).Bool("deleted", is_deleted).Line();
  const std::string text = is_deleted ? "deleted: context " + name : "no context is current";
  return PrintBlock(global.json ? json : text) ? 0 : Fail(kCannotWrite);
}

}  // namespace belfry::cli
