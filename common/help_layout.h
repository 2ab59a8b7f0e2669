// SPDX-License-Identifier: Apache-2.0
//
// The layout of --help, for belfry and belfryd. CLI11's own layout changes between its versions,
// and from 2.5 on it reflows the footer, which has the examples.
//
// Threads: Stateless.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace belfry {

// Of an option, its long name. Of a positional argument, its option_text if it has one, because a
// name can have no space.
inline std::string ShownName(const CLI::Option& option) {
  if (!option.get_positional()) return "--" + option.get_lnames().front();
  return option.get_option_text().empty() ? option.get_name(true) : option.get_option_text();
}

// Newer versions of CLI11 also list the options of the commands above.
inline std::vector<const CLI::Option*> OwnOptions(const CLI::App& command) {
  std::vector<const CLI::Option*> options = command.get_options();
  for (const CLI::App* above = command.get_parent(); above != nullptr;
       above = above->get_parent()) {
    for (const CLI::Option* option : above->get_options()) std::erase(options, option);
  }
  return options;
}

class HelpLayout final : public CLI::FormatterBase {
 public:
  std::string make_help(const CLI::App* app, std::string name,
                        CLI::AppFormatMode /*mode*/) const override {
    std::string usage = name + " [OPTIONS]";
    std::string positionals;
    std::string options;
    std::string commands;
    for (const CLI::Option* option : OwnOptions(*app)) {
      if (option->get_group().empty()) continue;
      if (option->get_positional()) usage += " " + Usage(*option);
      (option->get_positional() ? positionals : options) +=
          Row(Head(*option), option->get_description());
    }
    for (const CLI::App* command : app->get_subcommands([](const CLI::App*) { return true; })) {
      commands += Row(command->get_name(), command->get_description());
    }
    if (!commands.empty()) {
      usage += app->get_require_subcommand_min() == 0 ? " [SUBCOMMAND]" : " SUBCOMMAND";
    }
    return fmt::format("{}\nUsage: {}\n{}{}{}\n{}\n", app->get_description(), usage,
                       Section("Positionals", positionals), Section("Options", options),
                       Section("Subcommands", commands), app->get_footer());
  }

 private:
  static constexpr size_t kHeadColumns = 28;

  static std::string Section(std::string_view title, const std::string& rows) {
    return rows.empty() ? "" : fmt::format("\n{}:\n{}", title, rows);
  }

  static std::string Row(const std::string& head, const std::string& description) {
    return head.size() < kHeadColumns
               ? fmt::format("  {:{}}{}\n", head, kHeadColumns, description)
               : fmt::format("  {}\n  {:{}}{}\n", head, "", kHeadColumns, description);
  }

  static bool Repeats(const CLI::Option& option) { return option.get_expected_max() > 1; }

  static std::string Usage(const CLI::Option& positional) {
    const std::string name = ShownName(positional) + (Repeats(positional) ? "..." : "");
    return positional.get_required() ? name : "[" + name + "]";
  }

  static std::string Head(const CLI::Option& option) {
    std::string head;
    for (const std::string& letter : option.get_snames()) head += "-" + letter + ",";
    head += ShownName(option);
    if (option.get_items_expected_max() > 0 && option.get_option_text().empty()) {
      head += " " + option.get_type_name() + (Repeats(option) ? " ..." : "");
    }
    if (option.get_required()) head += " REQUIRED";
    if (!option.get_envname().empty()) head += " (Env:" + option.get_envname() + ")";
    return head + Others("Needs", option.get_needs()) + Others("Excludes", option.get_excludes());
  }

  static std::string Others(std::string_view relation, const std::set<CLI::Option*>& options) {
    std::set<std::string> names;
    for (const CLI::Option* option : options) names.insert(ShownName(*option));
    return names.empty() ? "" : fmt::format(" {}: {}", relation, fmt::join(names, " "));
  }
};

}  // namespace belfry
