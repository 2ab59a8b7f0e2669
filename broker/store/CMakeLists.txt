# SPDX-License-Identifier: Apache-2.0
# Apart from the log on disk, so that the simulation need not link RocksDB.
belfry_library(belfry_store_memory
  SOURCES append_plan.cc chunk.cc forgotten_logs.cc holder_watch.cc latest_values.cc lease_queues.cc memory_log.cc
          producer_cache.cc producer_window.cc value_chunk.cc value_table.cc
  DEPS belfry_core belfry_workers PkgConfig::XXHASH)

belfry_library(belfry_store_files SOURCES directory_lock.cc file_bytes.cc directory_reader.cc journal_file.cc pinned_directory.cc
  DEPS belfry_common fmt::fmt)

# Which topics have replay, over any stores.
belfry_library(belfry_store_catalog
  SOURCES backup.cc crash_counter.cc group_state_file.cc losses.cc offline_rules.cc restore_marker.cc rule_layers.cc settings_file.cc store_listing.cc
          topic_catalog.cc topic_change.cc topic_rules.cc topic_scope.cc
  DEPS belfry_store_files belfry_store_memory belfry_topic)

belfry_library(belfry_store
  SOURCES disk_keeper.cc disk_log.cc disk_reader.cc disk_values.cc disk_writer.cc forgotten_rows.cc idempotency_rows.cc keeper_thread.cc merge_room.cc moving_log.cc no_recycled_logs.cc producer_sweep.cc recent_values.cc restoring.cc rocks_store.cc
          room_for_tables.cc row_eraser.cc space_watch.cc store_format.cc store_opening.cc storage_times.cc store_seal.cc table_check.cc table_space.cc tip_file.cc tip_keeper.cc topic_scan.cc value_rows.cc visible_file.cc
          write_group.cc write_probe.cc
  DEPS belfry_store_catalog belfry_observability RocksDB::rocksdb-shared PkgConfig::XXHASH fmt::fmt)
