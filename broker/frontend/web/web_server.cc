// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/web_server.h"

#include <functional>
#include <utility>

#include "broker/frontend/web/request_handler.h"
#include "net/http/http2_server_connection.h"
#include "net/http/request_builder.h"
#include "net/http/version_detector.h"

namespace belfry::frontend::web {
namespace {

using belfry::http::RequestBuilder;

stream::Server::Options WithLimits(stream::Server::Options options) {
  options.full =
      "HTTP/1.1 503 Service Unavailable\r\ncontent-type: text/plain\r\ncontent-length: 46\r\n"
      "retry-after: 5\r\nconnection: close\r\n\r\nthis node is full; try later, or another node\n";
  options.has_reserve = true;
  return options;
}

rpc::ConnectionLimits Http2Limits() {
  return {.metadata_bytes_max = RequestBuilder::kTargetBytesMax + RequestBuilder::kHeadersBytesMax,
          .equal_streams = true};
}

}  // namespace

WebServer::WebServer(stream::Server::Options options, const WebContext& context)
    : tls_failures_(context.shared.log, context.shared.clock),
      http2_limits_(Http2Limits()),
      server_(WithLimits(std::move(options)), context.shared.reactors, *this) {
  for (reactor::Reactor* const reactor : context.shared.reactors) {
    SharedEventLines& lines = shared_lines_.emplace_back(*reactor);
    connection_contexts_.push_back(
        {{context.shared.request_bytes_max,
          std::bind_front(&OpenClient, std::cref(context), std::ref(lines))},
         {*reactor, &no_methods_, http2_limits_, http2_counters_, http2_callbacks_, {}}});
  }
}

std::unique_ptr<stream::Talk> WebServer::Open(stream::Connection& connection, size_t reactor) {
  const auto& context = connection_contexts_[reactor];
  if (connection.protocol() == "h2")
    return std::make_unique<belfry::http::Http2ServerConnection>(context, connection);
  return std::make_unique<belfry::http::VersionDetector>(context, connection);
}

void WebServer::OnTlsFailure(const stream::Connection& connection, size_t /*reactor*/,
                             const std::string& why) {
  tls_failures_.Warn("http client refused",
                     {{"address", connection.peer().address}, {"why", "TLS: " + why}});
}

}  // namespace belfry::frontend::web
