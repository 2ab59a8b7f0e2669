# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_replicas_remote
  SOURCES group_routes.cc log_requests.cc log_service.cc remote_log.cc shard_map.cc shared_logs.cc
  DEPS belfry_cluster belfry_common belfry_core belfry_proto)
