# SPDX-License-Identifier: Apache-2.0
# linux/tcp.h and netinet/tcp.h, which others include, do not go together.
set_source_files_properties(path_watch.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
belfry_library(belfry_rpc
  SOURCES byte_chain.cc
          call_stream.cc
          certificate_name.cc
          client_connection.cc
          client_stream.cc
          connection_host.cc
          connection_seat.cc
          connection_timeouts.cc
          direct_frames.cc
          flood_guard.cc
          grpc_status.cc
          grpc_timeout.cc
          gzip.cc
          http2_callbacks.cc
          http2_connection.cc
          http2_session.cc
          http2_stream.cc
          message_reader.cc
          metadata.cc
          path_watch.cc
          relayed_call.cc
          request_head.cc
          response_head.cc
          server.cc
          server_stream.cc
          service_table.cc
          socket_transport.cc
          tls_context.cc
          tls_transport.cc
  DEPS belfry_reactor belfry_common PkgConfig::NGHTTP2 OpenSSL::SSL ZLIB::ZLIB)

# Methods in terms of protobuf messages, for servers: applications that embed the client do not need it.
if(NOT BELFRY_CLIENT_ONLY)
  belfry_library(belfry_typed_methods SOURCES typed_method.cc DEPS belfry_rpc protobuf::libprotobuf)
endif()
