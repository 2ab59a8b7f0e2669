# SPDX-License-Identifier: Apache-2.0
cmake_minimum_required(VERSION 4.4)
project(belfry_grpc_example LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 23)

find_package(belfry REQUIRED COMPONENTS grpc)

foreach(program publish follow)
  add_executable(${program} ${program}.cc)
  target_link_libraries(${program} PRIVATE belfry::grpc)
endforeach()
