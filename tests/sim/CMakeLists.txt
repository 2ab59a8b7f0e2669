# SPDX-License-Identifier: Apache-2.0
# Thousands of seeds: here speed counts.
add_compile_options(-O2)

# The core, the logs and the cluster once more, with bugs that can be planted. The simulation runs on these: where none
# is planted, they behave as the product does.
get_target_property(sources belfry_core BELFRY_SOURCES)
get_target_property(core_deps belfry_core INTERFACE_LINK_LIBRARIES)
list(FILTER core_deps EXCLUDE REGEX "LINK_ONLY")
belfry_library(belfry_core_mutants SOURCES ${sources} DEPS ${core_deps})
target_compile_definitions(belfry_core_mutants PUBLIC BELFRY_MUTANTS)

get_target_property(sources belfry_store_memory BELFRY_SOURCES)
belfry_library(belfry_store_memory_mutants SOURCES ${sources} DEPS belfry_core_mutants Threads::Threads)

get_target_property(sources belfry_cluster BELFRY_SOURCES)
get_target_property(remote_sources belfry_replicas_remote BELFRY_SOURCES)
belfry_library(belfry_cluster_mutants
  SOURCES ${sources} ${remote_sources} "${PROJECT_SOURCE_DIR}/tests/support/fake_peer_network.cc"
  DEPS belfry_core_mutants belfry_config belfry_proto belfry_rpc GTest::gtest)

get_target_property(sources belfry_replicas_raft BELFRY_SOURCES)
belfry_library(belfry_replicas_raft_mutants SOURCES ${sources} DEPS belfry_core_mutants fmt::fmt ${CMAKE_DL_LIBS})

get_target_property(sources belfry_store BELFRY_SOURCES)
get_target_property(replicas_sources belfry_replicas_disk BELFRY_SOURCES)
belfry_library(belfry_replicas_disk_mutants
  SOURCES ${sources} ${replicas_sources}
  DEPS belfry_store_files belfry_store_memory_mutants belfry_replicas_raft_mutants belfry_observability
       RocksDB::rocksdb-shared PkgConfig::XXHASH fmt::fmt)

set(replicas "${PROJECT_SOURCE_DIR}/broker/replicas")
belfry_library(belfry_replicas_mutants
  SOURCES ${replicas}/group_recovery.cc ${replicas}/lost_groups.cc
  DEPS belfry_cluster_mutants belfry_replicas_disk_mutants)

get_target_property(sources belfry_store_catalog BELFRY_SOURCES)
belfry_library(belfry_replicas_moves_mutants
  SOURCES ${sources} ${replicas}/led_topics.cc ${replicas}/moves/arriving_logs.cc ${replicas}/moves/leaving_logs.cc
          ${replicas}/moves/waiting_appends.cc ${replicas}/remote/wanted_copies.cc
  DEPS belfry_cluster_mutants belfry_replicas_disk_mutants belfry_topic)

# Sanitizers make a seed several times as expensive.
if(BELFRY_SANITIZE)
  set(seeds 400)
else()
  set(seeds 2000)
endif()

belfry_library(belfry_simulation
  SOURCES actions.cc client.cc connection.cc coverage.cc failure_notice.cc heal.cc invariants.cc lane_history.cc model.cc
          model_frames.cc model_traffic.cc sim_node.cc simulation.cc swarm.cc trace.cc
  DEPS belfry_core_mutants)
belfry_library(belfry_agreement SOURCES agreement.cc DEPS belfry_replicas_raft_mutants)
belfry_library(belfry_copies
  SOURCES copies.cc copy_node.cc copy_truth.cc node_questions.cc sim_disk.cc
  DEPS belfry_replicas_mutants)
belfry_library(belfry_moves
  SOURCES moves/move_node.cc moves/moves.cc moves/topic_truth.cc
  DEPS belfry_replicas_moves_mutants)
get_target_property(sources belfry_replicas BELFRY_SOURCES)
list(FILTER sources INCLUDE REGEX "/replicas/settings/")
belfry_library(belfry_settings
  SOURCES settings/settings.cc settings/settings_node.cc ${sources}
          "${PROJECT_SOURCE_DIR}/broker/frontend/admin/topic_settings.cc"
  DEPS belfry_replicas_moves_mutants)
get_target_property(sources belfry_replicas BELFRY_SOURCES)
list(FILTER sources EXCLUDE REGEX "/replicas/(settings/|moves/|remote/|led_topics|group_recovery|lost_groups)")
belfry_library(belfry_hosts
  SOURCES hosts/host_client.cc hosts/host_node.cc hosts/hosts.cc hosts/message_truth.cc hosts/scheduler.cc ${sources}
  DEPS belfry_settings belfry_replicas_mutants)
# The calls that hosts/scheduler.cc takes over.
foreach(symbol
    pthread_mutex_lock pthread_rwlock_rdlock pthread_rwlock_wrlock
    pthread_cond_wait pthread_cond_timedwait pthread_cond_signal pthread_cond_broadcast
    _ZNSt28__atomic_futex_unsigned_base19_M_futex_wait_untilEPjjbNSt6chrono8durationIlSt5ratioILl1ELl1EEEENS2_IlS3_ILl1ELl1000000000EEEE
    _ZNSt6thread15_M_start_threadESt10unique_ptrINS_6_StateESt14default_deleteIS1_EEPFvvE _ZNSt6thread4joinEv
    _ZNSt6chrono3_V212steady_clock3nowEv _ZN6belfry8RandomIdEv)
  target_link_options(belfry_hosts INTERFACE "LINKER:--wrap=${symbol}")
endforeach()
belfry_executable(belfry_sim
  SOURCES main.cc
  DEPS belfry_simulation belfry_agreement belfry_copies belfry_moves belfry_settings belfry_hosts)
if(TARGET belfry_raft)
  add_dependencies(belfry_sim belfry_raft)
endif()
belfry_test(sim_test
  SOURCES invariants_test.cc mutants_test.cc sim_test.cc
  DEPS belfry_simulation
  LABELS sim)
target_compile_definitions(sim_test PRIVATE BELFRY_SIM_SEEDS=${seeds})

math(EXPR seeds "${seeds} / 2")
belfry_test(replay_sim_test
  SOURCES replay_mirror.cc replay_mutants_test.cc replay_reader.cc replay_sim_test.cc replay_values.cc replay_world.cc
  DEPS belfry_store_memory_mutants
  LABELS sim TIMEOUT 900)
belfry_test(cluster_sim_test
  SOURCES cluster_lives.cc cluster_mutants_test.cc cluster_sim_test.cc
  DEPS belfry_cluster_mutants
  LABELS sim TIMEOUT 600)
get_target_property(sources belfry_group_dispatch BELFRY_SOURCES)
belfry_test(groups_sim_test
  SOURCES groups_sim_test.cc ${sources}
  DEPS belfry_core_mutants belfry_proto
  LABELS sim TIMEOUT 600)
foreach(test replay_sim_test cluster_sim_test groups_sim_test)
  target_compile_definitions(${test} PRIVATE BELFRY_SIM_SEEDS=${seeds})
endforeach()

# Of RocksDB's stores only a share: `./dev sim --cluster` runs as many as one likes.
math(EXPR seeds "${seeds} / 10")
belfry_test(copies_sim_test
  SOURCES copies_sim_test.cc
  DEPS belfry_copies
  LABELS sim TIMEOUT 300)
if(TARGET copies_sim_test)
  target_compile_definitions(copies_sim_test PRIVATE BELFRY_SIM_SEEDS=${seeds})
  add_dependencies(copies_sim_test belfry_raft)
endif()

belfry_test(settings_sim_test
  SOURCES settings/first_copies_test.cc settings/settings_cases_test.cc settings/settings_sim_test.cc
  DEPS belfry_settings
  LABELS sim TIMEOUT 300)
if(TARGET settings_sim_test)
  target_compile_definitions(settings_sim_test PRIVATE BELFRY_SIM_SEEDS=${seeds})
endif()

math(EXPR seeds "${seeds} / 4")
belfry_test(moves_sim_test
  SOURCES holders_sim_test.cc moves/moves_sim_test.cc
  DEPS belfry_moves
  LABELS sim TIMEOUT 300)
if(TARGET moves_sim_test)
  target_compile_definitions(moves_sim_test PRIVATE BELFRY_SIM_SEEDS=${seeds})
endif()

belfry_test(hosts_sim_test
  SOURCES hosts/hosts_sim_test.cc
  DEPS belfry_hosts
  LABELS sim TIMEOUT 600)
if(TARGET hosts_sim_test)
  target_compile_definitions(hosts_sim_test PRIVATE BELFRY_SIM_SEEDS=8)
  add_dependencies(hosts_sim_test belfry_raft)
endif()
