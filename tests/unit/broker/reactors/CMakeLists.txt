# SPDX-License-Identifier: Apache-2.0
belfry_test(reactors_test
  SOURCES evictor_test.cc
  THREADS eviction_round_test.cc
  DEPS belfry_reactors
  LABELS unit)
