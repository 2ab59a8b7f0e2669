# SPDX-License-Identifier: Apache-2.0
# What broker and client library share.
add_subdirectory(reactor)
add_subdirectory(rpc)
add_subdirectory(stream)
if(NOT BELFRY_CLIENT_ONLY)
  add_subdirectory(http)
endif()
