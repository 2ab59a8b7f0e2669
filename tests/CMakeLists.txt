# SPDX-License-Identifier: Apache-2.0
# Most of a test run is compiling tests, which run for a moment. The product keeps its own flags.
add_compile_options(-Og)
# Every test program is linked in each new clone: a compiler cache keeps no programs.
find_program(MOLD mold)
if(MOLD)
  # Debian 13's mold cannot parse the linker script with which GCC 16 adds libatomic.
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=mold BELFRY_MOLD_LINKS)
  if(BELFRY_MOLD_LINKS)
    add_link_options(-fuse-ld=mold)
  endif()
endif()
# For test code that is compiled with -O2. GCC crashes on headers that were precompiled at another level, as those of a
# sanitizer's build are.
if(NOT BELFRY_SANITIZE)
  set(belfry_o2_headers belfry_headers)
endif()
# GoogleTest defines it for the targets that link it; the others share the precompiled header.
add_compile_definitions(GTEST_HAS_PTHREAD=1)
belfry_precompile(belfry_test_headers HEADERS <gmock/gmock.h> <gtest/gtest.h>)
add_subdirectory(support)
if(BELFRY_MUTANTS)
  add_subdirectory(sim)
  belfry_test(store_mutants_test SOURCES fault/store_mutants_test.cc fault/loop_disk.cc
    DEPS belfry_store belfry_test_support
    LABELS fault)
  return()
endif()
add_subdirectory(unit)
add_subdirectory(contract)
# Nothing for ThreadSanitizer, whose preset leaves grpc++ out: real processes, and targets of one thread.
if(BELFRY_GRPC)
  add_subdirectory(sim)
  add_subdirectory(fuzz)
  add_subdirectory(integration)
  add_subdirectory(fault)
  add_subdirectory(fleet)
  add_subdirectory(scripts)
endif()
