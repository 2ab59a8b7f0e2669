# SPDX-License-Identifier: Apache-2.0
belfry_embed_page(page_source HEADER broker/frontend/http/page.h NAMESPACE belfry::frontend::http
  FILES page/index.html page/status.js page/status.css page/icon.svg)
belfry_library(belfry_frontend_http
  SOURCES http_listener.cc http_server.cc "${page_source}"
  DEPS belfry_common belfry_observability belfry_reactor belfry_rights belfry_rpc belfry_http belfry_store_memory)
