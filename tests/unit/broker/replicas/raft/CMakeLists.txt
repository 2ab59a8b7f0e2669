# SPDX-License-Identifier: Apache-2.0
belfry_test(replication_test
  SOURCES catch_up_pacer_test.cc multi_raft_test.cc raft_core_test.cc
  DEPS belfry_agreement belfry_replicas_disk
  LABELS unit)
if(TARGET replication_test)
  add_dependencies(replication_test belfry_raft)
endif()
