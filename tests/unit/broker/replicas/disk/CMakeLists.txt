# SPDX-License-Identifier: Apache-2.0
belfry_test(store_replicas_test
  SOURCES snapshot_transfer_test.cc raft_host_test.cc replica_reader_test.cc replica_store_test.cc
          stored_raft_log_test.cc
  THREADS format_test.cc raft_driver_test.cc replica_reclaimer_test.cc
  DEPS belfry_test_support belfry_places belfry_log_harness
  LABELS unit)
if(TARGET store_replicas_test)
  add_dependencies(store_replicas_test belfry_raft)
endif()
