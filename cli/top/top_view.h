// SPDX-License-Identifier: Apache-2.0
//
// What `belfry top` knows of a node at one moment, and how it is shown: as a screen of any size, or
// as an object of JSON.
//
// Threads: Immutable value. Units: in the names; sizes of screens in characters.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "cli/terminal/style.h"

namespace belfry::cli {

struct TopView {
  int64_t time_unix_us = 0;
  // Why this look failed; what follows is then of the last one. Empty: all is fresh.
  std::string problem;
  // Which of --server answered, and with what. Empty until one has answered once.
  std::string server;
  v1::Overview overview;
  // Its lists are of all nodes, and so are the rates below.
  bool cluster = false;
  // Since the look before; unset at the first one.
  std::optional<double> lost_per_s;
  std::optional<double> cpu_percent;
};

struct ScreenSize {
  size_t rows = 24;
  size_t columns = 80;
};

// Those that the view covers.
std::vector<v1::NodeStatus> NodesOf(const v1::Overview& overview, bool cluster);

// At most as many lines as rows, each at most as wide as the screen.
std::vector<std::string> TopScreen(const TopView& view, ScreenSize size, const Style& style);
std::string TopJson(const TopView& view);

}  // namespace belfry::cli
