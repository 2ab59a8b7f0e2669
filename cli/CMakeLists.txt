# SPDX-License-Identifier: Apache-2.0
# The pure parts, for the unit tests.
belfry_library(belfry_cli_core
  SOURCES admin_problem.cc amount_text.cc backup_manifest.cc cluster_report.cc command_line.cc command_reference.cc
          command_tree.cc completion.cc connect_problem.cc connection_options.cc contexts.cc delivery_report.cc
          disk_report.cc display_width.cc event_format.cc file_copy.cc
          group_report.cc inspection_commands.cc json_writer.cc loss_tally.cc manual_page.cc node_change.cc node_report.cc option_values.cc other_words.cc progress.cc
          pub_summary.cc rights_report.cc session_report.cc start_text.cc style.cc table.cc text.cc text_lines.cc top_view.cc
          prefix_report.cc publisher_report.cc topic_report.cc value_format.cc
  DEPS belfry_common belfry_load belfry_proto belfry_topic belfry_topic_order belfry_version_line fmt::fmt CLI11::CLI11)
# The client library's plain structs; nothing of it is linked here.
target_include_directories(belfry_cli_core PUBLIC "${PROJECT_SOURCE_DIR}/client-lib/include")

# Needs the client library, which not every program with these parts links.
belfry_library(belfry_idle_executor SOURCES idle_executor.cc)
target_include_directories(belfry_idle_executor PUBLIC "${PROJECT_SOURCE_DIR}/client-lib/include")

belfry_executable(belfry_cli
  SOURCES admin.cc backup.cc backup_broker.cc backup_copy.cc belfryd_process.cc bench_door.cc bench_run.cc broker_cpu.cc channel.cc client_setup.cc cluster.cc complete.cc context.cc
          disk.cc fetch.cc get.cc groups.cc interrupt.cc lasting_client.cc list_printer.cc
          live_terminal.cc main.cc members.cc password.cc patient_output.cc printer.cc pub.cc publishers.cc put.cc question.cc recover.cc replay_bench.cc request.cc restore.cc restored_keys.cc restored_topics.cc rights.cc sessions.cc standard_input.cc
          status.cc sub.cc subscriptions.cc top.cc top_feed.cc topic_delete.cc topic_settings.cc topics.cc wait.cc
  DEPS belfry_cli_core belfry_idle_executor belfry_load_client belfry::client belfry_rpc belfry_crypt)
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
