// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/led_log_settings.h"

#include <string_view>
#include <utility>

#include "broker/core/node/mutant.h"
#include "broker/replicas/remote/wanted_placement.h"

namespace belfry::replicas {
namespace {

// See TopicStore::Kept.
constexpr std::string_view kVersionName = "settings";

}  // namespace

std::vector<std::string> LedLogSettings::Conform(store::TopicStore& logs,
                                                 const store::TopicCatalog& topics,
                                                 const store::TopicScope& scope, bool may_end) {
  MutexLock lock(mutex_);
  const auto rules = topics.rules();
  const uint64_t kept = logs.Kept(kVersionName);
  const bool was_behind = std::exchange(is_behind_, rules->version() < kept);
  if (is_behind_ && !core::Mutated(core::Mutant::kStaleLeaderConforms)) return {};
  // Record the version even if no log changes, because new logs get these settings.
  if (rules->version() > kept) logs.KeepSoon(kVersionName, rules->version());
  std::vector<std::string> unserved;
  const auto conform = [&](const store::TopicScope& some, bool ends) {
    some.ForEachLog(logs, [&](const Ref<const core::ReplayTopic>& log, const TopicSettings& has) {
      const TopicSettings wanted = rules->For(log->name()).settings;
      if (wanted.replay == ReplayKind::kDisk) {
        if (SettingsOfReplica(wanted) != has)
          logs.Configure(log->name(), SettingsOfReplica(wanted), {});
      } else if (ends) {
        logs.Delete(log->name(), {});
      } else {
        unserved.push_back(log->name());
      }
    });
  };
  conform(scope, may_end);
  if (was_behind && !scope.all) conform(store::TopicScope::All(), /*ends=*/false);
  return unserved;
}

}  // namespace belfry::replicas
