// SPDX-License-Identifier: Apache-2.0
//
// Declares the options of one command to CLI11. Each option has a name, a value type for --help,
// the field that receives the value, and a help text.
//
// Lifecycle: needed only while declaring; the App keeps the rest. `parsed` must outlive the App.
// Threads: Confined to its owner.
#pragma once

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cli/options/command_tree.h"
#include "cli/text/text.h"
#include "common/status.h"
#include "common/topic/mqtt_wildcard.h"

namespace belfry::cli {

inline CLI::App* AddCommand(CLI::App& above, const char* name, const char* description,
                            const char* help) {
  CLI::App* command = above.add_subcommand(name, description);
  command->footer(std::string(help) +
                  "\n\nOptions for every command (--server, --json, ...): belfry --help");
  return command;
}

// The maximum for counts. It exceeds any practical count, but not a negative number parsed as
// unsigned.
inline constexpr uint64_t kCountMax = 1'000'000'000'000;

// Adds a remark if `filter` looks like an MQTT wildcard, which is valid but probably a mistake.
inline void DoubtWildcard(Parsed& parsed, const std::string& filter) {
  if (!parsed.invocation.remark.empty() || !HasMqttWildcard(filter)) return;
  parsed.invocation.remark =
      fmt::format("# {} has no wildcard: {}", TerminalText(filter), kMqttWildcardAdvice);
}

inline CLI::App* AddGroup(CLI::App& app, const char* name, const char* description,
                          const char* help) {
  CLI::App* group = AddCommand(app, name, description, help);
  group->require_subcommand(1);
  return group;
}

class CommandOptions {
 public:
  // Declares the options of `belfry` itself.
  CommandOptions(CLI::App& belfry, Parsed& parsed) : command_(&belfry), parsed_(parsed) {}
  // Declares a new subcommand of `above`. `help` is printed below its options.
  CommandOptions(CLI::App& above, Parsed& parsed, const char* name, const char* description,
                 const char* help)
      : command_(AddCommand(above, name, description, help)), parsed_(parsed) {}

  // Returns the struct that receives the options' values. It becomes parsed.invocation.command if
  // this command is given. `check` validates combinations of options.
  template <class Values>
  Values& Fill(const std::function<Status(Values&)>& check = nullptr) const {
    const auto values = std::make_shared<Values>();
    command_->callback([&parsed = parsed_, values, check] {
      if (check) parsed.Note(check(*values));
      parsed.invocation.command.emplace<Values>(*values);
    });
    return *values;
  }

  // `parse` converts the text to the value. Its error is reported only after the whole line is
  // parsed, because --help and unknown options take precedence.
  template <class Text = std::string, class Value, class Parse>
  CLI::Option* Add(const char* name, const char* type, Value& value, const Parse& parse,
                   const char* description) const {
    const auto read = [&parsed = parsed_, &value, parse](const Text& text) {
      auto result = parse(text);
      parsed.Note(result.status());
      if (result.ok()) value = *std::move(result);
    };
    return command_->add_option_function<Text>(name, read, description)->type_name(type);
  }

  // Adds an option whose value is one of several names.
  template <class Choice, class Value>
  CLI::Option* AddChoice(const char* name, const char* type, Value& value,
                         const std::vector<std::pair<std::string, Choice>>& choices,
                         const char* description) const {
    const auto parse = [name, choices](const std::string& text) -> StatusOr<Choice> {
      std::string known;
      for (const auto& choice : choices) {
        if (choice.first == text) return choice.second;
        known += known.empty() ? "" : &choice == &choices.back() ? " or " : ", ";
        known += choice.first;
      }
      return InvalidArgument(
          fmt::format("{} '{}' is not valid; use {}", name, TerminalText(text), known));
    };
    return Add(name, type, value, parse, description);
  }

  template <class Value>
  CLI::Option* AddNumber(const char* name, Value& value, const CLI::Range& range,
                         const std::string& description) const {
    return command_->add_option(name, value, description)->check(range)->type_name("N");
  }

  void AddLimit(Limit& limit) const {
    AddNumber("--limit", limit, {uint64_t{1}, kCountMax}, "list at most N (default: all)");
  }

  CLI::Option* AddFlag(const char* name, bool& value, const char* description) const {
    return command_->add_flag(name, value, description);
  }
  // Adds a flag without a field. The parser of another option reads it with IsOn.
  CLI::Option* AddFlag(const char* name, const char* description) const {
    return command_->add_flag(name)->description(description);
  }

  // Adds TOPIC, and --literal for a topic that looks like a filter. `parse` receives both.
  template <class Parse>
  CLI::Option* AddTopic(std::string& topic, const char* description, const Parse& parse,
                        bool required = true) const {
    const auto read = [options = *this, parse](const std::string& text) {
      return parse(text, options.IsOn("--literal"));
    };
    Add("TOPIC", "TEXT", topic, read, description)->required(required);
    return AddFlag("--literal", "treat TOPIC as a literal name, even if it contains * or >");
  }

  bool IsOn(const char* flag) const {
    const CLI::Option* option = command_->get_option(flag);
    return option->count() > 0 && option->as<bool>();
  }

 private:
  CLI::App* command_;
  Parsed& parsed_;
};

}  // namespace belfry::cli
