# SPDX-License-Identifier: Apache-2.0
belfry_test(stream_test
  SOURCES batched_writes_test.cc silent_peer_test.cc
  DEPS belfry_stream belfry_uring
  LABELS unit)
