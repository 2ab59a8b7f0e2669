# SPDX-License-Identifier: Apache-2.0
belfry_test(http_test
  SOURCES gzip_test.cc http1_parser_test.cc query_test.cc request_builder_test.cc
  DEPS belfry_http
  LABELS unit)
