# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_replicas_disk
  SOURCES snapshot_transfer.cc replica_reader.cc replica_reclaimer.cc raft_driver.cc raft_host.cc replica_store.cc member_list.cc
          raft_log_rows.cc raft_records.cc segment_files.cc stored_raft_log.cc
  DEPS belfry_store belfry_replicas_raft)
