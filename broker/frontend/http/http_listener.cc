// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/http/http_listener.h"

#include <pthread.h>

#include <utility>

#include "net/http/http1_server_connection.h"

namespace belfry::frontend::http {
namespace {

using belfry::http::Request;
using belfry::http::Response;

}  // namespace

class HttpListener::Exchange final : public belfry::http::Handler {
 public:
  Exchange(HttpListener& listener, stream::Connection& connection, Request request,
           belfry::http::Responder& responder)
      : listener_(listener),
        connection_(connection),
        request_(std::move(request)),
        responder_(responder) {}

  void Begin() override {
    const Site& site = listener_.site_;
    if (site.IsProbe(request_)) return responder_.Answer(site.Answer(request_).response);
    listener_.workers_.Post([&site, request = std::move(request_), wanted = std::weak_ptr(reply_),
                             send = connection_.AtHome([this] { Send(); })] {
      const std::shared_ptr<Reply> reply = wanted.lock();
      if (reply == nullptr) return;
      *reply = site.Answer(request);
      send();
    });
  }
  void OnRoom() override {
    if (handler_ != nullptr) handler_->OnRoom();
  }
  void GoAway() override {}
  void OnInputEnd() override {
    input_ended_ = true;
    if (handler_ != nullptr) handler_->OnInputEnd();
  }

 private:
  void Send() {
    if (!reply_->make_handler) return responder_.Answer(reply_->response);
    handler_ = reply_->make_handler(connection_, responder_, std::move(reply_->response));
    handler_->Begin();
    if (input_ended_) handler_->OnInputEnd();
  }

  HttpListener& listener_;
  stream::Connection& connection_;
  Request request_;
  belfry::http::Responder& responder_;
  const std::shared_ptr<Reply> reply_ = std::make_shared<Reply>();
  std::unique_ptr<belfry::http::Handler> handler_;
  bool input_ended_ = false;
};

class HttpListener::Exchanges final : public belfry::http::HandlerFactory {
 public:
  Exchanges(HttpListener& listener, stream::Connection& connection)
      : listener_(listener), connection_(connection) {}

  std::unique_ptr<belfry::http::Handler> Make(Request request,
                                              belfry::http::Responder& responder) override {
    return std::make_unique<Exchange>(listener_, connection_, std::move(request), responder);
  }
  void CompleteRefusal(const Request&, Response& refusal) const override {
    refusal.headers.emplace_back("X-Content-Type-Options", "nosniff");
  }

 private:
  HttpListener& listener_;
  stream::Connection& connection_;
};

HttpListener::HttpListener(const std::string& address, const Options& options, const Site& site)
    : options_(options),
      site_(site),
      server_({.address = address,
               .accept = {.accepts_per_second = 0, .dual_stack = true},
               .tls_context = options.tls_context,
               .evicts_beyond = options.connections_max},
              {&reactor_}, *this),
      workers_("http-pages", options.threads) {
  reactor_.Start();
  reactor_.Post([] { pthread_setname_np(pthread_self(), "http"); });
}

// The workers skip the requests of closed connections.
HttpListener::~HttpListener() { server_.Stop(); }

std::unique_ptr<stream::Talk> HttpListener::Open(stream::Connection& connection,
                                                 size_t /*reactor*/) {
  const auto open = [&](const auto&...) { return std::make_unique<Exchanges>(*this, connection); };
  return std::make_unique<belfry::http::Http1ServerConnection>(
      belfry::http::Http1Context{options_.body_bytes_max, open, options_.patience,
                                 /*one_request=*/true},
      connection);
}

void HttpListener::OnTlsFailure(const stream::Connection& connection, size_t /*reactor*/,
                                const std::string& why) {
  options_.on_tls_failure(std::string(reactor::HostOf(connection.peer().address)), why);
}

}  // namespace belfry::frontend::http
