# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_replicas_raft
  SOURCES catch_up_pacer.cc raft_core.cc raft_library.cc multi_raft.cc
  DEPS belfry_common fmt::fmt ${CMAKE_DL_LIBS})

# Go's runtime would start with every program that links it, so it is a library that the broker opens when it needs it.
set(library "${CMAKE_BINARY_DIR}/lib/belfry/libbelfry-raft.so")
add_custom_command(
  OUTPUT "${library}"
  COMMAND ${CMAKE_COMMAND} -E env GO111MODULE=off "GOPATH=${BELFRY_GOPATH}" "GOCACHE=${CMAKE_CURRENT_BINARY_DIR}/go-cache"
          "${GO}" build -p ${belfry_jobs} -trimpath -buildmode=c-shared "-ldflags=-s -w" -o "${library}" .
  WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}/raft_core"
  DEPENDS raft_core/election_timer.go raft_core/raft_core.go raft_core/raft_core_abi.h ${belfry_etcd_version_files}
  JOB_POOL belfry
  VERBATIM)
add_custom_target(belfry_raft DEPENDS "${library}")
