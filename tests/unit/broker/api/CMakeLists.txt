# SPDX-License-Identifier: Apache-2.0
belfry_test(api_test SOURCES admission_test.cc trace_log_test.cc DEPS belfry_api LABELS unit)
