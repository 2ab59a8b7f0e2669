// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/hosts/node_stores.h"

#include <filesystem>
#include <utility>

#include "broker/store/disk/disk_log.h"
#include "broker/store/rocks/rocks_store.h"
#include "common/check.h"
#include "tests/support/run_at_once.h"

namespace belfry::sim {

NodeStores::NodeStores(const std::string& folder, const core::Node& node,
                       core::CommitListener& listener, const Clock& clock, observability::Log& log)
    : directory_(folder + "/store"),
      disk_options_{
          .free_min = 1 << 20, .ballast = 0, .readers = 1, .empty_logs = {0, &node.interest}},
      memory_(listener, clock,
              {.dispatcher = test::RunAtOnce,
               .readers = test::RunAtOnce,
               .empty_logs = {0, &node.interest}}) {
  std::filesystem::create_directories(folder);
  const auto open_disk = [this, &listener, &clock, &log](store::MayGoOn may_go_on) {
    store::DiskLogOptions options = disk_options_;
    options.directory = directory_;
    options.may_go_on = std::move(may_go_on);
    auto opened = store::DiskLog::Open(std::move(options), listener, clock, log);
    BELFRY_CHECK(opened.ok());
    disk_ = *std::move(opened);
    return disk_.get();
  };
  catalog_ = std::make_unique<store::TopicCatalog>(
      store::TopicCatalog::Options{.memory = &memory_,
                                   .open_disk = open_disk,
                                   .offline_folder = directory_ + "/offline",
                                   .settings_path = store::SettingsFilePath(folder)});
}

void NodeStores::Start(std::vector<store::FilterSettings> rules) {
  BELFRY_CHECK(catalog_->Start(std::move(rules), std::filesystem::exists(directory_)).ok());
}

LightRocksDb::LightRocksDb() {
  store::RocksStore::AdaptEach([this](store::RocksStore&, rocksdb::DBOptions& options) {
    options.env = &env_;
    // Sixteen threads for each family would take most of the time.
    options.max_file_opening_threads = 1;
    options.allow_fallocate = false;
    // What a killed node still writes is thrown away.
    options.avoid_flush_during_shutdown = true;
  });
}

LightRocksDb::~LightRocksDb() { store::RocksStore::AdaptEach({}); }

void CopyFolder(const std::string& from, const std::string& to) {
  namespace fs = std::filesystem;
  std::error_code error;
  // RocksDB's own threads may be deleting files that it needs no longer.
  do {
    fs::remove_all(to);
    fs::copy(from, to, fs::copy_options::recursive, error);
  } while (error == std::errc::no_such_file_or_directory);
  BELFRY_CHECK(!error);
}

}  // namespace belfry::sim
