# SPDX-License-Identifier: Apache-2.0
belfry_test(frontend_redis_test
  SOURCES client_test.cc conversation_test.cc reply_line_test.cc request_reader_test.cc
          command_advice_test.cc refused_commands_test.cc
          commands_upstream_test.cc reply_scanner_test.cc upstream_greeting_test.cc
          upstream_publisher_test.cc upstream_relay_test.cc upstream_watch_test.cc relay_choice_test.cc
  DEPS belfry_frontend_redis belfry_store_memory rapidcheck rapidcheck_gtest
  LABELS unit)
