# SPDX-License-Identifier: Apache-2.0
belfry_test(config_test
  SOURCES address_test.cc conf_file_test.cc default_node_id_test.cc key_table_test.cc load_test.cc print_test.cc
          reload_test.cc spellings_test.cc topic_rules_test.cc user_tables_test.cc validate_test.cc value_text_test.cc
  DEPS belfry_config belfry_places rapidcheck rapidcheck_gtest
  LABELS unit)
