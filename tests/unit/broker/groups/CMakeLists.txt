# SPDX-License-Identifier: Apache-2.0
belfry_test(group_parts_test
  SOURCES loss_counters_test.cc offset_ranges_test.cc
  DEPS belfry_core belfry_proto
  LABELS unit)
