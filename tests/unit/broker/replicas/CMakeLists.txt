# SPDX-License-Identifier: Apache-2.0
belfry_test(replicas_test
  SOURCES group_recovery_test.cc leader_balancer_test.cc lost_groups_test.cc stale_disk_detector_test.cc node_members_test.cc
          settings/default_replicas_test.cc settings/settings_changes_test.cc settings/shared_settings_test.cc wanted_placement_test.cc
  THREADS former_leaders_test.cc led_topics_test.cc moves/arriving_logs_test.cc moves/waiting_appends_test.cc
  DEPS belfry_test_support belfry_fake_peer_network belfry_log_harness belfry_places belfry_replicas
  LABELS unit)
