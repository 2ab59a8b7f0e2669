# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_reactor
  SOURCES acceptor.cc
          accounts.cc
          context.cc
          dialer.cc
          host_port.cc
          name_lookup.cc
          narrow_paths.cc
          reactor.cc
          shared_lookup.cc
          signal_set.cc
          socket_file.cc
          timer.cc
          watch.cc
  DEPS belfry_common Threads::Threads)
target_include_directories(belfry_reactor SYSTEM PRIVATE "${ASIO_INCLUDE_DIR}")

if(NOT BELFRY_CLIENT_ONLY)
  belfry_library(belfry_uring SOURCES uring_writes.cc DEPS belfry_reactor PkgConfig::URING)
endif()
