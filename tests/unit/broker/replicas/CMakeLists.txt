# SPDX-License-Identifier: Apache-2.0
# The sources themselves, not the library: that one brings the whole cluster along.
belfry_test(shared_settings_test
  SOURCES settings/shared_settings_test.cc ${PROJECT_SOURCE_DIR}/broker/replicas/settings/shared_settings.cc
  DEPS belfry_frontend_admin belfry_places belfry_proto belfry_store_catalog
  LABELS unit)

set(replicas ${PROJECT_SOURCE_DIR}/broker/replicas)
belfry_test(arriving_logs_test
  SOURCES wanted_copies_test.cc
  THREADS led_topics_test.cc moves/arriving_logs_test.cc moves/waiting_appends_test.cc
          ${replicas}/led_topics.cc ${replicas}/moves/arriving_logs.cc ${replicas}/moves/leaving_logs.cc
          ${replicas}/moves/waiting_appends.cc ${replicas}/remote/wanted_copies.cc
  DEPS belfry_belfryd_process belfry_cluster belfry_log_harness belfry_proto belfry_store_catalog belfry_replicas_disk
  LABELS unit)

set(settings ${PROJECT_SOURCE_DIR}/broker/replicas/settings)
belfry_test(settings_changes_test
  SOURCES settings/settings_changes_test.cc ${settings}/file_rules.cc ${settings}/founding.cc
          ${settings}/keeper_rules.cc ${settings}/participants.cc ${settings}/settings_changes.cc ${settings}/settings_exchange.cc
          ${settings}/shared_settings.cc ${PROJECT_SOURCE_DIR}/broker/replicas/remote/wanted_copies.cc
  DEPS belfry_cluster belfry_fake_peer_network belfry_frontend_admin belfry_places belfry_proto belfry_store_catalog
  LABELS unit)

belfry_test(member_marks_test
  SOURCES member_marks_test.cc ${PROJECT_SOURCE_DIR}/broker/replicas/member_marks.cc
  DEPS belfry_cluster belfry_observability belfry_proto
  LABELS unit)

belfry_test(leader_balancer_test
  SOURCES leader_balancer_test.cc ${PROJECT_SOURCE_DIR}/broker/replicas/leader_balancer.cc
  DEPS belfry_cluster belfry_proto belfry_replicas_remote
  LABELS unit)

belfry_test(node_members_test
  SOURCES node_members_test.cc ${PROJECT_SOURCE_DIR}/broker/replicas/node_members.cc
  LABELS unit)

belfry_test(lost_groups_test
  SOURCES lost_groups_test.cc ${PROJECT_SOURCE_DIR}/broker/replicas/lost_groups.cc
  DEPS belfry_proto
  LABELS unit)

belfry_test(group_recovery_test
  SOURCES group_recovery_test.cc ${PROJECT_SOURCE_DIR}/broker/replicas/group_recovery.cc
          ${PROJECT_SOURCE_DIR}/broker/replicas/lost_groups.cc
  DEPS belfry_cluster belfry_proto belfry_replicas_disk
  LABELS unit)
