# SPDX-License-Identifier: Apache-2.0
# Every library from outside, found once. All are Debian 12 packages (tools/debian-packages.txt).

find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
# Protobuf is found in module mode only: Debian ships no CMake config for it.
find_package(Protobuf REQUIRED)
find_package(absl CONFIG REQUIRED)
find_package(fmt CONFIG REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(ZLIB REQUIRED)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
if(BELFRY_CLIENT_ONLY)
  return()
endif()

find_package(spdlog CONFIG REQUIRED)
find_package(tomlplusplus CONFIG REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
find_package(CLI11 CONFIG REQUIRED)
find_package(prometheus-cpp CONFIG REQUIRED)
pkg_check_modules(SYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
# RocksDB::rocksdb-shared: the plain RocksDB::rocksdb is static, and wants the libraries it is made of.
find_package(RocksDB CONFIG REQUIRED)
# The clients of the brokers that Belfry is compared with; what needs them is left out without them. Their
# CMake configs in Debian 12 are broken.
pkg_check_modules(HIREDIS QUIET IMPORTED_TARGET hiredis)
pkg_check_modules(NATS QUIET IMPORTED_TARGET libnats)
pkg_check_modules(RABBITMQ QUIET IMPORTED_TARGET librabbitmq)
if(TARGET PkgConfig::HIREDIS)
  # Its _FILE_OFFSET_BITS=64 changes nothing on 64 bits, but GCC would refuse the precompiled headers.
  set_property(TARGET PkgConfig::HIREDIS PROPERTY INTERFACE_COMPILE_OPTIONS "")
endif()

if(BELFRY_GRPC)
  find_package(gRPC CONFIG REQUIRED)
endif()
if(BELFRY_TESTS OR BELFRY_FUZZ)
  find_package(GTest CONFIG REQUIRED)
endif()
if(BELFRY_TESTS)
  find_package(rapidcheck CONFIG REQUIRED)
endif()
