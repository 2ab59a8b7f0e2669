# SPDX-License-Identifier: Apache-2.0
belfry_test(cluster_test
  SOURCES clock_comparison_test.cc interest_feed_test.cc link_queue_test.cc membership_test.cc mesh_interest_test.cc mesh_logs_test.cc
          mesh_looks_test.cc mesh_regions_test.cc
          mesh_peer_conduct_test.cc mesh_test.cc reachable_address_test.cc session_move_test.cc
          wire/records_frame_test.cc
  DEPS belfry_cluster belfry_replicas_remote belfry_fake_peer_network belfry_store_memory
  LABELS unit)

# A binary of its own: it counts the heap.
belfry_test(cluster_memory_test
  SOURCES interest_memory_test.cc
  DEPS belfry_cluster belfry_counted_heap
  LABELS unit)
