# SPDX-License-Identifier: Apache-2.0
# The library without grpc++: on a scripted transport and a manual clock, and under TSan with threads.
belfry_test(client_lib_test
  SOURCES client_close_test.cc client_exceptions_test.cc client_login_test.cc client_publish_test.cc client_session_test.cc
          connect_failure_test.cc contact_test.cc deadline_test.cc error_test.cc event_queue_overflow_test.cc event_queue_test.cc
          fanout_overflow_test.cc fanout_test.cc history_reader_test.cc login_test.cc lying_broker_test.cc options_check_test.cc
          positions_json_test.cc publish_queue_test.cc record_test.cc replay_test.cc strand_set_test.cc subscription_ledger_test.cc
          time_slice_test.cc values_test.cc
  THREADS client_threads_test.cc executor_test.cc loop_runner_test.cc position_store_test.cc
  DEPS belfry_client_core
  LABELS unit)

if(BELFRY_SANITIZE MATCHES "thread")
  # Asio's fenced blocks use std::atomic_thread_fence, which GCC's TSan refuses under -Werror.
  set_source_files_properties(guide_test.cc PROPERTIES COMPILE_DEFINITIONS ASIO_DISABLE_FENCED_BLOCK)
endif()
# The guide's code, and the real transport, against the library as users link it.
belfry_test(client_lib_guide_test
  THREADS guide_test.cc publish_and_wait_test.cc tls_attempt_test.cc
  DEPS belfry::client belfry_places belfry_rpc belfry_test_support belfry_wire
  LABELS unit)
