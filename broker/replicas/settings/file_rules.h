// SPDX-License-Identifier: Apache-2.0
//
// [[topics]] of the nodes' files. They come into force when all nodes have the same ones in their
// files: the coordinator makes that change, as any other (settings_changes.h).
//
// Threads: Confined to reactor 0.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/replicas/settings/participants.h"
#include "broker/replicas/settings/settings_exchange.h"
#include "common/clock.h"

namespace belfry::replicas {

class FileRules {
 public:
  FileRules(const SettingsExchange& settings, const Participants& nodes)
      : settings_(settings), nodes_(nodes), node_(settings.options()) {}

  void Tick();
  // The file has others since a reload.
  void OnReload();
  // This node is to put them in force now.
  bool due() const;
  // What has come of that.
  void OnMade(const Status& status);

  // A node that starts waits for them.
  bool soon() const;
  // Why they are not in force; empty: they are.
  std::string problem() const;

 private:
  bool AllAgree() const;
  // The nodes whose files are needed, and which cannot be asked.
  std::vector<std::string> Missing() const;

  const SettingsExchange& settings_;
  const Participants& nodes_;
  const SettingsExchange::Options& node_;
  // Since when all nodes have the same, and these are not in force.
  std::optional<Instant> agreed_since_{};
  // Why they were refused, and when they are tried again.
  std::string refusal_;
  Instant again_at_{};
};

}  // namespace belfry::replicas
