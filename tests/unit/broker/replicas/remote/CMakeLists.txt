# SPDX-License-Identifier: Apache-2.0
belfry_test(remote_logs_test
  SOURCES group_routes_test.cc log_requests_test.cc remote_log_test.cc shard_map_test.cc
  DEPS belfry_replicas_remote belfry_fake_peer_network belfry_store_memory
  LABELS unit)
