# SPDX-License-Identifier: Apache-2.0
# Thousands of seeds: here speed counts. The simulations link the product's own libraries. The preset "mutants" adds the
# tests that plant bugs in them.
add_compile_options(-O2)
set(belfry_precompiled "${belfry_o2_headers}")

add_library(belfry_repeatable_store OBJECT repeatable_store.cc)
target_include_directories(belfry_repeatable_store PRIVATE "${PROJECT_SOURCE_DIR}")

# The scheduler wraps std::thread::_State, which is private.
set_source_files_properties(scheduler.cc PROPERTIES COMPILE_OPTIONS -fno-access-control SKIP_UNITY_BUILD_INCLUSION ON)
belfry_library(belfry_scheduler SOURCES scheduler.cc DEPS belfry_common)
# The calls that scheduler.cc takes over.
foreach(symbol
    pthread_mutex_lock pthread_rwlock_rdlock pthread_rwlock_wrlock
    pthread_cond_wait pthread_cond_timedwait pthread_cond_signal pthread_cond_broadcast
    _ZNSt28__atomic_futex_unsigned_base19_M_futex_wait_untilEPjjbNSt6chrono8durationIlSt5ratioILl1ELl1EEEENS2_IlS3_ILl1ELl1000000000EEEE
    _ZNSt6thread15_M_start_threadESt10unique_ptrINS_6_StateESt14default_deleteIS1_EEPFvvE _ZNSt6thread4joinEv
    _ZNSt6chrono3_V212steady_clock3nowEv _ZN6belfry8RandomIdEv)
  target_link_options(belfry_scheduler INTERFACE "LINKER:--wrap=${symbol}")
endforeach()
belfry_library(belfry_simulation
  SOURCES actions.cc client.cc connection.cc coverage.cc failure_notice.cc heal.cc invariants.cc lane_history.cc model.cc
          model_frames.cc model_traffic.cc sim_node.cc simulation.cc swarm.cc trace.cc
  DEPS belfry_core)
belfry_library(belfry_agreement SOURCES agreement.cc DEPS belfry_core belfry_replicas_raft)
belfry_library(belfry_copies
  SOURCES copies.cc copy_node.cc copy_truth.cc node_questions.cc sim_disk.cc
  DEPS belfry_fake_peer_network belfry_replicas)
belfry_library(belfry_moves
  SOURCES moves/move_node.cc moves/moves.cc moves/topic_truth.cc
  DEPS belfry_fake_peer_network belfry_replicas belfry_scheduler)
belfry_library(belfry_settings
  SOURCES settings/failing_files.cc settings/settings.cc settings/settings_node.cc settings/settings_truth.cc
  DEPS belfry_fake_peer_network belfry_replicas)
# The calls that settings/failing_files.cc takes over.
foreach(symbol rename lseek)
  target_link_options(belfry_settings INTERFACE "LINKER:--wrap=${symbol}" "LINKER:--undefined=__wrap_${symbol}")
endforeach()
belfry_library(belfry_session_moves
  SOURCES session_moves/live_truth.cc session_moves/moving_client.cc session_moves/session_moves.cc
  DEPS belfry_fake_peer_network belfry_store_memory)
belfry_library(belfry_hosts
  SOURCES hosts/host_client.cc hosts/host_node.cc hosts/hosts.cc hosts/message_truth.cc hosts/node_stores.cc
          hosts/retrying_publishers.cc
          resume/group_worker.cc resume/loss_ledger.cc resume/resume.cc resume/room_clients.cc resume/session_readers.cc
  DEPS belfry_frontend_web belfry_groups belfry_scheduler belfry_session_moves belfry_settings)
belfry_executable(belfry_sim
  SOURCES main.cc
  DEPS belfry_repeatable_store belfry_simulation belfry_agreement belfry_copies belfry_moves belfry_settings belfry_hosts)
add_dependencies(belfry_sim belfry_raft)
add_dependencies(belfry_tests belfry_sim)

# belfry_sim_test(NAME SEEDS n [EXTENDED filter] SOURCES a.cc [MUTANTS b.cc] DEPS x): MUTANTS are sources that plant bugs.
# The EXTENDED tests also run in the quick tier, with few seeds (seed_count.h).
function(belfry_sim_test name)
  cmake_parse_arguments(ARG "" "SEEDS;EXTENDED" "SOURCES;MUTANTS;DEPS" ${ARGN})
  if(BELFRY_MUTANTS)
    list(APPEND ARG_SOURCES ${ARG_MUTANTS})
  endif()
  # A simulation takes up to two minutes of processor time, and gets a small share of a busy machine.
  belfry_test(${name} SOURCES ${ARG_SOURCES} DEPS belfry_repeatable_store ${ARG_DEPS} LABELS sim TIMEOUT 1200
    EXTENDED ${ARG_EXTENDED})
  # Sanitizers have few seeds in any case.
  if(ARG_EXTENDED AND NOT BELFRY_SANITIZE)
    gtest_discover_tests(${name} TEST_FILTER "${ARG_EXTENDED}" TEST_SUFFIX .FewSeeds DISCOVERY_TIMEOUT 60
      PROPERTIES LABELS sim-quick TIMEOUT 600 ENVIRONMENT BELFRY_FEW_SEEDS=1)
  endif()
  math(EXPR seeds "${ARG_SEEDS}")
  target_compile_definitions(${name} PRIVATE BELFRY_SIM_SEEDS=${seeds})
  add_dependencies(${name} belfry_raft)
endfunction()

# Sanitizers make a seed several times as expensive.
if(BELFRY_SANITIZE)
  set(seeds 400)
else()
  set(seeds 2000)
endif()

belfry_sim_test(sim_test SEEDS ${seeds}
  SOURCES invariants_test.cc sim_test.cc
  MUTANTS mutants_test.cc
  DEPS belfry_simulation)
belfry_sim_test(replay_sim_test SEEDS ${seeds}/2 EXTENDED ReplaySimulation.Keeps*
  SOURCES replay_mirror.cc replay_reader.cc replay_sim_test.cc replay_values.cc replay_world.cc
  MUTANTS replay_mutants_test.cc
  DEPS belfry_store_memory)
belfry_sim_test(cluster_sim_test SEEDS ${seeds}/2 EXTENDED ClusterSimulation.Keeps*
  SOURCES cluster_lives.cc cluster_sim_test.cc
  MUTANTS cluster_mutants_test.cc
  DEPS belfry_fake_peer_network)
belfry_sim_test(session_moves_sim_test SEEDS ${seeds}/2 EXTENDED SessionMovesSimulation.Keeps*
  SOURCES session_moves/session_moves_sim_test.cc
  DEPS belfry_session_moves)
belfry_sim_test(groups_sim_test SEEDS ${seeds}/2 EXTENDED GroupSimulation.Keeps*
  SOURCES group_moves_sim_test.cc groups_sim_test.cc
  DEPS belfry_group_dispatch)
# Of RocksDB's stores only a share: `./dev sim --cluster` runs as many as one likes.
belfry_sim_test(copies_sim_test SEEDS ${seeds}/20 EXTENDED Copies.Keep*
  SOURCES catch_up_sim_test.cc copies_sim_test.cc
  DEPS belfry_copies)
belfry_sim_test(settings_sim_test SEEDS ${seeds}/20 EXTENDED Settings.ReachAll*
  SOURCES settings/ballots_test.cc settings/first_copies_test.cc settings/settings_cases_test.cc
          settings/settings_sim_test.cc
  DEPS belfry_settings)
# Also under sanitizers: a few seeds may contain too few changes of settings.
belfry_sim_test(moves_sim_test SEEDS 25
  SOURCES holders_sim_test.cc moves/moves_sim_test.cc
  DEPS belfry_moves)
belfry_sim_test(hosts_sim_test SEEDS 9 EXTENDED Hosts.Keep*
  SOURCES hosts/hosts_sim_test.cc
  DEPS belfry_hosts belfry_test_support)
add_dependencies(hosts_sim_test belfry_sim)
belfry_sim_test(resume_sim_test SEEDS ${seeds}/10 EXTENDED Resume.EveryLoss*
  SOURCES resume/resume_sim_test.cc
  DEPS belfry_hosts)
