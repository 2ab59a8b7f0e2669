// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "broker/replicas/settings/shared_settings.h"
#include "broker/replicas/settings/shared_settings_file.h"
#include "common/check.h"

namespace belfry::sim {

// The [[topics]] with which a simulated node starts, as in peers::TopicsInForce.
inline std::vector<store::FilterSettings> RulesAtStart(
    const std::string& folder, const std::vector<store::FilterSettings>& file) {
  const auto shared =
      replicas::SharedSettingsFile::Read(replicas::SharedSettingsFile::PathIn(folder));
  BELFRY_CHECK(shared.ok());
  std::vector<store::FilterSettings> rules = shared->rules().value_or(file);
  for (store::FilterSettings& rule : rules) {
    rule.settings.replicas = std::max<uint64_t>(rule.settings.replicas, 1);
  }
  return rules;
}

}  // namespace belfry::sim
