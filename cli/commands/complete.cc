// SPDX-License-Identifier: Apache-2.0
// belfry completion, and the answers that its scripts ask for.
#include <algorithm>
#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/options/command_line.h"
#include "cli/options/completion.h"
#include "cli/options/contexts.h"
#include "cli/terminal/password.h"
#include "cli/terminal/printer.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

constexpr Duration kCompletionPatience = std::chrono::seconds(2);
constexpr size_t kCompletedTopicsMax = 1000;

// Returns null if the options are invalid, or if a password would have to be typed.
std::unique_ptr<Admin> AdminFor(const std::vector<std::string>& options) {
  std::vector<const char*> arguments = {"belfry", "status"};
  for (const std::string& option : options) arguments.push_back(option.c_str());
  auto parsed = ParseCommandLine(static_cast<int>(arguments.size()), arguments.data());
  auto* const invocation = std::get_if<Invocation>(&parsed);
  if (invocation == nullptr) return nullptr;
  GlobalOptions& global = invocation->global;
  const bool needs_password = !global.user.empty() && !global.has_password;
  if (needs_password && (global.password_file.empty() || global.password_file == "-")) {
    return nullptr;
  }
  global.password = ReadPassword(global).value_or("");
  auto admin = Admin::Create(global);
  return admin.ok() ? *std::move(admin) : nullptr;
}

std::vector<std::string> NamesFor(const Completions& completions, const std::string& typed) {
  using Names = Completions::Names;
  if (completions.names == Names::kContexts) return ListContexts();
  std::vector<std::string> names;
  const auto admin =
      completions.names == Names::kNone ? nullptr : AdminFor(completions.global_options);
  if (admin == nullptr) return names;
  if (completions.names == Names::kGroups) {
    const auto overview = admin->GetClusterOverview(kCompletionPatience).value_or(v1::Overview());
    for (const v1::GroupStatus& group : overview.groups()) names.push_back(group.group());
    return names;
  }
  v1::ListTopicsRequest request;
  request.set_cluster(true);
  request.set_limit(kCompletedTopicsMax);
  request.set_glob(typed.substr(0, typed.find_first_of("*?[\\")) + "*");
  // Ignore errors: a failed listing just offers no names.
  (void)admin->ListTopics(request, kCompletionPatience, [&](const v1::TopicStatus& topic) {
    if (!topic.topic().empty()) names.push_back(topic.topic());
    return names.size() < kCompletedTopicsMax;
  });
  return names;
}

}  // namespace

int RunCompletion(const CompletionCommand& command) {
  const std::string script = command.shell == "bash"  ? BashCompletion(ReadCommandReference())
                             : command.shell == "zsh" ? ZshCompletion()
                                                      : FishCompletion();
  return PrintBlock(script) ? 0 : Fail(kCannotWrite);
}

int RunComplete(const std::vector<std::string>& words) {
  Completions completions = Complete(ReadCommandReference(), words);
  if (completions.names == Completions::Names::kFiles) return kCompleteFiles;
  if (words.empty()) return 0;
  for (const std::string& name : NamesFor(completions, words.back())) {
    if (name.starts_with(words.back()) && TerminalText(name) == name) {
      completions.words.push_back(name);
    }
  }
  Printer printer;
  for (const std::string& word : completions.words) printer.Buffer(word);
  return printer.Flush() ? 0 : 1;
}

}  // namespace belfry::cli
