# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_peers
  SOURCES clock_problems.cc cluster_host.cc cluster_metrics.cc grpc_peer_connection.cc peer_dialer.cc peer_service.cc regions.cc seed_resolver.cc
  DEPS belfry_auth belfry_cluster belfry_config belfry_observability belfry_reactors belfry_replicas belfry_rpc belfry_store_catalog)
