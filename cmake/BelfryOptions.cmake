# SPDX-License-Identifier: Apache-2.0
# What a preset chooses, and the compiler flags that follow from it.

if((CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16) OR
   (CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22))
  message(FATAL_ERROR "Belfry needs GCC 16 or Clang 22, and ${CMAKE_CXX_COMPILER} is version ${CMAKE_CXX_COMPILER_VERSION}. "
                      "Set CC and CXX to a newer compiler, and remove ${CMAKE_BINARY_DIR}; see docs/start/build.md.")
endif()
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# Belfry has no modules, and the scan would preprocess every source once more.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bin")
# As a part of another project (FetchContent, add_subdirectory) this one is its client library.
if(PROJECT_IS_TOP_LEVEL)
  set(belfry_is_part OFF)
else()
  set(belfry_is_part ON)
endif()
include(BelfrySetting)
belfry_setting(BELFRY_WERROR BOOL OFF "Treat warnings as errors, for development and CI")
option(BELFRY_CLIENT_ONLY "Build the client library alone" ${belfry_is_part})
option(BELFRY_TESTS "Build the tests" OFF)
option(BELFRY_MUTANTS "Let tests plant bugs in the product (broker/core/node/mutant.h)" OFF)
option(BELFRY_PRECOMPILE "Precompile the headers of libraries (GCC only)" OFF)
include(CMakeDependentOption)
cmake_dependent_option(BELFRY_GRPC "Build the tests that have grpc++ as an independent peer" ON BELFRY_TESTS OFF)
option(BELFRY_FUZZ "Build the libFuzzer targets (clang only)" OFF)
option(BELFRY_INSTALL "Define install rules" ${PROJECT_IS_TOP_LEVEL})
option(BELFRY_HARDENED "Release hardening flags (checked on the ELF files by a test)" OFF)
option(BELFRY_THREAD_SAFETY "Check lock annotations (clang only)" OFF)
set(BELFRY_SANITIZE "" CACHE STRING "Value of -fsanitize for everything we compile")
if(BELFRY_CLIENT_ONLY)
  set(type Release)
  set(batch 24)
else()
  set(type RelWithDebInfo)
  set(batch 1)
endif()
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE ${type})
endif()
set(BELFRY_BATCH ${batch} CACHE STRING "How many sources one compile takes (cmake/BelfryTargets.cmake), or auto")
set(BELFRY_ALONE "" CACHE STRING "Sources that leave their batch because they are being edited, from the project root")

# What was compiled once, in any clone, is taken from ccache. For that, no path of this clone may reach the compiler, nor
# of the project that this one is a part of. The locale changes only the language of warnings.
find_program(CCACHE ccache)
if(CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # ccache does not recognise GCC behind a script named c++, and would share no precompiled header between clones.
  set(compiler_type "")
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    set(compiler_type CCACHE_COMPILERTYPE=gcc)
  endif()
  set(CMAKE_CXX_COMPILER_LAUNCHER
    env "CCACHE_BASEDIR=${CMAKE_SOURCE_DIR}" CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros,locale
    ${compiler_type} "${CCACHE}")
endif()
# Debuggers started in the source tree find the sources by these relative paths.
add_compile_options("-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.")

include(BelfryMachine)
belfry_plan_build("")
if(BELFRY_BATCH STREQUAL "auto")
  set(BELFRY_BATCH ${belfry_batch})
endif()
set(BELFRY_PLANNED_JOBS ${belfry_jobs} CACHE INTERNAL "What ./dev gives Ninja as -j")
set_property(GLOBAL APPEND PROPERTY JOB_POOLS belfry=${belfry_jobs})
# As a part of another project, Belfry leaves the number of jobs to that project.
if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_JOB_POOL_COMPILE belfry)
  set(CMAKE_JOB_POOL_LINK belfry)
  message(STATUS "Belfry: ${belfry_cores} cores and ${belfry_memory_mib} MiB of memory; "
                 "${belfry_jobs} compiles at once, in batches of ${BELFRY_BATCH} sources")
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND BELFRY_BATCH GREATER 1 AND NOT BELFRY_CLIENT_ONLY)
  if(belfry_collect_late)
    # GCC collects its garbage from 128 MiB on, and a batch is past that after its first headers.
    add_compile_options(--param=ggc-min-heapsize=1048576)
  else()
    # By default GCC lets its heap double between collections.
    add_compile_options(--param=ggc-min-expand=20)
  endif()
endif()
if(BELFRY_MUTANTS)
  add_compile_definitions(BELFRY_MUTANTS)
endif()

# Debian's Abseil includes <ciso646>, for which libstdc++ has a #warning.
add_compile_options(-Wno-cpp)

# Flags for our own code; generated code gets none of the warnings.
add_library(belfry_warnings INTERFACE)
target_compile_options(belfry_warnings INTERFACE -Wall -Wextra)
# A newer compiler or library brings new warnings, which must not stop a user.
if(BELFRY_WERROR)
  target_compile_options(belfry_warnings INTERFACE -Werror)
endif()
if(BELFRY_THREAD_SAFETY)
  target_compile_options(belfry_warnings INTERFACE -Wthread-safety -Wthread-safety-beta)
endif()

if(BELFRY_SANITIZE)
  add_compile_options(-fsanitize=${BELFRY_SANITIZE} -fno-omit-frame-pointer
                      -fno-sanitize-recover=undefined)
  add_link_options(-fsanitize=${BELFRY_SANITIZE})
  # GCC sees uninitialized values in its own <regex> and <functional> once they are instrumented.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options(-Wno-maybe-uninitialized)
  endif()
endif()

if(BELFRY_HARDENED)
  # Ubuntu's GCC predefines _FORTIFY_SOURCE.
  add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3 -D_GLIBCXX_ASSERTIONS -fstack-protector-strong
                      -fstack-clash-protection)
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|i[3-6]86")
    add_compile_options(-fcf-protection)
  endif()
  # Position independence is CMAKE_POSITION_INDEPENDENT_CODE's; the link makes it PIE for programs.
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-pie> -Wl,-z,relro,-z,now)
endif()
