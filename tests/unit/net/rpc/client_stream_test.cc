// SPDX-License-Identifier: Apache-2.0
//
// A call of a client, and what a server may say to it; without a socket.
#include "net/rpc/client_stream.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/unit/net/rpc/server_frames.h"

namespace belfry::test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class ClientStreamTest : public ::testing::Test, private rpc::Http2Session::Owner {
 protected:
  ClientStreamTest() {
    session_.emplace(environment_, peer_, static_cast<rpc::Http2Session::Owner&>(*this));
    EXPECT_TRUE(session_->Receive(Settings()));
    Open();
  }
  ~ClientStreamTest() override { session_->CloseAll(Cancelled("the test is over")); }
  void OnWork() override {}
  std::unique_ptr<rpc::Http2Stream> Accept(int32_t) override { return nullptr; }
  bool MoveTo(reactor::Reactor&) override { return false; }

  void Open() {
    ASSERT_TRUE(session_->Open("/t/m", {.receive_bytes_max = 100}, [this](rpc::Call& call) {
      call_ = &call;
      return std::make_unique<Handler>(*this);
    }));
    Sent();
  }
  // What goes out now.
  std::string Sent() {
    rpc::ByteChain output;
    session_->Fill(output, 1 << 20);
    std::string bytes;
    while (!output.empty()) {
      iovec piece;
      output.FillIovec(&piece, 1);
      bytes.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
      output.Consume(piece.iov_len);
    }
    return bytes;
  }
  // The server says this, and both react to it.
  void Hear(const std::string& frames) {
    EXPECT_TRUE(session_->Receive(frames));
    session_->Deliver();
    sent_ = Sent();
    while (session_->Deliver()) sent_ += Sent();
  }
  // A stream that is reset with `code`.
  static std::string Reset(uint32_t code) { return Frame(NGHTTP2_RST_STREAM, 0, 1, Number(code)); }

  struct Handler final : rpc::CallHandler {
    explicit Handler(ClientStreamTest& test) : test(test) {}
    void OnMessage(std::string_view message) override { test.messages_.emplace_back(message); }
    void OnHalfClose() override { ADD_FAILURE() << "a client is told of ends by OnClosed alone"; }
    void OnClosed(const Status& how) override {
      EXPECT_FALSE(test.closed_.has_value()) << "told twice";
      test.closed_ = how;
      test.call_ = nullptr;
    }
    ClientStreamTest& test;
  };
  // "16 the text".
  std::string closed() const {
    if (!closed_.has_value()) return "open";
    return std::to_string(static_cast<int>(closed_->code())) + " " + MessageOf(*closed_);
  }

  SystemClock clock_;
  reactor::Reactor reactor_{0, clock_};
  rpc::ConnectionLimits limits_;
  rpc::ConnectionCounters counters_;
  rpc::Http2Callbacks callbacks_{limits_};
  rpc::PeerInfo peer_;
  const rpc::Http2Environment environment_{reactor_,   nullptr, limits_, counters_,
                                           callbacks_, {},      "http"};
  std::optional<rpc::Http2Session> session_;
  rpc::Call* call_ = nullptr;
  std::vector<std::string> messages_;
  std::optional<Status> closed_;
  std::string sent_;
};

TEST_F(ClientStreamTest, EndsWithTheStatusOfTheTrailers) {
  Hear(GrpcHeaders(1) + Data(1, Http2Client::Framed("a") + Http2Client::Framed("b")));
  EXPECT_EQ(closed(), "open");
  Hear(Headers(1, Field("grpc-status", "5") + Field("grpc-message", "gr%C3%B6%C3%9Fer 100%"),
               /*end=*/true));
  EXPECT_THAT(messages_, ElementsAre("a", "b"));
  EXPECT_EQ(closed(), "5 größer 100%");
  // It had not half-closed: the server is told that nothing more comes.
  EXPECT_EQ(sent_, Reset(NGHTTP2_NO_ERROR));
  EXPECT_EQ(session_->open_streams(), 0u);
}

TEST_F(ClientStreamTest, HalfClosedItEndsWithoutAReset) {
  call_->Finish(Status());
  EXPECT_EQ(Sent(), Data(1, "", /*end=*/true));
  Hear(GrpcHeaders(1) + Trailers(1, "0"));
  EXPECT_EQ(closed(), "0 ");
  EXPECT_EQ(sent_, "");
  EXPECT_EQ(session_->open_streams(), 0u);
}

TEST_F(ClientStreamTest, TakesAStatusWithoutHeadersBeforeIt) {
  Hear(Headers(1,
               Field(":status", "200") + Field("content-type", "application/grpc") +
                   Field("grpc-status", "7") + Field("grpc-message", "not you"),
               /*end=*/true));
  EXPECT_EQ(closed(), "7 not you");
}

TEST_F(ClientStreamTest, TakesInformationalAnswersForWhatTheyAre) {
  Hear(Headers(1, Field(":status", "103")) + GrpcHeaders(1) + Trailers(1, "0"));
  EXPECT_EQ(closed(), "0 ");
}

TEST_F(ClientStreamTest, AnswersThatAreNoGrpcSayWhatTheyAre) {
  Hear(Headers(1, Field(":status", "503") + Field("content-type", "text/html")));
  EXPECT_EQ(closed(), "14 the response is not gRPC, but HTTP status 503");
  EXPECT_EQ(sent_, Reset(NGHTTP2_CANCEL));
}

TEST_F(ClientStreamTest, AnswersOfAnotherTypeSayWhich) {
  Hear(Headers(1, Field(":status", "200") + Field("content-type", "text/html")));
  EXPECT_EQ(closed(), "2 the response is not gRPC, but \"text/html\"");
}

TEST_F(ClientStreamTest, AnEndWithoutAStatusIsNoSuccess) {
  Hear(GrpcHeaders(1) + Data(1, Http2Client::Framed("a"), /*end=*/true));
  EXPECT_THAT(messages_, ElementsAre("a"));
  EXPECT_EQ(closed(), "2 the server ended the call without a status");
}

TEST_F(ClientStreamTest, AnEndInsideAMessageIsNoSuccess) {
  Hear(GrpcHeaders(1) + Data(1, std::string_view("\0\0\0\0\x05half", 9)) + Trailers(1, "0"));
  EXPECT_EQ(closed(), "13 the response ended inside a message");
}

TEST_F(ClientStreamTest, AStatusThatIsNoneIsUnknown) {
  Hear(GrpcHeaders(1) + Trailers(1, "17"));
  EXPECT_THAT(closed(), HasSubstr("2 grpc-status \"17\""));
}

TEST_F(ClientStreamTest, RefusesWhatIsTooLargeOrCompressedBeforeItIsHere) {
  Hear(GrpcHeaders(1) + Data(1, std::string_view("\0\0\0\0\x65", 5)));
  EXPECT_EQ(closed(), "8 the message is larger than this method accepts");
  EXPECT_EQ(sent_, Reset(NGHTTP2_CANCEL));
}

TEST_F(ClientStreamTest, RefusesCompressedMessages) {
  Hear(GrpcHeaders(1) + Data(1, std::string_view("\1\0\0\0\1x", 6)));
  EXPECT_THAT(closed(), HasSubstr("13 the message is marked as compressed"));
}

TEST_F(ClientStreamTest, RefusesAnEncodingThatItDidNotOffer) {
  Hear(Headers(1, Field(":status", "200") + Field("content-type", "application/grpc") +
                      Field("grpc-encoding", "gzip")));
  EXPECT_THAT(closed(), HasSubstr("13 the response uses grpc-encoding \"gzip\""));
}

TEST_F(ClientStreamTest, BoundsTheMetadata) {
  std::string fields = Field(":status", "200") + Field("content-type", "application/grpc");
  for (int i = 0; i < 70; ++i) fields += Field("x" + std::to_string(i), "v");
  Hear(Headers(1, fields));
  EXPECT_EQ(closed(), "8 the response's metadata is larger than this client accepts");
}

TEST_F(ClientStreamTest, BoundsInformationalAnswersToo) {
  std::string frames;
  for (int i = 0; i < 70; ++i) frames += Headers(1, Field(":status", "103"));
  Hear(frames);
  EXPECT_EQ(closed(), "8 the response's metadata is larger than this client accepts");
}

TEST_F(ClientStreamTest, ResetsAreToldByTheirReason) {
  const std::vector<std::pair<uint32_t, std::string>> cases = {
      {NGHTTP2_NO_ERROR, "13 the server reset the call (NO_ERROR)"},
      {NGHTTP2_REFUSED_STREAM, "14 the server did not accept the call; it is safe to retry"},
      {NGHTTP2_CANCEL, "1 the server reset the call (CANCEL)"},
      {NGHTTP2_ENHANCE_YOUR_CALM, "8 the server reset the call (ENHANCE_YOUR_CALM)"},
      {NGHTTP2_INADEQUATE_SECURITY, "7 the server reset the call (INADEQUATE_SECURITY)"},
      {NGHTTP2_INTERNAL_ERROR, "13 the server reset the call (INTERNAL_ERROR)"},
  };
  uint32_t stream = 1;
  for (const auto& [code, expected] : cases) {
    Hear(Frame(NGHTTP2_RST_STREAM, 0, stream, Number(code)));
    EXPECT_EQ(closed(), expected);
    closed_.reset();
    Open();
    stream += 2;
  }
}

// By nghttp2, within the stream.
TEST_F(ClientStreamTest, ABrokenAnswerEndsOnlyItsCall) {
  Hear(Headers(1, Field("content-type", "application/grpc")));  // without ":status"
  EXPECT_EQ(closed(), "13 the answer does not keep to HTTP/2 (PROTOCOL_ERROR)");
  EXPECT_FALSE(session_->finished());
}

TEST_F(ClientStreamTest, AGoawayRefusesTheCallsBehindIt) {
  Hear(Goaway(0, NGHTTP2_NO_ERROR));
  EXPECT_EQ(closed(), "14 the server did not accept the call; it is safe to retry");
  EXPECT_TRUE(session_->draining());
  EXPECT_TRUE(session_->finished());
  EXPECT_FALSE(session_->Open("/t/m", {}, [](rpc::Call&) { return nullptr; }));
}

// The server allows one call; the second waits and may be given up meanwhile.
TEST_F(ClientStreamTest, MoreCallsThanTheServerAllowsWait) {
  Hear(Frame(NGHTTP2_SETTINGS, 0, 0, std::string("\0\3", 2) + Number(1)));
  Open();
  rpc::Call* second = call_;
  EXPECT_EQ(Sent(), "");
  second->Finish(Cancelled("tired of waiting"));
  session_->Deliver();
  EXPECT_EQ(closed(), "1 tired of waiting");
  closed_.reset();
  Hear(GrpcHeaders(1) + Trailers(1, "0"));
  EXPECT_EQ(closed(), "0 ");
  EXPECT_EQ(session_->open_streams(), 0u);
}

}  // namespace
}  // namespace belfry::test
