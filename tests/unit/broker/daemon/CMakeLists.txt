# SPDX-License-Identifier: Apache-2.0
belfry_test(daemon_parts_test
  SOURCES connection_limit_watch_test.cc control_group_test.cc systemd_notify_test.cc
  DEPS belfry_daemon
  LABELS unit)

# The sources themselves: ThreadSanitizer's build would need the whole broker for the library. A log in memory stands
# for the one on disk.
belfry_test(store_host_test
  THREADS store_host_test.cc ${PROJECT_SOURCE_DIR}/broker/daemon/store_host.cc
          ${PROJECT_SOURCE_DIR}/broker/daemon/store_metrics.cc
  DEPS belfry_config belfry_observability belfry_frontend_grpc belfry_store_catalog
  LABELS unit)
