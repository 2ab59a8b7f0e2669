# SPDX-License-Identifier: Apache-2.0
# One suite for each seam, held against all that stand behind it. Without grpc++, so that it also runs under
# ThreadSanitizer.
belfry_library(belfry_log_harness
  SOURCES log_harness.cc
  DEPS belfry_store belfry_replicas_disk belfry_observability fmt::fmt GTest::gmock GTest::gtest)
belfry_test(message_log_contract_test
  THREADS held_values_test.cc idempotency_test.cc message_log_test.cc values_test.cc
  DEPS belfry_log_harness
  LABELS contract)
if(TARGET message_log_contract_test)
  add_dependencies(message_log_contract_test belfry_raft)
endif()
