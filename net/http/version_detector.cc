// SPDX-License-Identifier: Apache-2.0
#include "net/http/version_detector.h"

#include <memory>
#include <utility>

#include "net/http/http1_server_connection.h"
#include "net/http/http2_server_connection.h"

namespace belfry::http {
namespace {

constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

}  // namespace

VersionDetector::VersionDetector(const ConnectionContext& context, stream::Connection& connection)
    : context_(context), connection_(connection) {
  connection_.LeaveBy(connection_.reactor().now() + kRequestTime);
}

void VersionDetector::OnInput(std::string_view bytes) {
  bytes_ += bytes;
  // Wait for more bytes while the input could still become the HTTP/2 preface.
  if (bytes_.size() < kPreface.size() && kPreface.starts_with(bytes_)) return;
  std::unique_ptr<stream::Talk> client;
  if (bytes_.starts_with(kPreface)) {
    client = std::make_unique<Http2ServerConnection>(context_, connection_);
  } else {
    client = std::make_unique<Http1ServerConnection>(context_, connection_);
  }
  connection_.GoOnWith(std::move(client), std::move(bytes_));
}

void VersionDetector::GoAway() {
  ending_ = true;
  connection_.Send();
}

}  // namespace belfry::http
