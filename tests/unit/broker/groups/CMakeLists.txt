# SPDX-License-Identifier: Apache-2.0
belfry_test(offset_ranges_test
  SOURCES offset_ranges_test.cc
  DEPS belfry_core belfry_proto
  LABELS unit)
