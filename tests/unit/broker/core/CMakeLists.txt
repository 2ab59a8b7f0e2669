# SPDX-License-Identifier: Apache-2.0
belfry_test(core_test
  SOURCES broker_test.cc message/delivery_timer_test.cc message/gap_test.cc message/record_test.cc message/value_change_test.cc
          node/known_interest_test.cc routing/match_cache_test.cc
          node/session_directory_test.cc publishing/publish_test.cc publishing/publisher_ledger_test.cc
          publishing/topic_ledger_test.cc
          session/live_lane_test.cc session/memory_shedding_test.cc session/sent_frames_test.cc
          session/session_resume_test.cc session/session_test.cc session/topic_shares_test.cc
  THREADS message/memory_budget_test.cc message/parcel_builder_test.cc node/interest_table_test.cc
  DEPS belfry_core belfry_proto rapidcheck rapidcheck_gtest
  LABELS unit)

# A binary of its own: it counts the heap.
belfry_test(core_memory_test
  SOURCES core_memory_test.cc
  DEPS belfry_core belfry_counted_heap
  LABELS unit)

# Replay, over the log in memory.
belfry_test(core_replay_test
  SOURCES history_test.cc peer_records_test.cc publishing/catalog_cache_test.cc publishing/full_node_test.cc
          publishing/replay_publish_test.cc replay/far_reader_test.cc replay/read_gate_test.cc
          replay/replay_keys_test.cc replay/replay_lane_test.cc replay/replay_pace_test.cc replay/late_records_test.cc
  THREADS commit_dispatcher_test.cc
  DEPS belfry_core belfry_store_memory
  LABELS unit)
