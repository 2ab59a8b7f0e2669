# SPDX-License-Identifier: Apache-2.0
# Real processes of this build, on ports that the system chooses.
belfry_test(grpcpp_smoke_test
  SOURCES grpcpp_smoke_test.cc
  DEPS belfry_belfryd_process belfry_test_certificates belfry_proto_grpc
  LABELS integration)
belfry_test(daemon_test
  SOURCES daemon_test.cc
  DEPS belfry_belfryd_process belfry_test_certificates
  LABELS integration)
belfry_test(client_library_test
  SOURCES client_library_test.cc
  DEPS belfry_belfryd_process belfry::client
  LABELS integration)
belfry_test(client_network_test
  SOURCES client_network_test.cc shared_loops_test.cc
  DEPS belfry_belfryd_process belfry_tcp_proxy belfry_test_certificates belfry::client
  LABELS integration)
belfry_test(client_users_test
  SOURCES client_users_test.cc
  DEPS belfry_belfryd_process belfry_token_key belfry::client
  LABELS integration)
belfry_test(presence_client_test
  SOURCES presence_client_test.cc
  DEPS belfry_belfryd_process belfry_tcp_proxy belfry::client
  LABELS integration)
belfry_test(group_client_test
  SOURCES group_client_test.cc
  DEPS belfry_belfryd_process belfry::client
  LABELS integration)
belfry_test(replay_client_test
  SOURCES replay_client_test.cc
  DEPS belfry_belfryd_process belfry::client
  LABELS integration)
belfry_test(session_resume_test
  SOURCES session_resume_test.cc slow_subscriber_test.cc
  DEPS belfry_belfryd_process belfry_proto_grpc
  LABELS integration)
belfry_test(hiredis_test
  SOURCES hiredis_test.cc
  DEPS belfry_belfryd_process PkgConfig::HIREDIS
  LABELS integration)
foreach(test grpcpp_smoke_test daemon_test client_library_test client_network_test client_users_test presence_client_test
             group_client_test hiredis_test replay_client_test session_resume_test)
  add_dependencies(${test} belfryd belfry_cli)
endforeach()
# No broker of ours runs in these.
belfry_test(rpc_client_test
  SOURCES rpc_client_test.cc
  DEPS belfry_typed_methods belfry_proto_grpc belfry_test_certificates
  LABELS integration)
belfry_test(rpc_server_test
  SOURCES rpc_server_test.cc
  DEPS belfry_rpc belfry_proto_grpc
  LABELS integration)
belfry_test(misbehaving_broker_test
  SOURCES misbehaving_broker_test.cc
  DEPS belfry_belfryd_process belfry_raw_listener belfry_scripted_broker belfry_tcp_proxy belfry::client belfry_common
  LABELS integration)
belfry_test(client_login_test
  SOURCES client_login_test.cc
  DEPS belfry_scripted_broker belfry::client
  LABELS integration)
# Transcripts, which a Node.js test plays (../scripts).
belfry_executable(client_driver SOURCES client_driver.cc DEPS belfry_cli_core belfry::client)
add_dependencies(belfry_scripted client_driver)
