# SPDX-License-Identifier: Apache-2.0
# The pure part, for `belfry bench` and the comparison alike.
belfry_library(belfry_load
  SOURCES load/histogram.cc load/plan.cc load/publisher.cc load/replay_plan.cc load/replay_result.cc
          load/replay_run.cc load/result.cc load/run.cc load/settlements.cc load/tally.cc
  DEPS belfry_common fmt::fmt)

belfry_library(belfry_load_client
  SOURCES load/belfry_door.cc load/belfry_replay.cc load/belfry_system.cc
  DEPS belfry_load belfry::client)
# Only `./dev bench` and `./dev test --long` need it: without the packages of [bench] it is not built.
if(TARGET PkgConfig::HIREDIS AND TARGET PkgConfig::NATS)
  set(sources idle_clients.cc main.cc nats_connect.cc nats_replay.cc nats_system.cc process_cpu.cc readers.cc
              redis_connection.cc redis_publisher.cc redis_replay.cc redis_subscribers.cc redis_system.cc
              result_load.cc small_load.cc web_system.cc)
  # Two systems of one kind have the same helpers.
  set_source_files_properties(${sources} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
  belfry_executable(belfry_peer_bench SOURCES ${sources}
    DEPS belfry_load_client CLI11::CLI11 PkgConfig::HIREDIS PkgConfig::NATS)
  belfry_executable(belfry_presence_bench SOURCES nats_connect.cc presence_main.cc redis_connection.cc small_load.cc
    DEPS belfry_load belfry::client CLI11::CLI11 PkgConfig::HIREDIS PkgConfig::NATS)
  belfry_executable(belfry_counts_bench SOURCES counts_main.cc nats_connect.cc redis_connection.cc small_load.cc
    DEPS belfry_load belfry::client CLI11::CLI11 PkgConfig::HIREDIS PkgConfig::NATS)
  add_dependencies(belfry_benchmarks belfry_peer_bench belfry_presence_bench belfry_counts_bench)
  if(TARGET PkgConfig::RABBITMQ)
    belfry_executable(belfry_groups_bench SOURCES groups_main.cc nats_connect.cc redis_connection.cc small_load.cc
      DEPS belfry_load belfry::client CLI11::CLI11 PkgConfig::HIREDIS PkgConfig::NATS PkgConfig::RABBITMQ)
    add_dependencies(belfry_benchmarks belfry_groups_bench)
  endif()
endif()

if(BELFRY_GRPC)
  # GCC refuses the precompiled headers with the flags of grpc++.
  set(belfry_precompiled "")
  belfry_executable(belfry_grpcpp_server SOURCES grpc/server_main.cc DEPS belfry_common belfry_proto gRPC::grpc++)
  belfry_executable(belfry_grpc_bench SOURCES grpc/load_main.cc process_cpu.cc
    DEPS belfry_common belfry_proto CLI11::CLI11 gRPC::grpc++)
  add_dependencies(belfry_benchmarks belfry_grpcpp_server belfry_grpc_bench)
endif()
