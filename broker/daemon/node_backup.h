// SPDX-License-Identifier: Apache-2.0
//
// Builds this node's part of a backup: its store of single-replica topics, and the stores of the
// shards that it leads. A leader has every acknowledged message.
//
// Topics move between stores when their replication factor changes. The nodes are backed up one
// after another, so a topic that moved meanwhile could be missing from every part. Each node
// therefore reports a digest of the placement at the time of its snapshots, and contributes no
// store while topics are moving.
//
// Threads: runs on StoreHost::backups; blocks on the disk, on other nodes and on reactor 0.
// Ownership: what BackupContext refers to outlives the call.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "broker/config/config.h"
#include "broker/daemon/store_host.h"
#include "broker/frontend/grpc/service_context.h"
#include "broker/peers/cluster_host.h"
#include "common/status.h"

namespace belfry::daemon {

struct BackupContext {
  const config::NodeConfig& node;
  StoreHost& stores;
  // Null on a standalone node.
  const peers::ClusterHost* cluster;
  // Runs a function on reactor 0.
  std::function<void(std::function<void()>)> post;
};

StatusOr<frontend::grpc::NodeBackup> MakeBackup(const BackupContext& around,
                                                const v1::BackupRequest& request);

}  // namespace belfry::daemon
