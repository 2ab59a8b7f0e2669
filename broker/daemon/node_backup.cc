// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/node_backup.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <future>
#include <memory>
#include <string_view>
#include <utility>

#include "broker/replicas/remote/shard_map.h"
#include "broker/replicas/remote/wanted_placement.h"
#include "broker/store/backup/backup.h"
#include "common/fnv1a.h"

namespace belfry::daemon {
namespace {

using replicas::ShardMap;

// In a group's store: a row that is written before each copy, because only a leader can.
constexpr std::string_view kBackupName = "backup";

std::string NodePart(const std::string& node_id) { return "nodes/" + node_id; }

bool SharesLogs(const BackupContext& around) {
  return around.cluster != nullptr && around.cluster->shares_settings();
}

// By which settings topics have their places.
uint64_t LayoutOf(const replicas::WantedPlacement& wanted) {
  return Fnv1a(fmt::format("{}", fmt::join(wanted.places, " ")));
}

bool Settled(const BackupContext& around) {
  std::promise<bool> settled;
  around.post([&] { settled.set_value(around.cluster->settled()); });
  return settled.get_future().get();
}

}  // namespace

StatusOr<frontend::grpc::NodeBackup> MakeBackup(const BackupContext& around,
                                                const v1::BackupRequest& request) {
  const auto disk = around.stores.DiskToCopy();
  if (!disk.ok()) return disk.status();
  const std::string& node_id = around.node.id;
  const auto rules = around.stores.catalog().rules();
  const replicas::WantedPlacement wanted = replicas::WantedBy(*rules);

  frontend::grpc::NodeBackup backup;
  v1::BackupShare& share = backup.share;
  share.set_settings_version(rules->version());
  std::vector<store::Backup::Store> stores;
  const auto has = [&request](std::string_view name) {
    return std::find(request.has().begin(), request.has().end(), name) != request.has().end();
  };
  const bool has_parts = request.cluster() && SharesLogs(around);
  const auto give = [&](const std::string& name, std::shared_ptr<store::TopicStore> store) {
    v1::BackupPart& part = *share.add_parts();
    part.set_name(name);
    part.set_topics(store == nullptr ? 0 : store->stats().topics);
    if (store == nullptr || (has_parts && part.topics() == 0)) return;
    stores.push_back({name, [store = std::move(store)](const std::string& path) {
                        return store->CopyTo(path);
                      }});
  };
  // The catalog owns it.
  const std::shared_ptr<store::TopicStore> own(std::shared_ptr<void>(), *disk);

  if (!has_parts) {
    if (*disk == nullptr && !request.cluster()) {
      return FailedPrecondition("this node has no unreplicated persistent topics");
    }
    share.add_needs("store");
    give("store", own);
  } else {
    // None: the cluster has not decided yet, and keeps nothing.
    const std::vector<std::string> homes = around.cluster->homes();
    const bool alone = rules->AnyDisk();
    share.add_needs(NodePart(node_id));
    for (const std::string& node : homes) {
      if (alone) share.add_needs(NodePart(node));
    }
    share.set_moving(!Settled(around));
    if (!share.moving() && !has(NodePart(node_id))) give(NodePart(node_id), own);
    for (uint32_t group = 1; !homes.empty() && group <= ShardMap::kGroups; ++group) {
      if (!wanted.replicas.contains(ShardMap::ReplicasOf(group))) continue;
      const std::string name = fmt::format("groups/{}", group);
      share.add_needs(name);
      if (share.moving() || has(name)) continue;
      const auto led = around.cluster->LedLog(group);
      // If it is no leader any more, it may lack what others have acknowledged.
      if (led != nullptr && led->Keep(kBackupName, 1).ok()) give(name, led);
    }
  }
  auto files = store::Backup::Make(around.node.data_dir, stores, !has("topic-settings"));
  if (!files.ok()) return files.status();
  backup.files = *std::move(files);
  share.set_layout(LayoutOf(replicas::WantedBy(*around.stores.catalog().rules())));
  return backup;
}

}  // namespace belfry::daemon
