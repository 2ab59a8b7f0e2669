# SPDX-License-Identifier: Apache-2.0
belfry_test(cli_test
  SOURCES admin_report_test.cc amount_text_test.cc cluster_report_test.cc command_line_test.cc completion_test.cc
          display_width_test.cc event_format_test.cc file_copy_test.cc json_writer_test.cc leader_watch_test.cc
          loss_tally_test.cc manual_page_test.cc node_change_test.cc option_values_test.cc other_words_test.cc problem_test.cc progress_test.cc
          report_test.cc rights_report_test.cc start_text_test.cc table_test.cc text_lines_test.cc text_test.cc
          top_view_test.cc value_format_test.cc
  DEPS belfry_cli_core belfry_client_core
  LABELS unit)
belfry_test(idle_executor_test
  THREADS idle_executor_test.cc
  DEPS belfry_idle_executor belfry_client_core
  LABELS unit)
