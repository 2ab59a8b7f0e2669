// SPDX-License-Identifier: Apache-2.0
//
// Three to five nodes (settings_node.h) found a cluster. Operators and applications change topics,
// copies, nodes and files through any of them, and publishers fill logs. Meanwhile nodes are killed
// between any two writes, stop, lose their disks, fill them or are suspended; links are cut,
// leaders change, clocks differ and hours pass. What has to hold:
//
//     the invariants of topic settings in docs/internals/architecture.md (settings_truth.h)
//     all nodes have the same homes, for ever
//     a node whose storage nodes do not suffice for its settings says so
//     without faults every command gets an answer, and all nodes get the same settings
//     afterwards settings and nodes can be changed, and concurrent changes do not undo each other
//
// Threads: Confined. The same seed does the same each time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace belfry::sim {

// Broken assumptions, each of which has to be found. Bugs in the product: core::Mutant.
enum class SettingsFlaw : uint8_t {
  kNone,
  // A restart loses shared-settings, on any number of nodes.
  kForgetsVersions,
  // The nodes disagree on who the founders are.
  kOtherFounders,
};

struct SettingsResult {
  // What went wrong first; empty: nothing.
  std::string problem{};
  // Commands that succeeded, and those that failed.
  size_t changes = 0;
  size_t refusals = 0;
  size_t faults = 0;
  // Of the commands that succeeded.
  size_t unconfirmed = 0;
  // Live publishes that an uninformed node did not acknowledge.
  size_t doubts = 0;

  bool operator==(const SettingsResult&) const = default;
};

SettingsResult RunSettings(uint64_t seed, SettingsFlaw flaw = SettingsFlaw::kNone);

}  // namespace belfry::sim
