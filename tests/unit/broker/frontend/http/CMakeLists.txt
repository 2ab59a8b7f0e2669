# SPDX-License-Identifier: Apache-2.0
belfry_test(frontend_http_test
  SOURCES same_origin_test.cc
  THREADS http_server_test.cc plain_http_client.cc
  DEPS belfry_frontend_console belfry_frontend_http
  LABELS unit)
