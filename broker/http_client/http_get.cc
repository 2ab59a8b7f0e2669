// SPDX-License-Identifier: Apache-2.0
#include "broker/http_client/http_get.h"

#include <fmt/format.h>
#include <unistd.h>

#include <utility>
#include <vector>

#include "broker/http_client/http_answer.h"
#include "common/quantity.h"
#include "common/version.h"
#include "net/http/http1_parser.h"
#include "net/rpc/socket_transport.h"
#include "net/rpc/tls_context.h"
#include "net/rpc/tls_transport.h"

namespace belfry::http_client {
namespace {

constexpr size_t kReadBytes = size_t{16} << 10;
constexpr char kTrustStoreHint[] =
    " (this system trusts the CAs that update-ca-certificates installs)";

StatusOr<std::unique_ptr<rpc::Transport>> TransportTo(const WebAddress& address, int fd) {
  if (!address.tls) return std::make_unique<rpc::SocketTransport>(fd);
  // Load the trust store for each connection, so that adding or removing a system CA takes effect
  // immediately.
  StatusOr<std::shared_ptr<SSL_CTX>> context = rpc::LoadSystemClientTls();
  if (!context.ok()) return context.status();
  std::unique_ptr<rpc::Transport> transport = rpc::TlsTransport::MakeClient(
      *std::move(context), fd, {address.host}, rpc::TlsTransport::Inside::kOther);
  if (transport == nullptr) return Unavailable("cannot be fetched: out of memory for TLS");
  return transport;
}

// Returns the HTTP status, or 0 if the head is incomplete or malformed.
int StatusIn(std::string_view received, bool ended) {
  using Stage = http::ReceivedResponse::Stage;
  const http::ReceivedResponse parsed = http::ParseResponse(received, ended);
  return parsed.stage == Stage::kHead ? 0 : parsed.response.status;
}

}  // namespace

HttpGet::HttpGet(reactor::Reactor& reactor, WebAddress address, Bounds bounds, OnOutcome on_outcome,
                 const std::optional<Post>& post)
    : reactor_(reactor),
      address_(std::move(address)),
      bounds_(bounds),
      posts_(post.has_value()),
      on_outcome_(std::move(on_outcome)),
      timeout_timer_(
          reactor,
          [this] { Fail(fmt::format("did not respond within {}", FormatDuration(bounds_.time))); }),
      watch_(reactor, *this) {
  request_.Append(
      fmt::format("{} {} HTTP/1.1\r\nHost: {}\r\nUser-Agent: belfryd/{}\r\n"
                  "Accept: application/json, */*\r\nAccept-Encoding: identity\r\n"
                  "Connection: close\r\n",
                  post ? "POST" : "GET", address_.target, address_.server, kVersionText));
  request_.Append(post ? fmt::format("{}Content-Length: {}\r\n\r\n{}", post->headers,
                                     post->body.size(), post->body)
                       : "\r\n");
  timeout_timer_.StartOnce(bounds_.time);
  lookup_.emplace(reactor_, address_.host_port, [this](const auto& addresses) { Dial(addresses); });
}

HttpGet::~HttpGet() {
  watch_.End();
  transport_ = nullptr;
  if (fd_ >= 0) close(fd_);
}

void HttpGet::Dial(const reactor::NameLookup::Addresses& addresses) {
  if (!addresses.ok()) return FailToReach(MessageOf(addresses.status()));
  std::vector<reactor::HostPort> wanted = *addresses;
  // Even "localhost" may resolve to an address that is not loopback.
  if (!address_.tls && address_.plain == WebAddress::Plain::kLoopback) {
    std::erase_if(wanted, [](const auto& address) { return !reactor::IsLoopback(address); });
  }
  if (wanted.empty())
    return Fail("is not on this machine, and http:// is allowed only for loopback");
  dialer_.emplace(reactor_, std::move(wanted), [this](const auto& outcome) { Connect(outcome); });
}

void HttpGet::Connect(const StatusOr<reactor::Dialer::Connected>& outcome) {
  if (!outcome.ok()) return FailToReach(MessageOf(outcome.status()));
  fd_ = outcome->fd;
  StatusOr<std::unique_ptr<rpc::Transport>> transport = TransportTo(address_, fd_);
  if (!transport.ok()) return Finish(transport.status());
  transport_ = *std::move(transport);
  if (!watch_.Begin(fd_))
    return Fail("cannot be fetched: the system cannot watch any more connections");
  Proceed();
}

void HttpGet::Proceed() {
  if (!handshake_done_ && !IsDone(transport_->Handshake())) return;
  handshake_done_ = true;
  while (!request_.empty()) {
    if (!IsDone(transport_->Write(request_).outcome)) return;
  }
  Receive();
}

void HttpGet::Receive() {
  for (;;) {
    const size_t before = received_.size();
    received_.resize(before + kReadBytes);
    const rpc::IoResult result = transport_->Read({received_.data() + before, kReadBytes});
    received_.resize(before + result.bytes);
    const bool ended = result.outcome == rpc::IoOutcome::kEnd;
    if (!ended && !IsDone(result.outcome)) return;
    if (received_.size() > bounds_.bytes) {
      return Fail(fmt::format("sent more than {}", FormatSize(bounds_.bytes)));
    }
    if (posts_) {
      status_ = StatusIn(received_, ended);
      if (status_ / 100 == 2) return Finish(std::string());
      if (status_ != 0) return Fail(fmt::format("responded with status {}", status_));
    }
    StatusOr<std::optional<std::string>> body = ReadHttpAnswer(received_, ended);
    if (!body.ok()) return Finish(body.status());
    if (body->has_value()) return Finish(**std::move(body));
  }
}

bool HttpGet::IsDone(rpc::IoOutcome outcome) {
  switch (outcome) {
    case rpc::IoOutcome::kDone:
      return true;
    case rpc::IoOutcome::kWantRead:
      watch_.WaitReadable();
      return false;
    case rpc::IoOutcome::kWantWrite:
      watch_.WaitWritable();
      return false;
    case rpc::IoOutcome::kEnd:
      Fail("closed the connection");
      return false;
    case rpc::IoOutcome::kFailed:
      break;
  }
  std::string why = transport_->Failure();
  if (why.starts_with("its certificate")) why += kTrustStoreHint;
  FailToReach(why);
  return false;
}

void HttpGet::FailToReach(std::string_view why) { Fail(fmt::format("cannot be reached: {}", why)); }

void HttpGet::Finish(const StatusOr<std::string>& outcome) {
  // Cancel every source of callbacks, so that the result is reported only once.
  timeout_timer_.Cancel();
  lookup_.reset();
  dialer_.reset();
  watch_.End();
  const OnOutcome on_outcome = std::move(on_outcome_);
  on_outcome(outcome);
}

}  // namespace belfry::http_client
