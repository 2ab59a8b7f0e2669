# SPDX-License-Identifier: Apache-2.0
# The pure parts, for the unit tests.
belfry_library(belfry_cli_core
  SOURCES connection/admin_problem.cc text/amount_text.cc backup/backup_manifest.cc output/cluster_report.cc
          options/command_line.cc options/command_reference.cc options/command_tree.cc options/completion.cc
          connection/connect_problem.cc options/connection_options.cc options/contexts.cc output/delivery_report.cc
          output/disk_report.cc text/display_width.cc output/event_format.cc backup/file_copy.cc output/group_report.cc
          options/inspection_commands.cc text/json_writer.cc output/loss_tally.cc options/manual_page.cc
          output/node_change.cc output/node_report.cc options/option_values.cc options/other_words.cc
          terminal/progress.cc output/pub_summary.cc output/rights_report.cc output/session_report.cc
          options/start_text.cc terminal/style.cc terminal/table.cc text/text.cc text/text_lines.cc top/top_view.cc
          output/prefix_report.cc output/publisher_report.cc output/topic_report.cc output/value_format.cc
  DEPS belfry_common belfry_load belfry_proto belfry_topic belfry_topic_order belfry_version_line fmt::fmt CLI11::CLI11)
# The client library's plain structs; nothing of it is linked here.
target_include_directories(belfry_cli_core PUBLIC "${PROJECT_SOURCE_DIR}/client-lib/include")

# Needs the client library, which not every program with these parts links.
belfry_library(belfry_idle_executor SOURCES connection/idle_executor.cc)
target_include_directories(belfry_idle_executor PUBLIC "${PROJECT_SOURCE_DIR}/client-lib/include")

belfry_library(belfry_cli_channel SOURCES connection/channel.cc DEPS belfry_cli_core belfry_rpc)

belfry_executable(belfry_cli
  SOURCES connection/admin.cc backup/backup.cc backup/backup_broker.cc backup/backup_copy.cc backup/belfryd_process.cc
          bench/bench_door.cc bench/bench_run.cc bench/broker_cpu.cc connection/client_setup.cc commands/cluster.cc
          commands/complete.cc commands/context.cc commands/disk.cc commands/fetch.cc commands/get.cc
          commands/groups.cc terminal/interrupt.cc connection/lasting_client.cc terminal/list_printer.cc
          top/live_terminal.cc main.cc commands/members.cc terminal/password.cc terminal/patient_output.cc
          terminal/printer.cc commands/pub.cc commands/publishers.cc commands/put.cc terminal/question.cc
          commands/recover.cc bench/replay_bench.cc commands/request.cc backup/restore.cc backup/restored_keys.cc
          backup/restored_topics.cc backup/adopt.cc commands/first_replicas.cc commands/rights.cc commands/sessions.cc
          terminal/standard_input.cc commands/status.cc commands/sub.cc commands/subscriptions.cc top/top.cc
          top/top_feed.cc commands/topic_delete.cc commands/topic_settings.cc commands/topics.cc commands/wait.cc
  DEPS belfry_cli_channel belfry_cli_core belfry_idle_executor belfry_load_client belfry::client belfry_rpc belfry_crypt)
set_target_properties(belfry_cli PROPERTIES OUTPUT_NAME belfry)

# Man page and completion, made at build time from the tree of commands.
if(BELFRY_INSTALL)
  belfry_executable(belfry_pages SOURCES pages_main.cc DEPS belfry_cli_core)
  set(folder "${PROJECT_BINARY_DIR}/man")
  add_custom_command(OUTPUT "${folder}/belfry.1" "${folder}/belfry.bash" "${folder}/_belfry" "${folder}/belfry.fish"
    COMMAND ${CMAKE_COMMAND} -E make_directory "${folder}"
    COMMAND belfry_pages "${folder}" DEPENDS belfry_pages VERBATIM)
  add_custom_target(belfry_made_pages DEPENDS "${folder}/belfry.1" "${folder}/belfry.bash")
  # Whoever builds the command can install it.
  add_dependencies(belfry_cli belfry_made_pages)
endif()
