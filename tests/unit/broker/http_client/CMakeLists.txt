# SPDX-License-Identifier: Apache-2.0
belfry_test(http_client_test
  SOURCES http_answer_test.cc http_get_test.cc web_address_test.cc
  DEPS belfry_http_client belfry_stream belfry_test_support
  LABELS unit)
