// SPDX-License-Identifier: Apache-2.0
#include "cli/options/command_line.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <utility>
#include <vector>

#include "cli/options/command_tree.h"
#include "cli/options/other_words.h"
#include "cli/text/text.h"
#include "common/empty_option.h"
#include "common/spelling.h"

namespace belfry::cli {
namespace {

Exit Wrong(const CommandTree& tree, std::string_view what) {
  const std::string given = tree.Given();
  return {2, "",
          fmt::format("belfry: {}; see belfry {}{}--help", what, given, given.empty() ? "" : " ")};
}

// A text that already says what to do.
Exit Wrong(const Status& status) { return {2, "", "belfry: " + MessageOf(status)}; }

// What an unknown one was probably to be; empty: nobody knows.
std::string CommandInstead(const CommandTree& tree, const std::vector<std::string>& left) {
  const std::string group = tree.Given();
  const std::string path = group.empty() ? "" : group + " ";
  const std::string with_next = left.size() > 1 ? left[0] + " " + left[1] : "";
  for (const std::string& command : {with_next, left[0]}) {
    const std::string_view instead = InsteadOf(path + command);
    if (!instead.empty()) return std::string(instead);
  }
  std::vector<std::string> known = tree.Commands();
  const std::string ours = fmt::format("{}", fmt::join(known, ", "));
  for (std::string& other : OtherWordsIn(group)) known.push_back(std::move(other));
  const std::string nearest = NearestName(left[0], known);
  if (!nearest.empty()) {
    return fmt::format("did you mean belfry {}?", OurCommand(path + nearest));
  }
  return group.empty() ? "" : fmt::format("the subcommands of belfry {} are {}", group, ours);
}

std::string OptionInstead(const CommandTree& tree, const std::string& unknown) {
  const std::string name = unknown.substr(0, unknown.find('='));
  if (const auto instead = InsteadOf(name); !instead.empty()) return std::string(instead);
  const std::string nearest = NearestName(name, tree.Options());
  return nearest.empty() ? "" : fmt::format("did you mean {}?", nearest);
}

// `left` begins with it.
Exit FromUnknown(const CommandTree& tree, const std::vector<std::string>& left) {
  std::string unknown = left.front();
  // A URL may have a password.
  if (const size_t url = unknown.find("://"); url != std::string::npos) {
    unknown.replace(url + 3, std::string::npos, "...");
  }
  const bool is_option = unknown.starts_with('-');
  if (const size_t value = unknown.find('='); is_option && value != std::string::npos) {
    unknown.resize(value);
  }
  const bool is_command = tree.GivenIsGroup() && !is_option;
  const std::string given = is_command && !tree.Given().empty() ? tree.Given() + " " : "";
  const std::string what = fmt::format("unknown {} '{}{}'", is_command ? "command" : "argument",
                                       given, TerminalText(unknown));
  std::string instead;
  if (is_command) instead = CommandInstead(tree, left);
  if (is_option) instead = OptionInstead(tree, unknown);
  return instead.empty() ? Wrong(tree, what)
                         : Exit{2, "", fmt::format("belfry: {}; {}", what, instead)};
}

// "config get x": CLI11 finds a command of ours behind the one that it does not know.
bool StandsFirst(const CommandTree& tree, const std::vector<std::string>& words,
                 const std::string& unknown) {
  const std::string given = tree.Given();
  const auto place = [&](const std::string& word) {
    return std::find(words.begin(), words.end(), word);
  };
  return !unknown.starts_with('-') && place(unknown) < place(given.substr(0, given.find(' ')));
}

Exit FromParseError(CommandTree& tree, const std::vector<std::string>& words,
                    const CLI::ParseError& error) {
  const std::vector<std::string> left = tree.app().remaining(true);
  // An option of a later release is most often met with a value, which need not be named.
  if (!left.empty() && StandsFirst(tree, words, left.front())) {
    return FromUnknown(CommandTree(), left);
  }
  if (!left.empty()) return FromUnknown(tree, left);
  std::string what = TerminalText(error.what());
  if (what.find("subcommand is required") != std::string::npos) what = "no command given";
  if (what.size() > 1 && std::islower(static_cast<unsigned char>(what[1]))) {
    what[0] = static_cast<char>(std::tolower(static_cast<unsigned char>(what[0])));
  }
  return Wrong(tree, what);
}

// CLI11 also finds -h in "-hello" and in "-h redis pub a x". Exit code 0 would be wrong for both.
Exit FromHelp(CommandTree& tree, const std::vector<std::string>& words) {
  const std::vector<std::string> left = tree.app().remaining(true);
  if (!left.empty() && tree.GivenIsGroup()) return FromUnknown(tree, left);
  if (std::ranges::find(words, "--help") == words.end()) {
    const auto dash =
        std::ranges::find_if(words, [](const std::string& word) { return word.starts_with("-h"); });
    if (dash != words.end() && *dash != "-h") return FromUnknown(tree, {*dash});
    // A word of the command may follow, as in "-h pub".
    const bool has_host = dash != words.end() && dash + 1 != words.end() &&
                          !dash[1].starts_with('-') &&
                          (" " + tree.Given() + " ").find(" " + dash[1] + " ") == std::string::npos;
    if (has_host) {
      return Wrong(InvalidArgument("-h is --help; to name a broker, use --server HOST:PORT"));
    }
  }
  return Exit{0, tree.app().help(), ""};
}

// Of the broker's settings, logs and sessions.
bool ChangesSomething(const Command& command) {
  return std::holds_alternative<TopicSetCommand>(command) ||
         std::holds_alternative<TopicDeleteCommand>(command) ||
         std::holds_alternative<SessionKickCommand>(command) ||
         std::holds_alternative<NodeDrainCommand>(command) ||
         std::holds_alternative<ClusterChangeCommand>(command);
}

bool NamesOneThing(const Command& command) {
  const auto* const topics = std::get_if<TopicsCommand>(&command);
  return (topics != nullptr && !topics->filter.empty()) ||
         std::holds_alternative<TopicShowCommand>(command) ||
         std::holds_alternative<SessionShowCommand>(command) ||
         std::holds_alternative<NodeShowCommand>(command);
}

}  // namespace

std::variant<Invocation, Exit> ParseCommandLine(int argc, const char* const* argv) {
  const std::vector<std::string> given(argv + 1, argv + argc);
  CommandTree tree;
  const std::vector<std::string> words =
      InOurWords(given, [&](const std::string& name) { return tree.TakesValue(name); });
  if (const Status status = CheckNoEmptyValue(words); !status.ok()) return Wrong(status);
  try {  // CLI11 says everything by exceptions
    tree.Parse(words);
  } catch (const CLI::CallForHelp&) {
    return FromHelp(tree, words);
  } catch (const CLI::CallForVersion& version) {
    return Exit{0, std::string(version.what()) + "\n", ""};
  } catch (const CLI::ParseError& error) {
    return FromParseError(tree, words, error);
  }
  if (!tree.parsed().problem.ok()) return Wrong(tree.parsed().problem);
  Invocation invocation = tree.parsed().invocation;
  // In other words than ours: which of our commands it is, before it changes anything.
  if (invocation.remark.empty() && ChangesSomething(invocation.command) &&
      fmt::format("{}", fmt::join(given, " ")).find(tree.Given()) == std::string::npos) {
    invocation.remark = fmt::format("# alias for belfry {}", tree.Given());
  }
  // "get queue depth" could also be meant to read a key.
  const auto get = std::ranges::find(given, "get");
  if (invocation.remark.empty() && get != given.end() && get + 1 != given.end() &&
      std::ranges::find(words, "get") == words.end() && NamesOneThing(invocation.command)) {
    invocation.remark = fmt::format("# alias for belfry {}; to read the topic {}, add --literal",
                                    tree.Given(), TerminalText(get[1]));
  }
  return invocation;
}

}  // namespace belfry::cli
