# SPDX-License-Identifier: Apache-2.0
# Rows of the fault matrix, each a file named after it: `./dev fault [--long] [row]`.

# Loaded into brokers, so it brings nothing.
add_library(belfry_disk_fault_shim MODULE disk_fault_shim.cc)
target_include_directories(belfry_disk_fault_shim PRIVATE "${PROJECT_SOURCE_DIR}")
target_link_libraries(belfry_disk_fault_shim PRIVATE belfry_warnings)
set_target_properties(belfry_disk_fault_shim PROPERTIES LIBRARY_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bin")

belfry_library(belfry_replay_traffic
  SOURCES disk_faults.cc loop_disk.cc replay_reader.cc replay_traffic.cc replay_writer.cc run_history.cc
          store_broker.cc store_specimen.cc traffic.cc
  DEPS belfry_test_support belfry_history belfry_log_harness belfry_oracle belfry_store_catalog belfry_common
       belfry::client GTest::gtest)

belfry_test(fault_test
  SOURCES c1_clock_jumps_test.cc client_storm_test.cc d10_disk_gone_test.cc d1_full_disk_test.cc
          d2_power_cut_test.cc d4_torn_log_test.cc d5_bit_flips_test.cc d6_wrong_files_test.cc
          d8_disk_errors_test.cc d9_slow_disk_test.cc l5_floor_test.cc l6_recreated_test.cc
          n10_dead_endpoints_test.cc n7_resets_test.cc o12_replay_storm_test.cc o1_slow_reader_test.cc
          o6_reconnect_herd_test.cc p1_kill_test.cc p2_every_call_test.cc p3_stopped_test.cc
          p7_damaged_start_test.cc p8_application_test.cc
  DEPS belfry_replay_traffic belfry_test_support
  LABELS fault TIMEOUT 300 EXTENDED *)
add_dependencies(belfry_scripted belfry_disk_fault_shim)
add_dependencies(fault_test belfryd belfry_cli belfry_disk_fault_shim)

# Clusters, in networks of the test's own: all that these processes start is in there.
belfry_test(cluster_fault_test
  SOURCES b11_strangers_test.cc f1_results_test.cc g1_groups_test.cc h1_holders_test.cc l2_rolling_restart_test.cc leaders.cc m1_changes_test.cc m2_moves_test.cc n1_partition_test.cc n2_one_way_test.cc n3_bridge_test.cc
          n4_loss_test.cc n6_swizzle_test.cc n7_peer_resets_test.cc n11_blinks_test.cc n12_large_packets_test.cc n8_vanished_test.cc n9_slow_link_test.cc
          o11_hot_topic_test.cc p1_owners_test.cc p3_peer_stopped_test.cc r1_leaders_test.cc town.cc town_traffic.cc
  DEPS belfry_proto_grpc belfry_replay_traffic belfry_test_support
  LABELS fault TIMEOUT 300 EXTENDED *)
belfry_executable(member_server SOURCES member_server.cc DEPS belfry::client)
belfry_executable(group_worker SOURCES group_worker.cc DEPS belfry::client)
add_dependencies(cluster_fault_test belfryd belfry_cli client_driver group_worker member_server)
