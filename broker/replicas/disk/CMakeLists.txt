# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_replicas_disk
  SOURCES copy_exchange.cc copy_reader.cc group_driver.cc group_host.cc group_log.cc group_members.cc
          raft_log_rows.cc raft_records.cc segment_files.cc stored_replica_log.cc
  DEPS belfry_store belfry_replicas_raft)
