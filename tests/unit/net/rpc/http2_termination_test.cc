// SPDX-License-Identifier: Apache-2.0
//
// A flood, and a malformed frame behind it in the same input, at both ends of a connection. nghttp2
// aborts the process if a session is terminated in the midst of its input (CVE-2026-27135).
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "net/rpc/client_connection.h"
#include "net/rpc/http2_session.h"
#include "net/rpc/server_stream.h"
#include "tests/unit/net/rpc/scripted_call_handler.h"
#include "tests/unit/net/rpc/server_frames.h"

namespace belfry::test {
namespace {

// A session with one open call, on stream 1.
class SessionWithACall final : private rpc::Http2Session::Owner {
 public:
  explicit SessionWithACall(bool serves)
      : environment_{
            reactor_,   serves ? &table_ : nullptr, limits_, counters, callbacks_, {}, "http",
            "localhost"} {
    table_.Add("/t/m", {}, method.Factory());
    if (!serves) session.Open("/t/m", {}, method.Factory());
    Sent();
    EXPECT_TRUE(session.Receive(serves ? "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Settings() +
                                             Headers(1, RequestFields())
                                       : Settings() + GrpcHeaders(1)));
  }
  ~SessionWithACall() { session.CloseAll(Cancelled("the test is over")); }

  static std::string RequestFields() {
    return "\x83\x86" + Field(":path", "/t/m") + Field(":authority", "test") +
           Field("content-type", "application/grpc") + Field("te", "trailers");
  }
  std::string Sent() {
    rpc::ByteChain output;
    session.Fill(output, SIZE_MAX);
    return output.TakeAll();
  }

  ScriptedMethod method;
  rpc::ConnectionCounters counters;

 private:
  void OnWork() override {}
  std::unique_ptr<rpc::Http2Stream> Accept(int32_t stream_id) override {
    return std::make_unique<rpc::ServerStream>(session, stream_id);
  }
  bool MoveTo(reactor::Reactor& /*target*/) override { return false; }

  SystemClock clock_;
  reactor::Reactor reactor_{0, clock_};
  rpc::ServiceTable table_;
  const rpc::ConnectionLimits limits_;
  const rpc::Http2Callbacks callbacks_{limits_};
  const rpc::PeerInfo peer_;
  const rpc::Http2Environment environment_;

 public:
  rpc::Http2Session session{environment_, peer_, *this};
};

TEST(Http2Termination, AMalformedFrameBehindAFloodEndsOnlyTheConnection) {
  const std::string floods[] = {
      Data(1, ""),
      Frame(NGHTTP2_DATA, NGHTTP2_FLAG_PADDED, 1, std::string(1, '\0')),
      Frame(NGHTTP2_PING, 0, 0, "12345678"),
      Settings(),
      Frame(NGHTTP2_WINDOW_UPDATE, 0, 0, Number(1)),
      Frame(NGHTTP2_PRIORITY, 0, 1, Number(0) + '\1'),
      Frame(NGHTTP2_RST_STREAM, 0, 1, Number(NGHTTP2_CANCEL)),
  };
  for (const bool serves : {true, false}) {
    for (const std::string& frame : floods) {
      SCOPED_TRACE(testing::Message() << "serves " << serves << ", type " << int{frame[3]});
      SessionWithACall end(serves);
      std::string input;
      for (int i = 0; i < 2500; ++i) input += frame;
      input += Data(1, Http2Client::Framed("late")) + Frame(NGHTTP2_PING, 0, 0, "abc");
      EXPECT_FALSE(end.session.Receive(input));
      EXPECT_EQ(end.counters.floods_cut, 1U);
      EXPECT_EQ(end.method.messages, 0);
      EXPECT_TRUE(end.Sent().ends_with(Number(NGHTTP2_ENHANCE_YOUR_CALM)));
    }
  }
}

TEST(Http2Termination, AHandlerMayTerminateTheSession) {
  SessionWithACall end(/*serves=*/true);
  end.method.on_half_close = [&](rpc::Call&) { end.session.Terminate(NGHTTP2_CANCEL); };
  EXPECT_FALSE(end.session.Receive(Data(1, "", /*end=*/true) + Frame(NGHTTP2_PING, 0, 0, "abc")));
  EXPECT_EQ(end.method.half_closes, 1);
}

TEST(Http2HeaderBlock, FarTooManyFieldsResetOnlyTheirStream) {
  SessionWithACall end(/*serves=*/true);
  const std::string remembered = '\x40' + Field("a", "").substr(1);
  EXPECT_TRUE(end.session.Receive(
      Headers(3, SessionWithACall::RequestFields() + remembered + std::string(16'000, '\xbe')) +
      Data(1, Http2Client::Framed("hi"))));
  EXPECT_TRUE(end.Sent().contains(Frame(NGHTTP2_RST_STREAM, 0, 3, Number(NGHTTP2_INTERNAL_ERROR))));
  EXPECT_EQ(end.method.messages, 1);
}

TEST(Http2HeaderBlock, AnUnfinishedFieldCountsAndCostsTheConnection) {
  SessionWithACall end(/*serves=*/true);
  // A value of 60,000 bytes.
  const std::string begun = std::string("\0\1a\x7f\xe1\xd3\x03", 7) + std::string(16'000, 'v');
  EXPECT_TRUE(end.session.Receive(Frame(NGHTTP2_HEADERS, 0, 3, begun)));
  EXPECT_GT(end.session.held_bytes(), 16'000U);
  EXPECT_FALSE(end.session.EvictLargestStream());
}

TEST(Http2HeaderBlock, TheMetadataOfACallCountsUntilItIsEvicted) {
  SessionWithACall end(/*serves=*/true);
  std::string fields = SessionWithACall::RequestFields();
  for (int i = 0; i < 50; ++i) fields += Field("a", std::string(120, 'v'));
  EXPECT_TRUE(end.session.Receive(Headers(3, fields)));
  EXPECT_GT(end.session.held_bytes(), 6'000U);
  EXPECT_TRUE(end.session.EvictLargestStream());
  EXPECT_LT(end.session.held_bytes(), 1'000U);
}

}  // namespace
}  // namespace belfry::test
