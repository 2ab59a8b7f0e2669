# SPDX-License-Identifier: Apache-2.0
belfry_test(frontend_grpc_test
  SOURCES admin_service_test.cc cluster_list_test.cc convert_test.cc deliver_writer_test.cc fetch_call_test.cc login_gate_test.cc
          home_region_test.cc repeated_breaks_test.cc
          inspection_calls_test.cc
          session_stream_move_test.cc session_stream_test.cc subscribe_stream_test.cc topic_batch_test.cc
          topic_list_test.cc
  THREADS topic_settings_call_test.cc
  DEPS belfry_frontend_grpc rapidcheck rapidcheck_gtest
  LABELS unit)
