# SPDX-License-Identifier: Apache-2.0
belfry_test(store_memory_test
  SOURCES append_plan_test.cc chunk_test.cc due_topics_test.cc topic_table_test.cc forgotten_logs_test.cc lease_queues_test.cc
          producer_window_test.cc value_table_test.cc
  DEPS belfry_store_memory rapidcheck rapidcheck_gtest
  LABELS unit)
belfry_test(store_test
  SOURCES recovery_test.cc retention_clock_test.cc space_watch_test.cc storage_times_test.cc store_format_test.cc
          tip_file_test.cc
          visible_file_test.cc write_probe_test.cc
  THREADS producer_sweep_test.cc rocks_store_test.cc value_rows_test.cc write_group_test.cc
  DEPS belfry_places belfry_store belfry_observability fmt::fmt
  LABELS unit)
belfry_test(disk_log_test
  THREADS disk_damage_test.cc disk_full_test.cc disk_keeper_test.cc disk_log_test.cc disk_recovery_test.cc
          disk_retention_test.cc moving_log_test.cc recent_values_test.cc restoring_test.cc
  DEPS belfry_test_support belfry_log_harness belfry_replicas_disk belfry_store
  LABELS unit TIMEOUT 600)

belfry_test(topic_catalog_test
  SOURCES crash_counter_test.cc offline_rules_test.cc persistent_map_test.cc settings_file_test.cc
          store_listing_test.cc topic_rules_test.cc
  THREADS log_continuity_test.cc topic_catalog_test.cc
  DEPS belfry_store_catalog belfry_store_memory rapidcheck rapidcheck_gtest
  LABELS unit)

# A binary of its own: it counts the heap.
belfry_test(store_heap_test
  SOURCES idle_topic_test.cc producer_cache_test.cc
  DEPS belfry_store belfry_store_catalog belfry_observability belfry_counted_heap fmt::fmt
  LABELS unit)
