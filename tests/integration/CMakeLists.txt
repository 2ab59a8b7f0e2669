# SPDX-License-Identifier: Apache-2.0
# Real processes of this build, on ports that the system chooses.
belfry_test(integration_test
  SOURCES client_library_test.cc client_network_test.cc client_users_test.cc daemon_test.cc group_client_test.cc
          hiredis_test.cc presence_client_test.cc replay_client_test.cc shared_loops_test.cc
  DEPS belfry_test_support belfry::client PkgConfig::HIREDIS
  LABELS integration)
belfry_test(client_ending_test
  SOURCES client_ending_test.cc
  DEPS belfry_test_support belfry::client
  LABELS integration)
# With grpc++ as the client, or as a scripted broker.
belfry_test(grpcpp_test
  SOURCES client_login_test.cc grpcpp_smoke_test.cc misbehaving_broker_test.cc rpc_client_test.cc rpc_server_test.cc
          session_resume_test.cc slow_subscriber_test.cc ../support/scripted_grpc_broker.cc
  DEPS belfry_proto_grpc belfry_test_support belfry_typed_methods belfry::client
  LABELS integration)
foreach(test integration_test client_ending_test grpcpp_test)
  add_dependencies(${test} belfryd belfry_cli)
endforeach()
# Transcripts, which a Node.js test plays (../scripts).
belfry_executable(client_driver SOURCES client_driver.cc DEPS belfry_cli_core belfry::client)
add_dependencies(belfry_scripted client_driver)
