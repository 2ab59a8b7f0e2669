# SPDX-License-Identifier: Apache-2.0
belfry_test(frontend_web_test
  SOURCES ended_requests_test.cc http2_server_connection_test.cc mercure_test.cc sender_page_test.cc stream_position_test.cc
          token_cookie_test.cc
  DEPS belfry_frontend_web belfry_store_memory belfry_test_support
  LABELS unit)
