// SPDX-License-Identifier: Apache-2.0
//
// Decides when the [[topics]] tables of the configuration files take effect: once all nodes have
// the same tables. The coordinator then applies them like any other change (settings_changes.h).
//
// Threads: Confined to reactor 0.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replicas/settings/participants.h"
#include "broker/replicas/settings/settings_exchange.h"
#include "common/clock.h"

namespace belfry::replicas {

class ConfigFileTopics {
 public:
  // How each explanation for operators begins.
  static constexpr std::string_view kNotInEffect =
      "the [[topics]] in this node's file are not in effect yet";

  ConfigFileTopics(const SettingsExchange& settings, const Participants& nodes)
      : settings_(settings), nodes_(nodes), node_(settings.options()) {}

  void Tick();
  // Forgets the last refusal, so that the reloaded tables are tried at once.
  void OnReload();
  // Whether this node should start the change that applies the tables now.
  bool due() const;
  // Records the result of that change, and when to retry it.
  void OnMade(const Status& status);

  // Whether the tables are about to take effect. A starting node waits for them meanwhile.
  bool soon() const;
  // Whether the tables will take effect without an operator, however long that takes. Also true
  // right after a reload, when news of the other nodes' reloads may be on its way.
  bool pending() const;
  // Whether this node's last attempt failed for a reason that needs an operator.
  bool rejected() const;
  // Explains why this node's tables are not in effect. Empty if they are.
  std::string problem() const;

 private:
  // Whether all nodes have the same tables in their files, and the tables are not in effect yet.
  bool AllAgree() const;
  // Returns the unreachable nodes whose files must agree.
  std::vector<std::string> Missing() const;

  const SettingsExchange& settings_;
  const Participants& nodes_;
  const SettingsExchange::Options& node_;
  // When AllAgree became true.
  std::optional<Instant> agreed_since_{};
  std::optional<Instant> reloaded_at_{};
  // Why the last attempt failed, and when to retry.
  Status refusal_;
  Instant again_at_{};
};

}  // namespace belfry::replicas
