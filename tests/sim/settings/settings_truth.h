// SPDX-License-Identifier: Apache-2.0
//
// What the operators of the settings simulation have commanded, and whether the settings, the logs
// and the results of publishes agree with that. The numbers are those of the invariants in
// docs/internals/architecture.md. Each command sets its fields to values of its own, so a value
// tells which command it comes from.
//
// Threads: Confined. Checks return what is wrong; empty: nothing.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "broker/core/replay/replay_topic.h"
#include "broker/store/settings/topic_rules.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::sim {

class SettingsTruth {
 public:
  struct Command {
    std::string node;
    uint64_t number = 0;
    // Of a change of topics.
    v1::SetTopicRequest request{};
    Instant began{};
    Instant ended{};
    // None: it is under way. Its node's end counts as an error.
    std::optional<Status> answer{};
    bool unconfirmed = false;
    // Of a declaration, by topic: the fewest messages that its log has had since the command began.
    std::map<std::string, uint64_t> fewest{};
    // Some node has had its limit.
    bool is_written = false;

    bool is_acknowledged() const { return answer && answer->ok(); }
    bool is_confirmed() const { return is_acknowledged() && !unconfirmed; }
    // Also a command that has failed does not replace a later one.
    bool Precedes(const Command& other) const { return answer && ended < other.began; }
  };

  explicit SettingsTruth(const Clock& clock) : clock_(clock) {}

  Command& Begin(const std::string& node, v1::SetTopicRequest request = {});
  std::deque<Command>& commands() { return commands_; }
  const std::deque<Command>& commands() const { return commands_; }
  bool HasLimit(uint64_t retain_messages) const;

  // These rules are in force on some node.
  void OnRules(const store::TopicRules& rules);
  // The log's disk is lost.
  void OnLost(const std::string& topic);
  // Invariants 2 and 3, before a log gets other settings.
  std::string CheckLog(const core::ReplayTopic& log, const TopicSettings& before,
                       const TopicSettings& next);
  // Invariant 2, when all nodes have these rules.
  std::string CheckFields(const store::TopicRules& rules) const;
  // Invariant 4: no node may acknowledge a message of the filter without storing it.
  bool MustBeStored(std::string_view filter) const;

 private:
  // The command whose value the field has; null: it has that of the file.
  const Command* SourceOf(std::string_view filter, store::SettingFields field,
                          const TopicSettings& settings) const;

  const Clock& clock_;
  std::deque<Command> commands_;
};

}  // namespace belfry::sim
