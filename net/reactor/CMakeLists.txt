# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_reactor
  SOURCES acceptor.cc
          dialer.cc
          host_port.cc
          name_lookup.cc
          narrow_paths.cc
          reactor.cc
          shared_lookup.cc
          timer.cc
          watch.cc
  DEPS belfry_common Threads::Threads)

if(NOT BELFRY_CLIENT_ONLY)
  belfry_library(belfry_uring SOURCES uring_writes.cc DEPS belfry_reactor PkgConfig::URING)
endif()
