# SPDX-License-Identifier: Apache-2.0
belfry_test(rpc_test
  SOURCES byte_chain_test.cc certificate_name_test.cc client_stream_test.cc connection_host_test.cc
          connection_move_end_test.cc connection_move_test.cc connection_seat_test.cc connection_timeouts_test.cc
          flood_guard_test.cc grpc_status_test.cc grpc_timeout_test.cc http2_session_test.cc idle_connection_test.cc
          growing_window_test.cc http2_termination_test.cc
          message_reader_test.cc request_head_test.cc service_table_test.cc socket_transport_test.cc tls_context_test.cc
  THREADS abuse_test.cc client_connection_test.cc client_tls_test.cc client_trouble_test.cc flow_control_test.cc
          http2_connection_test.cc relayed_call_test.cc server_move_test.cc server_test.cc tls_transport_test.cc typed_method_test.cc
  DEPS belfry_typed_methods belfry_test_support
  LABELS unit)
