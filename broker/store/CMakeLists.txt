# SPDX-License-Identifier: Apache-2.0
# Apart from the log on disk, so that the simulation need not link RocksDB.
belfry_library(belfry_store_memory
  SOURCES log/append_plan.cc log/chunk.cc log/forgotten_logs.cc entries/holder_watch.cc entries/latest_values.cc
          entries/lease_queues.cc log/memory_log.cc log/producer_cache.cc log/producer_window.cc entries/value_chunk.cc
          entries/value_table.cc
  DEPS belfry_core belfry_workers PkgConfig::XXHASH)

belfry_library(belfry_store_files SOURCES files/directory_lock.cc files/file_bytes.cc files/directory_reader.cc files/journal_file.cc files/pinned_directory.cc
          files/origin_file.cc
  DEPS belfry_common fmt::fmt)

# Which topics have replay, over any stores.
belfry_library(belfry_store_catalog
  SOURCES backup/backup.cc files/crash_counter.cc backup/group_state_file.cc settings/losses.cc
          settings/offline_rules.cc backup/restore_marker.cc settings/rule_layers.cc settings/settings_file.cc
          settings/store_listing.cc settings/topic_catalog.cc settings/topic_change.cc settings/topic_rules.cc
          settings/topic_scope.cc
  DEPS belfry_store_files belfry_store_memory belfry_topic)

belfry_library(belfry_store
  SOURCES disk/disk_keeper.cc disk/disk_log.cc disk/disk_reader.cc disk/disk_values.cc disk/disk_writer.cc
          disk/forgotten_rows.cc disk/idempotency_rows.cc disk/keeper_thread.cc rocks/merge_room.cc disk/moving_log.cc
          rocks/no_recycled_logs.cc disk/producer_sweep.cc disk/recent_values.cc backup/restoring.cc
          rocks/rocks_store.cc rocks/room_for_tables.cc rocks/row_eraser.cc rocks/space_watch.cc rocks/store_format.cc
          disk/store_opening.cc disk/storage_times.cc rocks/store_seal.cc rocks/table_check.cc rocks/table_space.cc
          recovery/tip_file.cc recovery/tip_keeper.cc disk/topic_scan.cc disk/value_rows.cc recovery/visible_file.cc
          disk/write_group.cc recovery/write_probe.cc backup/idempotency_key_list.cc disk/moving_keys.cc
          disk/log_import.cc rocks/row_kinds.cc
  DEPS belfry_store_catalog belfry_observability RocksDB::rocksdb-shared PkgConfig::XXHASH fmt::fmt)
