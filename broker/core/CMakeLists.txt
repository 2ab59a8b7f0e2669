# SPDX-License-Identifier: Apache-2.0
# The pure core: no nghttp2, Asio, protobuf or store is linked here, so that simulation can drive it.
belfry_library(belfry_core
  SOURCES message/delivery_timer.cc message/gap.cc message/idempotency_key.cc message/memory_budget.cc message/memory_pools.cc message/message_encoder.cc message/parcel_builder.cc message/record.cc
          message/record_group.cc message/record_run.cc message/value_change.cc
          node/interest_entry.cc node/interest_table.cc node/session_directory.cc
          routing/fanout.cc routing/key_parking.cc routing/outbox.cc routing/outboxes.cc
          routing/router.cc routing/subscription.cc
          replay/message_log.cc replay/record_batch.cc replay/replay_beginning.cc replay/replay_lane.cc
          replay/replay_lane_checkpoints.cc replay/replay_lane_cursors.cc replay/replay_lane_losses.cc
          replay/far_reader.cc replay/last_messages.cc replay/late_records.cc replay/read_gate.cc replay/replay_lanes.cc
          publishing/append_waiter.cc publishing/catalog_cache.cc publishing/identity_headers.cc publishing/ingress.cc
          publishing/publish.cc publishing/publisher_ledger.cc publishing/topic_ledger.cc
          session/leftovers.cc session/live_lane.cc session/memory_shedding.cc session/sent_frames.cc session/session.cc
          session/session_connections.cc session/session_publishes.cc session/session_replay.cc session/sessions.cc
          session/move_in.cc session/move_out.cc session/outgoing_moves.cc session/standbys.cc session/topic_shares.cc
          batch_publisher.cc broker.cc commit_dispatcher.cc history.cc node_news.cc routing_fence.cc
  DEPS belfry_common belfry_rights belfry_topic belfry_wire absl::btree absl::flat_hash_map
       absl::flat_hash_set OpenSSL::Crypto)
