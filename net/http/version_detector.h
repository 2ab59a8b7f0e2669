// SPDX-License-Identifier: Apache-2.0
//
// Detects the HTTP version of a new connection, and hands it to Http1ServerConnection or
// Http2ServerConnection. Unless ALPN has chosen HTTP/2, the first bytes decide: HTTP/2 begins with
// a line that HTTP/1 never has.
//
// Threads: Confined to the connection's reactor. Source: RFC 9113, 3.3 and 3.4.
#pragma once

#include <string>
#include <string_view>

#include "net/http/connection_context.h"

namespace belfry::http {

class VersionDetector final : public stream::Talk {
 public:
  VersionDetector(const ConnectionContext& context, stream::Connection& connection);

  void OnInput(std::string_view bytes) override;
  void Continue() override {}
  bool reading() const override { return true; }
  bool behind() const override { return false; }
  void EndInput() override { GoAway(); }
  bool OnRoom() override { return false; }
  void GoAway() override;
  bool ending() const override { return ending_; }

 private:
  const ConnectionContext& context_;
  stream::Connection& connection_;
  std::string bytes_;
  bool ending_ = false;
};

}  // namespace belfry::http
