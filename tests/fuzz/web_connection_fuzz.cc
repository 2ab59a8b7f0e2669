// SPDX-License-Identifier: Apache-2.0
//
// HTTP clients that send arbitrary frames or bytes, cut anywhere, and leave at any time: HTTP/2
// clients get whole frames for streams that they have opened, and nothing of anybody stays behind.
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "tests/fuzz/byte_source.h"
#include "tests/fuzz/http2_speaker.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/web_connection.h"

namespace {

using belfry::test::ByteSource;
using belfry::test::HandDrivenNode;
using belfry::test::Http2Speaker;
using belfry::test::WebConnection;

constexpr std::array<std::string_view, 3> kMethods = {"GET", "POST", "HEAD"};
constexpr std::array<std::string_view, 6> kTargets = {
    "/subscribe?topic=a", "/subscribe?topic=a&topic=%3E",
    "/publish?topic=a",   "/publish",
    "/events.js",         "/fetch?topic=a"};

std::string Http2Fields(ByteSource& source) {
  const std::string method = Http2Speaker::Field(":method", source.Pick(kMethods));
  return method + Http2Speaker::Field(":scheme", "http") +
         Http2Speaker::Field(":path", source.Pick(kTargets)) +
         Http2Speaker::Field(":authority", "localhost");
}

// Consumes the whole frames of the node's output.
void CheckFrames(std::string& heard) {
  while (heard.size() >= 9) {
    const auto byte = [&](size_t at) { return static_cast<uint8_t>(heard[at]); };
    const size_t size = byte(0) << 16 | byte(1) << 8 | byte(2);
    if (heard.size() < 9 + size) return;
    EXPECT_LE(byte(3), NGHTTP2_CONTINUATION);
    // The node opens no stream.
    EXPECT_TRUE(byte(8) % 2 == 1 || (byte(7) | byte(8)) == 0);
    heard.erase(0, 9 + size);
  }
}

std::string Http1Request(ByteSource& source) {
  constexpr std::array<std::string_view, 8> kHeaders = {"",
                                                        "expect: 100-continue\r\n",
                                                        "connection: keep-alive\r\n",
                                                        "connection: upgrade\r\nupgrade: h2c\r\n",
                                                        "content-encoding: gzip\r\n",
                                                        "cookie: a \r\ncookie:\r\n",
                                                        "origin: http://localhost\r\n",
                                                        "accept: text/event-stream\r\n"};
  std::string request(source.Pick(kMethods));
  request.append(source.Below(8) == 1 ? " http://localhost" : " ").append(source.Pick(kTargets));
  request.append(source.Below(8) == 1 ? " HTTP/1.0" : " HTTP/1.1");
  request.append("\r\nhost: localhost\r\n").append(source.Pick(kHeaders));
  const std::string body = source.Bytes(source.Below(10));
  const std::string size = std::to_string(body.size());
  request += source.Below(4) == 1 && !body.empty() ? "transfer-encoding: chunked\r\n\r\n" + size +
                                                         ";a=b\r\n" + body + "\r\n0\r\nc: d\r\n\r\n"
                                                   : "content-length: " + size + "\r\n\r\n" + body;
  if (source.Below(8) == 1) {
    const size_t at = source.Below(request.size());
    request.insert(at, source.Bytes(source.Below(8)));
  }
  return request;
}

std::string Read(int client) {
  std::string bytes(64 << 10, '\0');
  const ssize_t size = read(client, bytes.data(), bytes.size());
  bytes.resize(size > 0 ? static_cast<size_t>(size) : 0);
  return bytes;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static HandDrivenNode node;
  ByteSource source({data, size});
  {
    WebConnection connection(node);
    Http2Speaker speaker(source, [&source] { return Http2Fields(source); });
    const bool http2 = source.Below(4) != 0;
    std::string said(http2 ? Http2Speaker::kPreface : "");
    if (http2) said += Http2Speaker::Frame(NGHTTP2_SETTINGS, 0, 0, "");
    std::string heard;
    while (!source.done()) {
      said += http2 ? speaker.Say() : Http1Request(source);
      // Frames mostly arrive together.
      if (http2 && source.Below(4) != 0 && !source.done()) continue;
      const size_t cut = source.Flag() ? said.size() : source.Below(256) % (said.size() + 1);
      // It may be closed already.
      const ssize_t sent = send(connection.client(), said.data(), cut, MSG_NOSIGNAL);
      if (sent < 0) break;
      said.erase(0, static_cast<size_t>(sent));
      const size_t event = source.Below(64);
      if (event == 0) connection.GoAway();
      if (event == 1) connection.Evict();
      connection.Turn();
      node.Settle();
      connection.Turn();
      heard += Read(connection.client());
      http2 ? CheckFrames(heard) : heard.clear();
    }
    close(connection.client());
    connection.Turn();
  }
  node.Settle();
  EXPECT_EQ(node.interest.size(), 0u);
  EXPECT_EQ(node.broker().counters().sessions.value(), 0u);
  return 0;
}
