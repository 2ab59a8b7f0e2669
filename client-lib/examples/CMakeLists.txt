# SPDX-License-Identifier: Apache-2.0
# One file, one idea each, under 60 lines: for reading. room_server is a whole application.
foreach(example hello chat_room many_topics live_dashboard graceful_shutdown await_publish order_ledger shared_state room_server)
  belfry_executable(${example} SOURCES ${example}.cc DEPS belfry::client)
  # A tutorial's names are not for everybody's path.
  set_target_properties(${example} PROPERTIES RUNTIME_OUTPUT_DIRECTORY "${CMAKE_BINARY_DIR}/bin/examples")
  if(BELFRY_TESTS)
    add_dependencies(belfry_scripted ${example})
  endif()
endforeach()
target_include_directories(room_server SYSTEM PRIVATE "${ASIO_INCLUDE_DIR}")
# GCC inlines only the operator delete of Asio's coroutine frames, and takes its free() for a mismatch.
target_compile_options(room_server PRIVATE -Wno-mismatched-new-delete)
