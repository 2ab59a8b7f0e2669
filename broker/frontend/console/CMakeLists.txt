# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_frontend_console
  SOURCES console_api.cc console_call.cc row_writer.cc tail_sampler.cc
  DEPS belfry_frontend_admin belfry_frontend_http belfry_proto belfry_topic_order belfry_typed_methods belfry_wire)
