# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_config
  SOURCES address.cc default_node_id.cc environment.cc ignored_settings.cc kept_node_id.cc key_table.cc key_value.cc list_check.cc load.cc
          origin.cc peer_access.cc print.cc reload.cc toml_entries.cc topic_tables.cc upstream_url.cc user_rules.cc validate.cc value_text.cc
  DEPS belfry_common belfry_topic absl::strings tomlplusplus::tomlplusplus)
