// SPDX-License-Identifier: Apache-2.0
//
// The product's catalog and stores of one simulated process, in place of daemon::StoreHost. The
// stores forget each empty log at once.
//
// Threads: under a Scheduler. Ownership: the arguments of the constructor outlive the object.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/core/node/node.h"
#include "broker/observability/logging.h"
#include "broker/store/disk/disk_log_options.h"
#include "broker/store/log/memory_log.h"
#include "broker/store/settings/topic_catalog.h"
#include "tests/sim/env_without_merges.h"

namespace belfry::sim {

class NodeStores {
 public:
  NodeStores(const std::string& folder, const core::Node& node, core::CommitListener& listener,
             const Clock& clock, observability::Log& log);

  void Start(std::vector<store::FilterSettings> rules);
  store::TopicCatalog& catalog() { return *catalog_; }
  // For replicas, too.
  const store::DiskLogOptions& disk_options() const { return disk_options_; }
  // Once a second.
  void Trim() { memory_.Trim({}); }

 private:
  const std::string directory_;
  const store::DiskLogOptions disk_options_;
  store::MemoryLog memory_;
  std::unique_ptr<store::TopicStore> disk_;
  std::unique_ptr<store::TopicCatalog> catalog_;
};

// While one exists, RocksDB opens and closes quickly, and does not merge tables.
class LightRocksDb {
 public:
  LightRocksDb();
  ~LightRocksDb();
  LightRocksDb(const LightRocksDb&) = delete;
  LightRocksDb& operator=(const LightRocksDb&) = delete;

 private:
  EnvWithoutMerges env_{rocksdb::Env::Default()};
};

// The files of a running node, as a kill would leave them.
void CopyFolder(const std::string& from, const std::string& to);

}  // namespace belfry::sim
