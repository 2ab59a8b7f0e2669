// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/node_status.h"

#include "broker/frontend/admin/cluster_status.h"
#include "common/duration.h"
#include "common/version.h"

namespace belfry::frontend::admin {
namespace {

std::string_view StateName(StoreTotals::State state) {
  switch (state) {
    case StoreTotals::State::kNone:
      return "none";
    case StoreTotals::State::kServing:
      return "serving";
    case StoreTotals::State::kFull:
      return "full";
    case StoreTotals::State::kOffline:
      return "offline";
  }
  return "unknown";
}

void FillStore(const StoreTotals& totals, v1::StoreStatus& out) {
  out.set_state(std::string(StateName(totals.state)));
  out.set_reason(totals.reason);
  out.set_data_dir(totals.data_dir);
  out.set_free_bytes(totals.stats.free_bytes);
  out.set_commits(totals.stats.commits);
  out.set_messages(totals.stats.records);
  out.set_bytes(totals.stats.bytes);
  out.set_topics(totals.stats.topics);
  out.set_queued_bytes(totals.stats.queued_bytes);
  out.set_holders(totals.holders);
  out.set_holders_gone(totals.holders_gone);
  using State = StoreTotals::State;
  out.set_created(totals.is_new && totals.state != State::kNone && totals.state != State::kOffline);
}

}  // namespace

v1::NodeStatus NodeStatusOf(const NodeSources& sources) {
  v1::NodeStatus status;
  status.set_node_id(sources.node_id);
  status.set_cluster_id(sources.cluster_id);
  status.set_version(kVersionText);
  const observability::Readiness readiness = sources.readiness();
  status.set_ready(readiness.ready);
  for (const std::string& reason : readiness.reasons) status.add_reasons(reason);
  if (sources.forming) status.set_forming(sources.forming());
  if (sources.warnings) {
    for (const std::string& warning : sources.warnings()) status.add_warnings(warning);
  }
  status.set_uptime_ms(ToMilliseconds(sources.clock->Now() - sources.started_at));
  status.set_reactors(static_cast<uint32_t>(sources.brokers.size()));
  if (sources.count) sources.count(status);
  const ClusterCount cluster = CountNodes(sources);
  status.set_cluster_nodes(cluster.nodes);
  status.set_cluster_nodes_up(cluster.up);
  status.mutable_unlinked_nodes()->Add(cluster.unlinked.begin(), cluster.unlinked.end());
  FillStore(sources.store ? sources.store() : StoreTotals(), *status.mutable_store());
  return status;
}

v1::GetSettingsResponse SettingsOf(const NodeSources& sources) {
  v1::GetSettingsResponse response;
  for (Setting& setting : sources.settings()) {
    v1::Setting& out = *response.add_settings();
    out.set_key(std::move(setting.key));
    out.set_value(std::move(setting.value));
    out.set_default_value(std::move(setting.default_value));
    out.set_doc(std::move(setting.doc));
    out.set_reloadable(setting.reloadable);
  }
  return response;
}

}  // namespace belfry::frontend::admin
