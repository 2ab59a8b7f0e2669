# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_http_client
  SOURCES http_answer.cc http_get.cc web_address.cc
  DEPS belfry_common belfry_http belfry_observability belfry_reactor belfry_rpc)
