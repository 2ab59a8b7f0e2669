# SPDX-License-Identifier: Apache-2.0
# Every test that is a script, wherever its file is. They need only the target belfry_scripted, and ctest can run this
# directory while the other tests are being compiled. ../README.md lists the tiers.
add_dependencies(belfry_scripted belfryd belfry_cli)
find_program(NODE node REQUIRED)
# An empty TIER is no mistake.
if(POLICY CMP0174)
  cmake_policy(SET CMP0174 NEW)
endif()

# belfry_script_timeout(SECONDS NAME...)
function(belfry_script_timeout seconds)
  math(EXPR seconds "${seconds} * ${belfry_test_slowdown}")
  set_tests_properties(${ARGN} PROPERTIES TIMEOUT ${seconds})
endfunction()

# belfry_script_test(NAME [TIER t] COMMAND...): one test; BELFRY_BIN tells it where the binaries are. Without a TIER it
# is in the quick tier.
function(belfry_script_test name)
  cmake_parse_arguments(PARSE_ARGV 1 ARG "" "TIER" "")
  if(NOT ARG_TIER)
    set(ARG_TIER quick)
  endif()
  set(labels script integration ${ARG_TIER})
  if(NOT ARG_TIER MATCHES "^(quick|extended|lint)$")
    list(APPEND labels long)
  endif()
  add_test(NAME ${name} COMMAND ${ARG_UNPARSED_ARGUMENTS} WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}")
  set_tests_properties(${name} PROPERTIES LABELS "${labels}"
    ENVIRONMENT "BELFRY_BIN=${CMAKE_BINARY_DIR}/bin;BELFRY_SANITIZER=${BELFRY_SANITIZE}")
  # Images often set these two, with which each of thousands of processes compiles the Python library, or parses all
  # certificate authorities. Only the long tiers download anything.
  if(NOT "long" IN_LIST labels)
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT PYTHONDONTWRITEBYTECODE= NODE_EXTRA_CA_CERTS=)
  endif()
  belfry_script_timeout(600 ${name})
  # One script for each core, not two: brokers under a sanitizer would miss their own deadlines, as for forming shards.
  if(BELFRY_SANITIZE)
    set_tests_properties(${name} PROPERTIES PROCESSORS 2)
  endif()
endfunction()

# belfry_python_tests([TIER t] NAME...): tests/integration/NAME_test.py
function(belfry_python_tests)
  cmake_parse_arguments(ARG "" "TIER" "" ${ARGN})
  foreach(name IN LISTS ARG_UNPARSED_ARGUMENTS)
    belfry_script_test(${name} TIER "${ARG_TIER}" /usr/bin/python3 tests/integration/${name}_test.py)
  endforeach()
endfunction()

# belfry_node_tests(DIRECTORY PREFIX [TIER t] NAME...): DIRECTORY/NAME.test.mjs, as the test PREFIXNAME
function(belfry_node_tests directory prefix)
  cmake_parse_arguments(ARG "" "TIER" "" ${ARGN})
  foreach(name IN LISTS ARG_UNPARSED_ARGUMENTS)
    belfry_script_test(${prefix}${name} TIER "${ARG_TIER}" ${NODE} --test ${directory}/${name}.test.mjs)
  endforeach()
endfunction()

# belfry_python_client_tests([TIER t] NAME...): client-lib/python/tests/test_NAME.py
function(belfry_python_client_tests)
  cmake_parse_arguments(ARG "" "TIER" "" ${ARGN})
  foreach(name IN LISTS ARG_UNPARSED_ARGUMENTS)
    belfry_script_test(python_client_${name} TIER "${ARG_TIER}"
      /usr/bin/python3 -m pytest client-lib/python/tests/test_${name}.py)
  endforeach()
endfunction()

# ---- ./dev test: no privileges, and only the packages of [test]

belfry_python_tests(
  addresses admin_permission admin_service belfry_admin_command belfry_backup belfry_command belfry_replay_command
  certificates check_config cluster dead_letters ensure_topics environment error_codes examples gap_causes globs
  groups grpc_fields idempotency incidents libraries_page listener_contract log_reader manual mercure mercure_presence
  metrics_listener on_call open_files ordering presence_command pusher_page redis_difference redis_door redis_faults redis_relay
  redis_tools reference_docs regions shared_connection start_pages state_page store_formats strangers tls_page
  topic_delete topic_settings unix_sockets users users_page values values_in_cluster waiting web_bodies web_listener
  web_resume_cluster why)
belfry_script_test(data_dir /usr/bin/python3 tests/integration/data_dir_test.py Replaced Copied Opening Surroundings)
belfry_script_test(python_grpc /usr/bin/python3 tests/integration/python_grpc_smoke.py)
foreach(test metrics shows stopped_reader)
  belfry_script_test(${test} tests/integration/${test}_test.sh)
endforeach()
belfry_script_test(second_try /usr/bin/python3 tests/systems/second_try_test.py)
belfry_script_test(npm_manifest /usr/bin/python3 tests/package/npm_manifest_test.py)
belfry_script_test(deploy_postinst /usr/bin/python3 tests/deploy/postinst_test.py ByStatus)
belfry_script_test(tour tools/run_tour.py --once)
if(BELFRY_INSTALL)
  # What an application's developer gets: ../package/README.md.
  belfry_script_test(installed_package
    /usr/bin/python3 tests/package/installed_package_test.py "${CMAKE_BINARY_DIR}" InstalledPackage)
  belfry_script_test(exported_symbols /usr/bin/python3 tests/package/exported_symbols_test.py "${CMAKE_BINARY_DIR}")
endif()

belfry_node_tests(tests/fleet js_ fleet ledger)
belfry_node_tests(tests/memory memory_ short)
# Of this directory's npm packages, the quick tier has only the `dependencies`.
belfry_node_tests(tests/integration/node js_ console_formats grpc_js_smoke transcripts)
belfry_node_tests(tests/integration/pusher pusher_ api cluster libraries resume webhooks)
# The client library for Node.js and the adapter for Socket.IO, which `./dev test` has compiled.
belfry_node_tests(client-lib/node/test node_client_
  backlogs bad-arguments broken-connections careless-program chat-page checkpoints close compression contact conveniences
  deadlines deploys ended-requests ended-sessions groups growth guide handlers history idempotency keys leases login lost-brokers lost-nodes
  mirror order partitions positions presence processes publishes readme refused-holds requests resumable-stream slow-clients
  testing tls unix-sockets values waiting wrong-servers)
belfry_node_tests(client-lib/socketio/test socketio_adapter_ order presence questions recovery rooms)
belfry_python_client_tests(abandoned arguments asyncio_rules blocking channel_layer compression history idempotency
  keys publish_subscribe replay security spellings unix_sockets waiting workers)

# ---- ./dev test --tier extended

# Long tests, most of them with a new cluster for each case.
belfry_python_tests(TIER extended
  belfry_sub_losses chat_history cluster_logs cluster_nodes copies_in_sight cut_off_node expiry_in_moves forgetting
  forgetting_readers founding group_events incomplete_lists moving_topics operating recover redis_upstream
  replica_count replicated_topics restored_state restored_topics room_server run_tour settings_majority web_resume)
# It moves hundreds of megabytes, which takes a busy machine minutes.
belfry_script_timeout(900 belfry_sub_losses cluster_nodes)
# The slowest start first, so that others run beside them.
set_tests_properties(cluster_nodes moving_topics replicated_topics PROPERTIES COST 500)
belfry_node_tests(tests/fleet js_fleet_ TIER extended planned)
belfry_node_tests(tests/memory memory_ TIER extended cluster single tls)
belfry_script_timeout(900 memory_cluster memory_single memory_tls)
belfry_node_tests(tests/integration/pusher pusher_ TIER extended balancer failover frames operation strained)
belfry_node_tests(client-lib/node/test node_client_ TIER extended held-faults package)
belfry_node_tests(client-lib/socketio/test socketio_adapter_ TIER extended limits outages parity traffic)
belfry_python_client_tests(TIER extended faults growth package)

# With further programs or privileges.
belfry_python_tests(TIER extended
  bad_days belfry_finding belfry_top clocks other_languages proxies socketio_tour)
belfry_script_test(data_dir_mounted TIER extended /usr/bin/python3 tests/integration/data_dir_test.py Mounted)
belfry_script_test(systemd_unit TIER extended tests/integration/systemd_unit_test.sh)
belfry_node_tests(tests/integration/node js_ TIER extended
  config_workers console_access console_changes console_incidents console_messages console_outages mercure_page
  redis_clients redis_sentinel socketio status_page two_nodes_chat web_http2 web_page)
belfry_node_tests(tests/integration/node js_ TIER extended ai_streams answers resumable_stream web_events)
belfry_script_test(build_react_router TIER extended npm --prefix examples/react-router run build)
set_tests_properties(build_react_router PROPERTIES FIXTURES_SETUP react_router)
set_tests_properties(js_web_events js_answers PROPERTIES FIXTURES_REQUIRED react_router)

# The project's tools, packages and deployment files.
belfry_python_tests(TIER extended bench_docs dev_install)
foreach(test build_plan release)
  belfry_script_test(${test} TIER extended /usr/bin/python3 tests/systems/${test}_test.py)
endforeach()
belfry_script_test(deploy_fly TIER extended /usr/bin/python3 tests/deploy/fly_test.py Settings)
belfry_script_test(deploy_postinst_asking TIER extended /usr/bin/python3 tests/deploy/postinst_test.py ByAsking)
# A sanitizer's runtime makes system calls of its own, and is not in the packages.
if(NOT BELFRY_SANITIZE)
  belfry_python_tests(TIER extended systemd_sandbox)
  belfry_script_test(portable_packages TIER extended /usr/bin/python3 tests/package/portable_packages_test.py)
endif()
if(BELFRY_HARDENED)
  belfry_script_test(hardening TIER extended tools/check_hardening.py
    "${CMAKE_BINARY_DIR}/bin/belfryd" "${CMAKE_BINARY_DIR}/bin/belfry")
endif()
if(BELFRY_INSTALL)
  belfry_python_tests(TIER extended belfry_pages)
  belfry_script_test(installed_beside_asio TIER extended
    /usr/bin/python3 tests/package/installed_package_test.py "${CMAKE_BINARY_DIR}" BesideAsio)
  belfry_script_test(installed_in_unusual_hosts TIER extended
    /usr/bin/python3 tests/package/installed_package_test.py "${CMAKE_BINARY_DIR}" UnusualHosts)
  foreach(test grpc_stubs public_headers debian_packages)
    belfry_script_test(${test} TIER extended /usr/bin/python3 tests/package/${test}_test.py "${CMAKE_BINARY_DIR}")
  endforeach()
  # The first time, it compiles the generated code on one core, beside the build of the other tests.
  belfry_script_timeout(1800 grpc_stubs)
  # Made once, for those that install them.
  set(packages "${CMAKE_BINARY_DIR}/packages")
  belfry_script_test(make_debian_packages TIER extended sh -c [[rm -rf "$2" && cpack --config "$1" -B "$2"]] sh
    "${CMAKE_BINARY_DIR}/CPackConfig.cmake" "${packages}")
  # What is in deploy/: ../deploy/README.md.
  foreach(test image systemd)
    belfry_script_test(deploy_${test} TIER extended /usr/bin/python3 tests/deploy/${test}_test.py "${packages}")
  endforeach()
  foreach(test alerts clusters monitoring)
    belfry_script_test(deploy_${test} TIER extended /usr/bin/python3 tests/deploy/${test}_test.py)
  endforeach()
  # It starts brokers for each of the alerts, and so is among the slowest.
  belfry_script_timeout(900 deploy_alerts)
  set_tests_properties(deploy_alerts PROPERTIES COST 500)
  set_tests_properties(make_debian_packages PROPERTIES FIXTURES_SETUP debian_packages)
  set_tests_properties(debian_packages deploy_image deploy_systemd PROPERTIES FIXTURES_REQUIRED debian_packages)
endif()

# ---- ./dev check

belfry_script_test(lint TIER lint /usr/bin/python3 tools/lint.py "${CMAKE_BINARY_DIR}")
# Half an hour of processor time if the settings of the linters change.
set_tests_properties(lint PROPERTIES COST 1000 TIMEOUT 3600)
belfry_script_test(lint_tool TIER lint /usr/bin/python3 tests/integration/lint_test.py)
belfry_script_test(layers TIER lint /usr/bin/python3 tools/check_layers.py)
belfry_script_test(layers_checker TIER lint /usr/bin/python3 tools/check_layers_test.py)
belfry_script_test(house_rules TIER lint /usr/bin/python3 tools/tidy.py --strict)
belfry_script_test(lint_workflows TIER lint /usr/bin/python3 tests/systems/workflow_test.py)
set_tests_properties(lint_workflows PROPERTIES SKIP_RETURN_CODE 77)
belfry_script_test(lint_javascript TIER lint ${NODE} client-lib/node/node_modules/eslint/bin/eslint.js
  --config client-lib/node/eslint.config.js --max-warnings 0 bench/growth bench/node bench/socketio bench/websocket
  broker/frontend/console/page deploy/npm examples tests/fleet tests/integration/node tests/integration/pusher
  tests/integration/runtimes tests/memory)
belfry_script_test(lint_node_client TIER lint npm --prefix client-lib/node run lint)
belfry_script_test(lint_socketio_adapter TIER lint npm --prefix client-lib/socketio run lint)

# ---- ./dev test --long

belfry_python_tests(TIER benchmarks
  bench bench_cluster bench_counts bench_groups bench_growth bench_node bench_presence bench_python bench_regions
  bench_grpc bench_replay bench_socketio bench_state bench_web bench_websocket)
belfry_python_tests(TIER applications demo_pusher redis_applications redis_workers)
belfry_node_tests(tests/integration/pusher pusher_ TIER applications crowd silence)
belfry_node_tests(tests/integration/node js_ TIER applications outbox redis_applications redis_frameworks redis_workers)
belfry_node_tests(tests/integration/runtimes js_ TIER applications runtimes)
belfry_python_client_tests(TIER applications frameworks hosts redis_parity)
belfry_python_tests(TIER regions demo_regions regions_faults)
set_tests_properties(regions_faults PROPERTIES TIMEOUT 1800)
belfry_script_test(deploy_fly_cluster TIER regions /usr/bin/python3 tests/deploy/fly_test.py Cluster)
belfry_python_tests(TIER upgrades regions_upgrade rolling_upgrade)
belfry_node_tests(tests/fleet js_fleet_ TIER upgrades released)
belfry_script_timeout(1800 js_fleet_released rolling_upgrade)
belfry_script_test(from_source TIER source /usr/bin/python3 tests/package/from_source_test.py)
if(BELFRY_INSTALL)
  belfry_script_test(newest_neighbours TIER newest
    /usr/bin/python3 tests/package/newest_neighbours_test.py "${CMAKE_BINARY_DIR}")
  belfry_script_timeout(1800 newest_neighbours)
endif()
belfry_script_test(npm_from_git TIER source /usr/bin/python3 tests/package/npm_from_git_test.py)
set_tests_properties(from_source PROPERTIES TIMEOUT 1200)

# Builds on other systems: ../systems/README.md.
belfry_script_test(newest_libraries TIER newest /usr/bin/python3 tests/systems/newest_test.py)
foreach(case Debian12 Debian13 Together)
  belfry_script_test(systems_${case} TIER systems /usr/bin/python3 tests/systems/debian_test.py ${case})
endforeach()
set_tests_properties(newest_libraries systems_Debian12 systems_Debian13 systems_Together PROPERTIES
  RUN_SERIAL ON TIMEOUT 14400)
set_tests_properties(systems_Debian12 systems_Debian13 PROPERTIES FIXTURES_SETUP debian_systems)
set_tests_properties(systems_Together PROPERTIES FIXTURES_REQUIRED debian_systems)
