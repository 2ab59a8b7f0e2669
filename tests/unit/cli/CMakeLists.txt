# SPDX-License-Identifier: Apache-2.0
belfry_test(cli_test
  SOURCES output/admin_report_test.cc text/amount_text_test.cc output/cluster_report_test.cc
          options/command_line_test.cc options/completion_test.cc text/display_width_test.cc output/event_format_test.cc
          backup/file_copy_test.cc text/json_writer_test.cc commands/leader_watch_test.cc output/loss_tally_test.cc
          options/manual_page_test.cc output/node_change_test.cc options/option_values_test.cc
          options/other_words_test.cc connection/problem_test.cc terminal/progress_test.cc output/report_test.cc
          output/rights_report_test.cc options/start_text_test.cc terminal/table_test.cc text/text_lines_test.cc
          text/text_test.cc top/top_view_test.cc output/value_format_test.cc
  DEPS belfry_cli_core belfry_client_core
  LABELS unit)
belfry_test(idle_executor_test
  THREADS connection/idle_executor_test.cc
  DEPS belfry_idle_executor belfry_client_core
  LABELS unit)
belfry_test(cli_channel_test
  THREADS connection/channel_test.cc
  DEPS belfry_cli_channel belfry_client_core belfry_test_support
  LABELS unit)
