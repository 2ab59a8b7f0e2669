# SPDX-License-Identifier: Apache-2.0
belfry_test(frontend_console_test
  SOURCES tail_sampler_test.cc
  THREADS console_api_test.cc ../http/plain_http_client.cc
  DEPS belfry_frontend_console
  LABELS unit)
