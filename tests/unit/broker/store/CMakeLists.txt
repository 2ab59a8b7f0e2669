# SPDX-License-Identifier: Apache-2.0
belfry_test(store_memory_test
  SOURCES log/append_plan_test.cc log/chunk_test.cc log/due_topics_test.cc log/topic_table_test.cc
          log/forgotten_logs_test.cc entries/lease_queues_test.cc log/producer_window_test.cc
          entries/value_table_test.cc log/memory_log_test.cc
  DEPS belfry_store_memory rapidcheck rapidcheck_gtest
  LABELS unit)
# The extended tests here mount a file system, which needs root.
belfry_test(store_test
  SOURCES recovery/recovery_test.cc disk/retention_clock_test.cc rocks/space_watch_test.cc disk/storage_times_test.cc
          rocks/store_format_test.cc recovery/tip_file_test.cc recovery/visible_file_test.cc
          recovery/write_probe_test.cc files/origin_file_test.cc
  THREADS disk/producer_sweep_test.cc rocks/rocks_store_test.cc disk/value_rows_test.cc disk/write_group_test.cc
  DEPS belfry_places belfry_store belfry_observability fmt::fmt
  LABELS unit EXTENDED SpaceWatchTest.*:RocksStoreOnSmallDiskTest.*)
belfry_test(disk_log_test
  THREADS disk/disk_damage_test.cc disk/disk_full_test.cc disk/disk_keeper_test.cc disk/disk_log_test.cc
          disk/disk_recovery_test.cc disk/disk_retention_test.cc disk/moving_log_test.cc disk/recent_values_test.cc
          backup/restoring_test.cc rocks/row_kinds_test.cc
  DEPS belfry_test_support belfry_log_harness belfry_places belfry_replicas_disk belfry_store
  LABELS unit TIMEOUT 600 EXTENDED DiskFullTest.*:DiskKeeperTest.AFullDisk*)

belfry_test(topic_catalog_test
  SOURCES files/crash_counter_test.cc settings/offline_rules_test.cc settings/persistent_map_test.cc
          settings/settings_file_test.cc settings/store_listing_test.cc settings/topic_rules_test.cc
  THREADS settings/log_continuity_test.cc settings/topic_catalog_test.cc
  DEPS belfry_store_catalog belfry_store_memory rapidcheck rapidcheck_gtest
  LABELS unit)

# A binary of its own: it counts the heap.
belfry_test(store_heap_test
  SOURCES log/idle_topic_test.cc log/producer_cache_test.cc
  DEPS belfry_store belfry_store_catalog belfry_observability belfry_counted_heap fmt::fmt
  LABELS unit)
