// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/settings/settings_truth.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace belfry::sim {
namespace {

using Command = SettingsTruth::Command;
namespace field = store::field;

constexpr store::SettingFields kFields[] = {field::kRetainMessages, field::kRetainBytes,
                                            field::kRetainAge, field::kKeys};

// 0: the command does not name the field.
uint64_t ValueOf(const Command& command, store::SettingFields bit) {
  const v1::TopicSettings& named = command.request.settings();
  return bit == field::kRetainMessages ? named.retain_messages()
         : bit == field::kRetainBytes  ? named.retain_bytes()
         : bit == field::kRetainAge    ? named.retain_age_ms()
                                       : named.keys();
}

uint64_t ValueOf(const TopicSettings& settings, store::SettingFields bit) {
  const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(settings.retain_age);
  return bit == field::kRetainMessages ? settings.retain_messages
         : bit == field::kRetainBytes  ? settings.retain_bytes
         : bit == field::kRetainAge    ? static_cast<uint64_t>(age.count())
                                       : settings.keys;
}

// Filters are "name.>", and topics "name.N".
std::string FilterOf(const std::string& topic) { return topic.substr(0, topic.find('.')) + ".>"; }
std::string TopicOf(const std::string& filter) { return filter.substr(0, filter.find('.')) + ".0"; }

}  // namespace

Command& SettingsTruth::Begin(const std::string& node, v1::SetTopicRequest request) {
  return commands_.emplace_back(Command{.node = node,
                                        .number = commands_.size() + 1,
                                        .request = std::move(request),
                                        .began = clock_.Now()});
}

bool SettingsTruth::HasLimit(uint64_t retain_messages) const {
  return std::ranges::any_of(commands_, [&](const Command& command) {
    return ValueOf(command, field::kRetainMessages) == retain_messages;
  });
}

const Command* SettingsTruth::SourceOf(std::string_view filter, store::SettingFields bit,
                                       const TopicSettings& settings) const {
  const uint64_t value = ValueOf(settings, bit);
  const auto source = std::ranges::find_if(commands_, [&](const Command& command) {
    return command.request.topic() == filter && ValueOf(command, bit) == value;
  });
  return value == 0 || source == commands_.end() ? nullptr : &*source;
}

void SettingsTruth::OnRules(const store::TopicRules& rules) {
  for (Command& command : commands_) {
    if (command.fewest.empty() || command.is_written) continue;
    const uint64_t limit = rules.For(TopicOf(command.request.topic())).settings.retain_messages;
    const uint64_t declared = ValueOf(command, field::kRetainMessages);
    command.is_written = limit == declared;
    // It raises a limit to which an operator has agreed.
    if (limit != 0 && limit < declared) command.fewest.clear();
  }
}

void SettingsTruth::OnLost(const std::string& topic) {
  for (Command& command : commands_) command.fewest.erase(topic);
}

std::string SettingsTruth::CheckLog(const core::ReplayTopic& log, const TopicSettings& before,
                                    const TopicSettings& next) {
  const std::string filter = FilterOf(log.name());
  for (const store::SettingFields bit : kFields) {
    const Command* const was = SourceOf(filter, bit, before);
    const Command* const now = SourceOf(filter, bit, next);
    if (was == nullptr || !was->is_confirmed() || (now != nullptr && !now->Precedes(*was)))
      continue;
    return fmt::format("the log of {} returns from the confirmed command {} to command {}",
                       log.name(), was->number, now == nullptr ? 0 : now->number);
  }
  const uint64_t limit = next.retain_messages;
  if (limit == 0 || limit == before.retain_messages) return "";
  for (Command& command : commands_) {
    const auto fewest = command.fewest.find(log.name());
    if (fewest == command.fewest.end() || fewest->second <= limit) continue;
    if (ValueOf(command, field::kRetainMessages) == limit) {
      return fmt::format("the declaration {} deletes {} of the messages that {} had before it",
                         command.number, fewest->second - limit, log.name());
    }
    fewest->second = limit;
  }
  return "";
}

std::string SettingsTruth::CheckFields(const store::TopicRules& rules) const {
  for (const Command& command : commands_) {
    const std::string& filter = command.request.topic();
    if (filter.empty() || !command.is_confirmed()) continue;
    const TopicSettings settings = rules.For(TopicOf(filter)).settings;
    if (settings.replay == ReplayKind::kNone && MustBeStored(filter)) {
      return fmt::format("{} has lost its replay", filter);
    }
    for (const store::SettingFields bit : kFields) {
      if (ValueOf(command, bit) == 0 || settings.replay == ReplayKind::kNone) continue;
      const Command* const source = SourceOf(filter, bit, settings);
      if (source != nullptr && !source->Precedes(command)) continue;
      return fmt::format("command {} for {} was confirmed, and the earlier {} is in force",
                         command.number, filter, source == nullptr ? 0 : source->number);
    }
  }
  return "";
}

bool SettingsTruth::MustBeStored(std::string_view filter) const {
  const auto sets = [filter](const Command& command, std::string_view replay) {
    return command.request.topic() == filter && command.request.settings().replay() == replay;
  };
  // A command whose coordinator did not respond may have been written, and spread at any time.
  const auto is_over = [](const Command& command) {
    return command.answer && command.answer->code() != StatusCode::kUnknown;
  };
  return std::ranges::any_of(commands_, [&](const Command& disk) {
    return sets(disk, "disk") && disk.is_confirmed() &&
           std::ranges::none_of(commands_, [&](const Command& none) {
             return sets(none, "none") && !(is_over(none) && none.ended < disk.began);
           });
  });
}

}  // namespace belfry::sim
