# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_frontend_http
  SOURCES http_listener.cc http_server.cc same_origin.cc
  DEPS belfry_common belfry_config belfry_observability belfry_reactor belfry_rights belfry_rpc belfry_http
       belfry_workers)
