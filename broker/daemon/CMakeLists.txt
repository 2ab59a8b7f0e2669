# SPDX-License-Identifier: Apache-2.0
belfry_executable(belfryd
  SOURCES advertised_address.cc application.cc certificate_renewal.cc certificate_validity.cc command_line.cc config_warnings.cc disk_use.cc connection_limit_watch.cc
          control_group.cc data_dir_guard.cc dev_mode.cc logins.cc machine_share.cc memory_report.cc memory_watch.cc metrics_listener.cc
          node_backup.cc node_metrics.cc node_meter.cc ports_file.cc redis_listener.cc redis_metrics.cc redis_upstream.cc reload_socket.cc settings_in_force.cc
          service_paths.cc signals.cc start_check.cc store_host.cc store_metrics.cc systemd_notify.cc watchdog.cc web_listener.cc main.cc
  DEPS belfry_config belfry_observability belfry_auth belfry_core belfry_frontend_console belfry_frontend_grpc belfry_frontend_http
       belfry_frontend_redis belfry_frontend_web belfry_groups belfry_peers belfry_reactors belfry_rpc belfry_store belfry_store_catalog
       belfry_version_line CLI11::CLI11 PkgConfig::SYSTEMD)
add_dependencies(belfryd belfry_raft)
