# SPDX-License-Identifier: Apache-2.0
# The source itself, not the library of broker/daemon: that one brings the whole broker along.
belfry_test(systemd_notify_test
  SOURCES systemd_notify_test.cc ${PROJECT_SOURCE_DIR}/broker/daemon/systemd_notify.cc
  DEPS belfry_common PkgConfig::SYSTEMD
  LABELS unit)

# So, too: without RocksDB, over a log in memory that stands for the one on disk.
belfry_test(store_host_test
  THREADS store_host_test.cc ${PROJECT_SOURCE_DIR}/broker/daemon/store_host.cc
          ${PROJECT_SOURCE_DIR}/broker/daemon/store_metrics.cc
  DEPS belfry_config belfry_observability belfry_frontend_grpc belfry_store_catalog
  LABELS unit)

belfry_test(control_group_test
  SOURCES control_group_test.cc ${PROJECT_SOURCE_DIR}/broker/daemon/control_group.cc
  LABELS unit)

belfry_test(connection_limit_watch_test
  SOURCES connection_limit_watch_test.cc ${PROJECT_SOURCE_DIR}/broker/daemon/connection_limit_watch.cc
  DEPS belfry_observability belfry_reactor
  LABELS unit)
