# SPDX-License-Identifier: Apache-2.0
# Figures, not tests: asserted nowhere. `./dev test --long` builds them, so that they go on compiling.
belfry_executable(core_bench SOURCES core_bench.cc DEPS belfry_core)
belfry_executable(client_bench SOURCES client_bench.cc DEPS belfry::client fmt::fmt)
belfry_executable(store_bench SOURCES store_bench.cc DEPS belfry_store)
# What `./dev bench replay`, and its test, measure the log against.
belfry_executable(rocks_bench SOURCES rocks_bench.cc DEPS belfry_store CLI11::CLI11)
belfry_executable(auth_bench SOURCES auth_bench.cc ../support/token_key.cc DEPS belfry_auth)
add_dependencies(belfry_benchmarks auth_bench client_bench core_bench rocks_bench store_bench)
