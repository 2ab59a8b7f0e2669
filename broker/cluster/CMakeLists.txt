# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_cluster
  SOURCES calling.cc clock_comparison.cc dialled.cc interest_feed.cc link_queue.cc looks.cc membership.cc mesh.cc
          mesh_moves.cc mesh_regions.cc move_receiver.cc move_sender.cc peer_interest.cc reachable_address.cc receiving_link.cc sending_link.cc trunk.cc
          wire/move_messages.cc wire/records_frame.cc wire/zstd.cc
  DEPS belfry_common belfry_config belfry_core belfry_proto belfry_rpc PkgConfig::ZSTD)
