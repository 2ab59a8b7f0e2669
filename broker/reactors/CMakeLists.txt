# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_reactors
  SOURCES broker_reactor.cc evictor.cc
  DEPS belfry_core belfry_reactor belfry_uring)
