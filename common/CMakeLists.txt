# SPDX-License-Identifier: Apache-2.0
configure_file(version.h.in "${PROJECT_BINARY_DIR}/generated/common/version.h" @ONLY)

belfry_library(belfry_common
  SOURCES authorization.cc broker_url.cc check.cc clock.cc connect_failure.cc error_code.cc ip_address.cc json_string.cc
          percent_encoding.cc quantity.cc random_id.cc rfc3339.cc saved_text.cc setting_file.cc spelling.cc url.cc wall_history.cc
  DEPS absl::status absl::statusor absl::strings fmt::fmt Threads::Threads)
target_include_directories(belfry_common PUBLIC "${PROJECT_BINARY_DIR}/generated")

# A library of its own, so that a commit compiles one small file again.
if(NOT BELFRY_CLIENT_ONLY)
  set(commit "")
  find_program(GIT git)
  if(GIT AND EXISTS "${PROJECT_SOURCE_DIR}/.git")
    execute_process(COMMAND "${GIT}" rev-parse --short=7 HEAD WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
      OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  endif()
  add_library(belfry_version_line STATIC version_line.cc)
  target_compile_definitions(belfry_version_line PRIVATE "BELFRY_COMMIT=\"${commit}\"")
  target_include_directories(belfry_version_line PUBLIC "${PROJECT_SOURCE_DIR}" PRIVATE "${PROJECT_BINARY_DIR}/generated")
  target_link_libraries(belfry_version_line PRIVATE belfry_warnings)
endif()

if(NOT BELFRY_CLIENT_ONLY)
  belfry_library(belfry_workers SOURCES workers.cc DEPS belfry_common)
  add_subdirectory(admin)
endif()
add_subdirectory(topic)
add_subdirectory(wire)
