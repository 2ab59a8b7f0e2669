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
if(TARGET PkgConfig::HIREDIS)
  belfry_test(hiredis_test
    SOURCES hiredis_test.cc
    DEPS belfry_belfryd_process PkgConfig::HIREDIS
    LABELS integration)
  add_dependencies(hiredis_test belfryd)
endif()
foreach(test grpcpp_smoke_test daemon_test client_library_test client_network_test client_users_test presence_client_test
             group_client_test replay_client_test session_resume_test)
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
# Transcripts, which the Node.js tests below play.
belfry_executable(client_driver SOURCES client_driver.cc DEPS belfry_cli_core belfry::client)
add_dependencies(belfry_tests client_driver)

# Scripts: each is one test; BELFRY_BIN tells it where the binaries are.
function(belfry_script_test name)
  add_test(NAME ${name} COMMAND ${ARGN} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
  set_tests_properties(${name} PROPERTIES LABELS integration TIMEOUT 600
    ENVIRONMENT "BELFRY_BIN=${CMAKE_BINARY_DIR}/bin")
endfunction()
belfry_script_test(layers /usr/bin/python3 tools/check_layers.py)
belfry_script_test(layers_checker /usr/bin/python3 tools/check_layers_test.py)
if(NOT BELFRY_SANITIZE)
  belfry_script_test(lint /usr/bin/python3 tools/lint.py "${CMAKE_BINARY_DIR}")
  # Up to a quarter of an hour of processor time if the settings of the linters change: first, so that others run beside it.
  set_tests_properties(lint PROPERTIES COST 1000 TIMEOUT 3600)
endif()
belfry_script_test(lint_tool /usr/bin/python3 tests/integration/lint_test.py)
belfry_script_test(systemd_unit tests/integration/systemd_unit_test.sh)
belfry_script_test(systemd_sandbox /usr/bin/python3 tests/integration/systemd_sandbox_test.py)
belfry_script_test(metrics_page tests/integration/metrics_test.sh)
belfry_script_test(python_grpc /usr/bin/python3 tests/integration/python_grpc_smoke.py)
belfry_script_test(other_languages /usr/bin/python3 tests/integration/other_languages_test.py)
belfry_script_test(admin_service /usr/bin/python3 tests/integration/admin_service_test.py)
belfry_script_test(belfry_command /usr/bin/python3 tests/integration/belfry_command_test.py)
belfry_script_test(belfry_admin_command /usr/bin/python3 tests/integration/belfry_admin_command_test.py)
belfry_script_test(cluster /usr/bin/python3 tests/integration/cluster_test.py)
belfry_script_test(clocks /usr/bin/python3 tests/integration/clocks_test.py)
belfry_script_test(log_reader /usr/bin/python3 tests/integration/log_reader_test.py)
belfry_script_test(users /usr/bin/python3 tests/integration/users_test.py)
belfry_script_test(users_page /usr/bin/python3 tests/integration/users_page_test.py)
belfry_script_test(state_page /usr/bin/python3 tests/integration/state_page_test.py)
belfry_script_test(check_config /usr/bin/python3 tests/integration/check_config_test.py)
belfry_script_test(proxies /usr/bin/python3 tests/integration/proxies_test.py)
belfry_script_test(rolling_upgrade /usr/bin/python3 tests/integration/rolling_upgrade_test.py)
belfry_script_test(cluster_logs /usr/bin/python3 tests/integration/cluster_logs_test.py)
belfry_script_test(replicated_topics /usr/bin/python3 tests/integration/replicated_topics_test.py)
belfry_script_test(copies_in_sight /usr/bin/python3 tests/integration/copies_in_sight_test.py)
belfry_script_test(moving_topics /usr/bin/python3 tests/integration/moving_topics_test.py)
belfry_script_test(recover /usr/bin/python3 tests/integration/recover_test.py)
belfry_script_test(founding /usr/bin/python3 tests/integration/founding_test.py)
belfry_script_test(values_in_cluster /usr/bin/python3 tests/integration/values_in_cluster_test.py)
belfry_script_test(cluster_nodes /usr/bin/python3 tests/integration/cluster_nodes_test.py)
belfry_script_test(belfry_backup /usr/bin/python3 tests/integration/belfry_backup_test.py)
belfry_script_test(restored_topics /usr/bin/python3 tests/integration/restored_topics_test.py)
belfry_script_test(bad_days /usr/bin/python3 tests/integration/bad_days_test.py)
belfry_script_test(belfry_replay_command /usr/bin/python3 tests/integration/belfry_replay_command_test.py)
belfry_script_test(groups /usr/bin/python3 tests/integration/groups_test.py)
belfry_script_test(presence_command /usr/bin/python3 tests/integration/presence_command_test.py)
belfry_script_test(values /usr/bin/python3 tests/integration/values_test.py)
belfry_script_test(belfry_sub_losses /usr/bin/python3 tests/integration/belfry_sub_losses_test.py)
# It moves hundreds of megabytes, which takes a busy machine minutes.
set_tests_properties(belfry_sub_losses PROPERTIES TIMEOUT 900)
set_tests_properties(cluster_nodes PROPERTIES COST 500 TIMEOUT 900)
belfry_script_test(belfry_top /usr/bin/python3 tests/integration/belfry_top_test.py)
belfry_script_test(belfry_pages /usr/bin/python3 tests/integration/belfry_pages_test.py)
belfry_script_test(client_examples /usr/bin/python3 tests/integration/examples_test.py)
belfry_script_test(run_tour_parts /usr/bin/python3 tests/integration/run_tour_test.py)
belfry_script_test(bench /usr/bin/python3 tests/integration/bench_test.py)
belfry_script_test(bench_docs /usr/bin/python3 tests/integration/bench_docs_test.py)
belfry_script_test(bench_replay /usr/bin/python3 tests/integration/bench_replay_test.py)
belfry_script_test(bench_cluster /usr/bin/python3 tests/integration/bench_cluster_test.py)
belfry_script_test(bench_state /usr/bin/python3 tests/integration/bench_state_test.py)
belfry_script_test(bench_groups /usr/bin/python3 tests/integration/bench_groups_test.py)
belfry_script_test(bench_presence /usr/bin/python3 tests/integration/bench_presence_test.py)
belfry_script_test(bench_web /usr/bin/python3 tests/integration/bench_web_test.py)
belfry_script_test(metrics_listener /usr/bin/python3 tests/integration/metrics_listener_test.py)
belfry_script_test(web_listener /usr/bin/python3 tests/integration/web_listener_test.py)
belfry_script_test(mercure /usr/bin/python3 tests/integration/mercure_test.py)
belfry_script_test(mercure_presence /usr/bin/python3 tests/integration/mercure_presence_test.py)
belfry_script_test(tls_page /usr/bin/python3 tests/integration/tls_page_test.py)
belfry_script_test(redis_door /usr/bin/python3 tests/integration/redis_door_test.py)
belfry_script_test(redis_tools /usr/bin/python3 tests/integration/redis_tools_test.py)
belfry_script_test(redis_faults /usr/bin/python3 tests/integration/redis_faults_test.py)
belfry_script_test(redis_upstream /usr/bin/python3 tests/integration/redis_upstream_test.py)
belfry_script_test(redis_applications /usr/bin/python3 tests/integration/redis_applications_test.py)
belfry_script_test(redis_workers /usr/bin/python3 tests/integration/redis_workers_test.py)
belfry_script_test(redis_difference /usr/bin/python3 tests/integration/redis_difference_test.py)
belfry_script_test(store_formats /usr/bin/python3 tests/integration/store_formats_test.py)
belfry_script_test(error_codes /usr/bin/python3 tests/integration/error_codes_test.py)
belfry_script_test(released_names /usr/bin/python3 tests/integration/released_names_test.py)
belfry_script_test(dev_install /usr/bin/python3 tests/integration/dev_install_test.py)
belfry_script_test(shows tests/integration/shows_test.sh)
belfry_script_test(stopped_reader tests/integration/stopped_reader_test.sh)
# What an application's developer gets: ../package/README.md.
foreach(test installed_package exported_symbols public_headers)
  if(BELFRY_INSTALL)
    belfry_script_test(${test} /usr/bin/python3 tests/package/${test}_test.py "${CMAKE_BINARY_DIR}")
  endif()
endforeach()
# Made once, for those that install them.
if(BELFRY_INSTALL)
  set(packages "${CMAKE_BINARY_DIR}/packages")
  belfry_script_test(make_debian_packages sh -c [[rm -rf "$2" && cpack --config "$1" -B "$2"]] sh
    "${CMAKE_BINARY_DIR}/CPackConfig.cmake" "${packages}")
  belfry_script_test(debian_packages /usr/bin/python3 tests/package/debian_packages_test.py "${CMAKE_BINARY_DIR}")
  # What is in deploy/: ../deploy/README.md.
  belfry_script_test(deploy_image /usr/bin/python3 tests/deploy/image_test.py "${packages}")
  belfry_script_test(deploy_clusters /usr/bin/python3 tests/deploy/clusters_test.py)
  belfry_script_test(deploy_monitoring /usr/bin/python3 tests/deploy/monitoring_test.py)
  set_tests_properties(make_debian_packages PROPERTIES FIXTURES_SETUP debian_packages)
  set_tests_properties(debian_packages deploy_image PROPERTIES FIXTURES_REQUIRED debian_packages)
endif()
belfry_script_test(from_source /usr/bin/python3 tests/package/from_source_test.py)
set_tests_properties(from_source PROPERTIES COST 1000 TIMEOUT 1200)  # first, as lint
if(BELFRY_HARDENED)
  belfry_script_test(hardening tools/check_hardening.py
    "${CMAKE_BINARY_DIR}/bin/belfryd" "${CMAKE_BINARY_DIR}/bin/belfry")
endif()
belfry_script_test(tour tools/run_tour.py --once)
find_program(NODE node)
if(NODE)
  belfry_script_test(grpc_js ${NODE} --test tests/integration/node/grpc_js_smoke.test.mjs)
  belfry_script_test(transcripts ${NODE} --test tests/integration/node/transcripts.test.mjs)
  belfry_script_test(two_nodes_chat ${NODE} --test tests/integration/node/two_nodes_chat.test.mjs)
  belfry_script_test(web_page ${NODE} --test tests/integration/node/web_page.test.mjs)
  belfry_script_test(web_http2 ${NODE} --test tests/integration/node/web_http2.test.mjs)
  belfry_script_test(mercure_page ${NODE} --test tests/integration/node/mercure_page.test.mjs)
  belfry_script_test(status_page ${NODE} --test tests/integration/node/status_page.test.mjs)
  belfry_script_test(redis_frameworks ${NODE} --test tests/integration/node/redis_frameworks.test.mjs)
  belfry_script_test(redis_clients ${NODE} --test tests/integration/node/redis_clients.test.mjs)
  belfry_script_test(redis_sentinel ${NODE} --test tests/integration/node/redis_sentinel.test.mjs)
  belfry_script_test(redis_applications_js ${NODE} --test tests/integration/node/redis_applications.test.mjs)
  belfry_script_test(redis_workers_js ${NODE} --test tests/integration/node/redis_workers.test.mjs)
  belfry_script_test(socketio ${NODE} --test tests/integration/node/socketio.test.mjs)
  belfry_script_test(config_workers ${NODE} --test tests/integration/node/config_workers.test.mjs)
  belfry_script_test(build_react_router npm --prefix examples/react-router run build)
  belfry_script_test(web_events ${NODE} --test tests/integration/node/web_events.test.mjs)
  belfry_script_test(answers ${NODE} --test tests/integration/node/answers.test.mjs)
  set_tests_properties(build_react_router PROPERTIES FIXTURES_SETUP react_router)
  set_tests_properties(web_events answers PROPERTIES FIXTURES_REQUIRED react_router)
  belfry_script_test(socketio_tour /usr/bin/python3 tests/integration/socketio_tour_test.py)
  belfry_script_test(bench_node /usr/bin/python3 tests/integration/bench_node_test.py)
  belfry_script_test(bench_socketio /usr/bin/python3 tests/integration/bench_socketio_test.py)
  belfry_script_test(lint_javascript ${NODE} clients/node/node_modules/eslint/bin/eslint.js
    --config clients/node/eslint.config.js --max-warnings 0 bench/node bench/socketio examples tests/integration/node)

  # The client library for Node.js, which `./dev test` has compiled.
  belfry_script_test(lint_node_client npm --prefix clients/node run lint)
  foreach(test close guide broken-connections lost-brokers lost-nodes handlers login publishes tls positions package
    careless-program ended-sessions processes wrong-servers bad-arguments slow-clients keys values mirror
    presence leases held-faults requests refused-holds groups)
    belfry_script_test(node_client_${test} ${NODE} --test clients/node/test/${test}.test.mjs)
  endforeach()

  # The adapter for Socket.IO, compiled likewise.
  belfry_script_test(lint_socketio_adapter npm --prefix clients/socketio run lint)
  foreach(test rooms questions recovery traffic presence)
    belfry_script_test(socketio_adapter_${test} ${NODE} --test clients/socketio/test/${test}.test.mjs)
  endforeach()
endif()
