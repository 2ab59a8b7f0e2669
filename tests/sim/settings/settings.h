// SPDX-License-Identifier: Apache-2.0
//
// Three to five nodes (settings_node.h) found a cluster. Operators change topics, copies, nodes and
// files through any of them, while nodes are killed and links are cut. What has to hold:
//
//     all nodes have the same homes, for ever
//     no topic has more copies than there are nodes to keep them, or one on a removed node
//     a node has the same settings after a restart
//     without faults every command gets an answer, and all nodes get the same settings
//     with equal clocks, an acknowledged change of topics stays until a later or concurrent one
//     afterwards settings and nodes can be changed, and concurrent changes do not undo each other
//
// Threads: Confined. The same seed does the same each time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace belfry::sim {

// Planted bugs and broken assumptions, each of which has to be found.
enum class SettingsFlaw : uint8_t {
  kNone,
  // A restart loses the file with the topic settings, or the one with their versions.
  kForgetsSettings,
  kForgetsVersions,
  // Every node makes changes itself.
  kNoCoordinator,
  // The nodes disagree on who the founders are.
  kOtherFounders,
  // The wall clocks are hours apart.
  kClocksDiffer,
};

struct SettingsResult {
  // What went wrong first; empty: nothing.
  std::string problem{};
  // Commands that succeeded, and those that failed.
  size_t changes = 0;
  size_t refusals = 0;
  size_t faults = 0;

  bool operator==(const SettingsResult&) const = default;
};

SettingsResult RunSettings(uint64_t seed, SettingsFlaw flaw = SettingsFlaw::kNone);

}  // namespace belfry::sim
