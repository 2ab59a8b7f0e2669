// SPDX-License-Identifier: Apache-2.0
//
// A client's connection to the HTTP listener, without the listener.
//
// Threads: Confined to the test.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "broker/frontend/pusher/service.h"
#include "broker/frontend/web/request_handler.h"
#include "net/http/version_detector.h"
#include "tests/support/api_context.h"
#include "tests/support/hand_driven_connection.h"
#include "tests/support/hand_driven_node.h"

namespace belfry::test {

class WebConnection final : public HandDrivenConnection {
 public:
  // To the first reactor of the node.
  explicit WebConnection(HandDrivenNode& node)
      : api_(node),
        context_{{api_.context.request_bytes_max,
                  std::bind_front(&frontend::web::OpenClient, std::cref(web_), std::ref(lines_))},
                 {reactor(), &no_methods_, limits_, counters_, callbacks_, {}}} {
    Start();
  }
  ~WebConnection() { Close(); }

  // Before the client sends anything.
  void ServePusher(const config::Config& config) {
    api_.context.reactors = {&reactor()};
    web_.pusher = &pusher_.emplace(api_.context, frontend::pusher::Service::Sources());
    pusher_->Prepare(config).value()();
  }

 private:
  std::unique_ptr<stream::Talk> Open(stream::Connection& connection) override {
    return std::make_unique<http::VersionDetector>(context_, connection);
  }

  ApiContext api_;
  std::optional<frontend::pusher::Service> pusher_;
  frontend::web::WebContext web_{api_.context};
  frontend::web::SharedEventLines lines_{reactor()};
  const rpc::ServiceTable no_methods_;
  const rpc::ConnectionLimits limits_;
  rpc::ConnectionCounters counters_;
  const rpc::Http2Callbacks callbacks_{limits_};
  const http::ConnectionContext context_;
};

}  // namespace belfry::test
