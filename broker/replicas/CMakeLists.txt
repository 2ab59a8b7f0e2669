# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_replicas
  SOURCES group_bootstrap.cc group_recovery.cc known_groups.cc leader_balancer.cc led_topics.cc lost_groups.cc
          stale_disk_detector.cc former_leaders.cc leader_transfers.cc member_tracker.cc node_members.cc
          raft_outbox.cc replica_host.cc shared_topics.cc remote/wanted_placement.cc moves/arriving_logs.cc
          moves/leaving_logs.cc moves/waiting_appends.cc settings/ballots.cc settings/change_effects.cc
          settings/change_rounds.cc settings/config_file_topics.cc settings/default_replicas.cc settings/bootstrap.cc
          settings/storage_node_rules.cc settings/lease_list.cc settings/node_leases.cc settings/led_log_settings.cc
          settings/local_settings.cc settings/open_commands.cc settings/participants.cc settings/settings_commit.cc
          settings/voter.cc settings/settings_changes.cc settings/settings_exchange.cc settings/shared_settings.cc
          settings/shared_settings_file.cc
  DEPS belfry_api belfry_cluster belfry_config belfry_observability belfry_replicas_disk belfry_replicas_remote
       belfry_store_catalog)
