# SPDX-License-Identifier: Apache-2.0
# Two parts: belfry_client_core, all of it, which unit tests link; and belfry_client, the shared library that users link.

# The messages once more, as protobuf "lite": no descriptors, so a process may hold this library and its own
# generated code of the same .proto files without registering them twice, which aborts. Symbols stay hidden.
set(lite_dir "${CMAKE_CURRENT_BINARY_DIR}/lite")
set(lite_stem "${lite_dir}/belfry/v1/broker.pb")
add_custom_command(
  OUTPUT "${lite_stem}.cc" "${lite_stem}.h"
  COMMAND ${CMAKE_COMMAND} -E make_directory "${lite_dir}"
  COMMAND protobuf::protoc "--cpp_out=lite:${lite_dir}" -I "${PROJECT_SOURCE_DIR}/proto"
          belfry/v1/broker.proto
  DEPENDS "${PROJECT_SOURCE_DIR}/proto/belfry/v1/broker.proto" VERBATIM)
add_library(belfry_client_proto STATIC "${lite_stem}.cc")
target_include_directories(belfry_client_proto SYSTEM PUBLIC "${lite_dir}")
target_link_libraries(belfry_client_proto PUBLIC protobuf::libprotobuf-lite)

# The one public header that is made: the version stands in the project's CMakeLists.txt.
set(client_headers "${CMAKE_CURRENT_BINARY_DIR}/include")
configure_file(include/belfry/version.h.in "${client_headers}/belfry/version.h" @ONLY)

# Its symbols are hidden, and those of the precompiled headers are not.
set(belfry_precompiled "")
belfry_library(belfry_client_core
  SOURCES
    src/async_reads.cc
    src/callback_runner.cc
    src/claim.cc
    src/client.cc
    src/client_core.cc
    src/client_core_ending.cc
    src/client_core_events.cc
    src/client_core_parts.cc
    src/client_core_subscriptions.cc
    src/client_identity.cc
    src/client_reads.cc
    src/connect_failure.cc
    src/connection_options.cc
    src/contact.cc
    src/direct_calls.cc
    src/ensure_topics.cc
    src/error.cc
    src/event_queue.cc
    src/executor.cc
    src/fanout_table.cc
    src/file_position_store.cc
    src/frames.cc
    src/gap_merge.cc
    src/group_wire.cc
    src/group_worker.cc
    src/held_values.cc
    src/fetch_connection.cc
    src/history_call.cc
    src/history_read.cc
    src/history_reader.cc
    src/library_part.cc
    src/local_subscription.cc
    src/login.cc
    src/login_caller.cc
    src/loop_runner.cc
    src/loop_threads.cc
    src/message.cc
    src/mirror.cc
    src/mirror_table.cc
    src/network_loop.cc
    src/options_check.cc
    src/position_saver.cc
    src/positions_json.cc
    src/protobuf_check.cc
    src/publish_encoding.cc
    src/publish_queue.cc
    src/publish_retries.cc
    src/record.cc
    src/replay_progress.cc
    src/requests.cc
    src/serving.cc
    src/session_call.cc
    src/session_machine.cc
    src/step_timer.cc
    src/strand_set.cc
    src/subscription.cc
    src/subscription_ledger.cc
    src/timer_thread.cc
    src/tls_files.cc
    src/topic_position_store.cc
  DEPS belfry_common belfry_topic belfry_wire belfry_rpc belfry_client_proto ${CMAKE_DL_LIBS})
target_include_directories(belfry_client_core PUBLIC "${CMAKE_CURRENT_SOURCE_DIR}/include" "${client_headers}")

add_library(belfry_client SHARED src/older_libstdcxx.cc src/on_load.cc src/version.cc)
add_library(belfry::client ALIAS belfry_client)
target_include_directories(belfry_client
  PUBLIC "$<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include;${client_headers}>")
target_compile_features(belfry_client PUBLIC cxx_std_20)
target_link_libraries(belfry_client PRIVATE "$<LINK_LIBRARY:WHOLE_ARCHIVE,belfry_client_core>" belfry_warnings)
set_target_properties(belfry_client PROPERTIES
  LINKER_LANGUAGE CXX
  # Until 1.0, structs grow with each minor version. The file has no longer name, because 0.6.0 installed
  # libbelfry_client.so.0.6.0 under the soname 0.1, and its programs must not load this one.
  SOVERSION "${PROJECT_VERSION_MAJOR}.${PROJECT_VERSION_MINOR}"
  EXPORT_NAME client
  LINK_DEPENDS "${CMAKE_CURRENT_SOURCE_DIR}/belfry_client.map")
target_link_options(belfry_client PRIVATE
  "-Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/belfry_client.map" -Wl,--as-needed
  -Wl,--no-undefined
  # A name lookup cannot be interrupted, so its thread may outlive a plugin that is unloaded.
  -Wl,-z,nodelete
  # protobuf_check.cc reads this table.
  -Wl,--hash-style=gnu)
# belfry/export.h refuses programs with another standard library than the library's.
include(CheckCXXSourceCompiles)
check_cxx_source_compiles("#include <string>\nint main() { static_assert(_GLIBCXX_USE_CXX11_ABI); }" BELFRY_HAS_USUAL_STDLIB)
if(NOT BELFRY_HAS_USUAL_STDLIB)
  target_compile_definitions(belfry_client_core PUBLIC BELFRY_OTHER_STDLIB)
  target_compile_definitions(belfry_client PUBLIC BELFRY_OTHER_STDLIB)
endif()

# Hidden but for BELFRY_API, so that the version script has only those left to let out.
set_target_properties(belfry_client_core belfry_client_proto belfry_client PROPERTIES
  CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON)

if(NOT BELFRY_CLIENT_ONLY)
  add_subdirectory(examples)
endif()
