# SPDX-License-Identifier: Apache-2.0
# The daemon is no library, so the tests compile the sources that they need. A log in memory stands for the one on disk.
set(daemon "${PROJECT_SOURCE_DIR}/broker/daemon")
belfry_test(daemon_parts_test
  SOURCES connection_limit_watch_test.cc control_group_test.cc systemd_notify_test.cc
          ${daemon}/connection_limit_watch.cc ${daemon}/control_group.cc ${daemon}/systemd_notify.cc
  THREADS store_host_test.cc ${daemon}/disk_use.cc ${daemon}/store_host.cc ${daemon}/store_metrics.cc
  DEPS belfry_config belfry_observability belfry_frontend_grpc belfry_store_catalog PkgConfig::SYSTEMD
  LABELS unit)
