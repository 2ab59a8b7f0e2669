# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_http
  SOURCES version_detector.cc gzip.cc http1_server_connection.cc http1_parser.cc http2_server_connection.cc
          http2_request.cc paced_output.cc query.cc request_builder.cc response.cc websocket.cc
  DEPS belfry_reactor belfry_rpc belfry_stream belfry_llhttp belfry_wslay absl::strings OpenSSL::Crypto)
