// SPDX-License-Identifier: Apache-2.0
//
// Servers that are not there, are something else, or misbehave: the client is told what is wrong,
// in time, and nothing of it remains.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "net/rpc/client_connection.h"
#include "tests/support/dialled_client.h"
#include "tests/support/raw_listener.h"
#include "tests/unit/net/rpc/server_frames.h"

namespace belfry::test {
namespace {

using std::chrono::milliseconds;
using ::testing::HasSubstr;
using ::testing::StartsWith;

std::string On(int port) { return "127.0.0.1:" + std::to_string(port); }

// What a client is told of a server that says this and then nothing more.
std::string TroubleWith(RawSpeech speech, rpc::ClientOptions options = {}) {
  RawListener server(std::move(speech));
  options.address = On(server.port());
  DialledClient client(options);
  EXPECT_TRUE(client.UntilClosed());
  EXPECT_EQ(client.closed.value_or(Status()).code(), StatusCode::kUnavailable);
  EXPECT_THAT(client.text(), HasSubstr(options.address));
  const std::string text = client.text();
  return text.substr(std::min(text.size(), text.find(options.address) + options.address.size()));
}

TEST(ClientTrouble, NobodyListens) {
  int port;
  {
    RawListener gone({});
    port = gone.port();
  }
  DialledClient client(static_cast<uint16_t>(port));
  ASSERT_TRUE(client.UntilClosed());
  EXPECT_EQ(client.text(), "cannot connect to " + On(port) + ": Connection refused");
  EXPECT_FALSE(client.opened);
}

TEST(ClientTrouble, AnAddressThatIsNone) {
  DialledClient client({.address = "node-b"});
  EXPECT_EQ(client.closed, std::nullopt) << "not from inside the constructor";
  ASSERT_TRUE(client.UntilClosed());
  EXPECT_THAT(client.text(), StartsWith("\"node-b\" is not an address; write it as"));
}

TEST(ClientTrouble, ASilentServer) {
  EXPECT_EQ(TroubleWith({}, {.connect_timeout = milliseconds(1000)}),
            ": no HTTP/2 response arrived within 1 s");
}

TEST(ClientTrouble, AServerOfAnotherProtocol) {
  EXPECT_EQ(TroubleWith({.bytes = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n"}),
            ": the server speaks HTTP/1, not gRPC");
  EXPECT_EQ(TroubleWith({.bytes = std::string("\x15\x03\x03\0\2\2\x46", 7)}),
            ": the server wants TLS");
  EXPECT_THAT(TroubleWith({.bytes = "-ERR unknown command 'PRI'\r\n"}),
              HasSubstr("does not keep to HTTP/2"));
}

TEST(ClientTrouble, AServerThatHangsUp) {
  EXPECT_THAT(TroubleWith({.bytes = "", .reset = true}),
              ::testing::AnyOf(StartsWith(": the connection was lost: Connection reset by peer"),
                               StartsWith(": the connection was lost: Broken pipe")));
}

TEST(ClientTrouble, AServerThatSaysWhyItHangsUp) {
  EXPECT_EQ(TroubleWith({.bytes = Settings() + Goaway(0, NGHTTP2_ENHANCE_YOUR_CALM, "too\nmany"),
                         .reset = true}),
            ": the server ended the connection: ENHANCE_YOUR_CALM too?many");
}

TEST(ClientTrouble, AServerThatBreaksHttp2) {
  // A frame larger than the client allows; DATA for the connection; a promise nobody wants.
  for (const std::string& frame :
       {Http2Client::FrameHead(1 << 20, NGHTTP2_DATA, 0, 1), Data(0, "x"),
        Frame(NGHTTP2_PUSH_PROMISE, NGHTTP2_FLAG_END_HEADERS, 1, Number(2))}) {
    EXPECT_THAT(TroubleWith({.bytes = Settings() + frame}),
                StartsWith(": the server does not keep to HTTP/2: "));
  }
}

TEST(ClientTrouble, AServerThatFloods) {
  for (const std::string& frame : {Frame(NGHTTP2_PING, 0, 0, "12345678"), Settings(),
                                   Frame(NGHTTP2_RST_STREAM, 0, 1, Number(NGHTTP2_CANCEL))}) {
    EXPECT_THAT(TroubleWith({.bytes = Settings() + frame, .times = 10'000}),
                ::testing::AnyOf(StartsWith(": the server floods the connection"),
                                 StartsWith(": the server does not keep to HTTP/2")));
  }
}

// It has answered once, and then no PING any more.
TEST(ClientTrouble, AServerThatIsStopped) {
  RawListener server({.bytes = Settings()});
  DialledClient client(
      {.address = On(server.port()), .ping_interval = milliseconds(10), .ping_intervals_max = 3});
  ASSERT_TRUE(client.UntilOpen());
  DialledCall& call = client.Open("/test.Echo/Talk");
  call.Write("hello");
  ASSERT_TRUE(client.UntilClosed());
  EXPECT_EQ(client.text(), On(server.port()) + ": the server does not respond");
  EXPECT_EQ(call.text(), client.text());
  EXPECT_EQ(client.connection->round_trip(), std::nullopt);
}

}  // namespace
}  // namespace belfry::test
