// SPDX-License-Identifier: Apache-2.0
//
// The session without a socket: bytes in, bytes out, and when handlers are called.
#include "net/rpc/http2_session.h"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "net/rpc/server_stream.h"
#include "tests/support/http2_client.h"
#include "tests/unit/net/rpc/scripted_call_handler.h"

namespace belfry::test {
namespace {

using rpc::Http2Session;

constexpr uint8_t kEndHeaders = NGHTTP2_FLAG_END_HEADERS;

class Http2SessionTest : public ::testing::Test, private Http2Session::Owner {
 protected:
  Http2SessionTest() {
    table_.Add("/t/m", {}, method_.Factory());
    Begin();
  }
  ~Http2SessionTest() override { session_->CloseAll(Cancelled("the test is over")); }
  void Begin() {
    session_.emplace(environment_, peer_, static_cast<Http2Session::Owner&>(*this));
  }
  void OnWork() override { ++work_; }
  std::unique_ptr<rpc::Http2Stream> Accept(int32_t stream_id) override {
    return std::make_unique<rpc::ServerStream>(*session_, stream_id);
  }
  bool MoveTo(reactor::Reactor&) override { return movable_; }

  // A client's preface with all windows as wide as they go.
  static std::string Preface() {
    return std::string("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n") +
           Http2Client::FrameHead(6, NGHTTP2_SETTINGS, 0, 0) +
           std::string("\0\4\x7f\xff\xff\xff", 6) +
           Http2Client::FrameHead(4, NGHTTP2_WINDOW_UPDATE, 0, 0) + std::string("\x7f\xff\0\0", 4);
  }
  static std::string Request(uint32_t stream) {
    const std::string block = "\x83\x86" + Literal("\x04", "/t/m") + Literal("\x01", "test") +
                              Literal("\x0f\x10", "application/grpc") +
                              Literal(std::string("\0\2te", 4), "trailers");
    return Http2Client::FrameHead(block.size(), NGHTTP2_HEADERS, kEndHeaders, stream) + block;
  }
  static std::string Data(uint32_t stream, std::string_view message) {
    const std::string framed = Http2Client::Framed(message);
    return Http2Client::FrameHead(framed.size(), NGHTTP2_DATA, 0, stream) + framed;
  }
  static std::string Reset(uint32_t stream) {
    return Http2Client::FrameHead(4, NGHTTP2_RST_STREAM, 0, stream) + std::string("\0\0\0\x08", 4);
  }

  // Bytes of each stream.
  static std::map<int, size_t> DataSent(const rpc::ByteChain& output) {
    std::vector<iovec> pieces(1000);
    pieces.resize(output.FillIovec(pieces.data(), pieces.size()));
    std::string bytes;
    for (const iovec& piece : pieces) {
      bytes.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
    }
    std::map<int, size_t> sent;
    for (size_t at = 0; at < bytes.size();) {
      const auto byte = [&](size_t i) { return static_cast<uint8_t>(bytes[at + i]); };
      const size_t size = byte(0) << 16 | byte(1) << 8 | byte(2);
      if (byte(3) == NGHTTP2_DATA) sent[byte(8)] += size;
      at += 9 + size;
    }
    return sent;
  }

  SystemClock clock_;
  reactor::Reactor reactor_{0, clock_};
  rpc::ServiceTable table_;
  rpc::ConnectionLimits limits_;
  rpc::ConnectionCounters counters_;
  rpc::Http2Callbacks callbacks_{limits_};
  rpc::PeerInfo peer_;
  const rpc::Http2Environment environment_{reactor_, &table_, limits_, counters_, callbacks_, {}};
  ScriptedMethod method_;
  std::optional<Http2Session> session_;
  int work_ = 0;
  bool movable_ = false;
};

TEST_F(Http2SessionTest, GivesItsSettingsBeforeAnythingComesIn) {
  rpc::ByteChain output;
  session_->Fill(output, 1 << 20);
  iovec piece;
  ASSERT_EQ(output.FillIovec(&piece, 1), 1u);
  EXPECT_EQ(static_cast<const char*>(piece.iov_base)[3], NGHTTP2_SETTINGS);
}

TEST_F(Http2SessionTest, FillsNoMoreThanAskedAndGoesOnWhereItStopped) {
  const std::string large(5'000'000, 'x');
  method_.on_start = [&](rpc::Call& call) { Write(call, large); };
  ASSERT_TRUE(session_->Receive(Preface() + Request(1)));
  size_t total = 0;
  int fills = 0;
  for (; fills < 1000; ++fills) {
    rpc::ByteChain output;
    session_->Fill(output, 100'000);
    if (output.empty()) break;
    EXPECT_LE(output.size(), 100'000u + 64 * 1024 + 9);
    total += output.size();
  }
  EXPECT_GE(total, large.size());
  EXPECT_LT(total, large.size() + 10'000);
  EXPECT_GE(fills, 30);
}

// Most of these frames are direct ones. The client's side of the windows is kept here.
TEST_F(Http2SessionTest, SendsExactlyAsMuchAsBothWindowsAllow) {
  const auto number = [](int64_t value) {
    std::string bytes;
    for (int shift = 24; shift >= 0; shift -= 8) bytes += static_cast<char>(value >> shift);
    return bytes;
  };
  const auto update = [&](uint32_t stream, int64_t bytes) {
    return Http2Client::FrameHead(4, NGHTTP2_WINDOW_UPDATE, 0, stream) + number(bytes);
  };
  limits_.control_burst = 1e6;
  Begin();
  rpc::Call* call = nullptr;
  method_.on_start = [&](rpc::Call& started) { call = &started; };
  ASSERT_TRUE(session_->Receive("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" +
                                Http2Client::FrameHead(0, NGHTTP2_SETTINGS, 0, 0) + Request(1)));
  int64_t initial = 65'535;
  int64_t stream_window = initial;
  int64_t connection_window = initial;
  int64_t unsent = 0;
  uint32_t next_stream = 3;
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  for (int step = 0; step < 20'000; ++step) {
    const auto amount = static_cast<int64_t>(1 + random() % 60'000);
    if (const auto what = random() % 100; what == 0) {
      ASSERT_TRUE(session_->Receive(update(0, amount)));
      connection_window += amount;
    } else if (what == 1) {
      ASSERT_TRUE(session_->Receive(update(1, amount)));
      stream_window += amount;
    } else if (what == 2) {
      ASSERT_TRUE(session_->Receive(Http2Client::FrameHead(6, NGHTTP2_SETTINGS, 0, 0) +
                                    std::string("\0\4", 2) + number(amount)));
      stream_window += amount - std::exchange(initial, amount);
    } else if (what == 3) {
      session_->SendPing();
    } else if (what == 4) {
      // A call that is reset with direct frames out has used the connection's window, too.
      rpc::Call* const first = call;
      ASSERT_TRUE(session_->Receive(Request(next_stream)));
      for (int i = 0; i < 3; ++i) {
        Write(*call, "x");
        rpc::ByteChain output;
        session_->Fill(output, 1 << 20);
        connection_window -= static_cast<int64_t>(DataSent(output)[next_stream % 256]);
      }
      ASSERT_TRUE(session_->Receive(Reset(std::exchange(next_stream, next_stream + 2))));
      session_->Deliver();
      call = first;
      if (next_stream % 256 == 1) next_stream += 2;
    } else if (unsent < 20'000) {
      const size_t bytes = random() % (what == 5 ? 20'000 : 500);
      Write(*call, std::string(bytes, 'x'));
      unsent += static_cast<int64_t>(bytes) + 5;
    }
    rpc::ByteChain output;
    session_->Fill(output, 1 << 20);
    const auto sent = static_cast<int64_t>(DataSent(output)[1]);
    ASSERT_EQ(sent, std::max<int64_t>(0, std::min({unsent, stream_window, connection_window})))
        << "step " << step;
    unsent -= sent;
    stream_window -= sent;
    connection_window -= sent;
  }
}

TEST_F(Http2SessionTest, TellsOfAResetOnlyWhenAskedToDeliver) {
  ASSERT_TRUE(session_->Receive(Preface() + Request(1) + Data(1, "hello")));
  EXPECT_EQ(method_.messages, 1);
  work_ = 0;
  ASSERT_TRUE(session_->Receive(Reset(1)));
  EXPECT_GT(work_, 0);
  EXPECT_EQ(method_.closed, 0);
  EXPECT_TRUE(session_->Deliver());
  EXPECT_EQ(method_.closed, 1);
  EXPECT_EQ(session_->open_streams(), 0u);
  EXPECT_FALSE(session_->Deliver());
}

// Between the reset and OnClosed the handler does not know yet; what it does must be harmless.
TEST_F(Http2SessionTest, ACallThatIsResetMayStillBeUsedUntilItsHandlerIsTold) {
  rpc::Call* call = nullptr;
  method_.on_start = [&](rpc::Call& started) { call = &started; };
  ASSERT_TRUE(session_->Receive(Preface() + Request(1) + Reset(1)));
  Write(*call, "nobody reads this");
  call->PauseReading();
  call->ResumeReading();
  call->Finish(Status());
  EXPECT_TRUE(session_->Deliver());
  EXPECT_EQ(method_.closed, 1);
  EXPECT_EQ(method_.last_closed().code(), StatusCode::kCancelled);
}

TEST_F(Http2SessionTest, HandlersMayStirEachOtherWhileBeingTold) {
  std::vector<rpc::Call*> calls;
  method_.on_start = [&](rpc::Call& call) {
    calls.push_back(&call);
    call.PauseReading();
  };
  method_.on_message = [&](rpc::Call&, std::string_view) {
    for (rpc::Call* call : calls) {
      call->ResumeReading();
      call->Finish(Cancelled("enough"));
    }
  };
  ASSERT_TRUE(session_->Receive(Preface() + Request(1) + Data(1, "a") + Request(3) + Data(3, "b") +
                                Request(5)));
  EXPECT_EQ(method_.messages, 0);
  calls[0]->ResumeReading();
  while (session_->Deliver()) {
  }
  EXPECT_EQ(method_.messages, 1);
  rpc::ByteChain output;
  session_->Fill(output, 1 << 20);
  while (session_->Deliver()) {
  }
  EXPECT_EQ(method_.closed, 3);
  EXPECT_EQ(session_->open_streams(), 0u);
}

// A slow client is not one that takes nothing.
TEST_F(Http2SessionTest, AFinishedCallIsResetOnlyIfItsOutputStandsStill) {
  method_.on_start = [](rpc::Call& call) {
    Write(call, std::string(1'000'000, 'x'));
    call.Finish(Status());
  };
  ASSERT_TRUE(session_->Receive(Preface() + Request(1)));
  EXPECT_EQ(session_->finishing_calls(), 1u);
  const Instant now = reactor_.now();
  session_->EndStalledFinishes(now - std::chrono::nanoseconds(1));  // not yet
  for (int i = 0; i < 3; ++i) {
    rpc::ByteChain output;
    session_->Fill(output, 20'000);
    session_->EndStalledFinishes(now);  // it moved
    session_->Deliver();
    ASSERT_EQ(method_.closed, 0);
  }
  session_->EndStalledFinishes(now);
  EXPECT_EQ(session_->finishing_calls(), 0u);
  session_->Deliver();
  EXPECT_EQ(method_.closed, 1);
  EXPECT_EQ(method_.last_closed().code(), StatusCode::kCancelled);
  rpc::ByteChain output;
  session_->Fill(output, 1 << 20);
  EXPECT_LT(output.size(), 1000u);  // a reset, not the rest
  session_->Deliver();
  EXPECT_EQ(session_->open_streams(), 0u);
}

TEST_F(Http2SessionTest, WhileItMovesNothingIsTakenOrTold) {
  movable_ = true;
  method_.on_message = [&](rpc::Call& call, std::string_view) {
    if (method_.messages > 1) return;
    EXPECT_TRUE(call.MoveTo(reactor_));
    EXPECT_FALSE(call.MoveTo(reactor_)) << "it moves already";
    call.PauseReading();
    call.ResumeReading();  // makes something to deliver
  };
  ASSERT_TRUE(session_->Receive(Preface() + Request(1) + Data(1, "go") + Data(1, "a") + Reset(1)));
  EXPECT_TRUE(session_->silent());
  EXPECT_FALSE(session_->Deliver());
  EXPECT_EQ(method_.messages, 1);

  reactor::Reactor other(1, clock_);
  const rpc::Http2Environment there{other, &table_, limits_, counters_, callbacks_, {}};
  session_->Leave();
  session_->Arrive(there);
  EXPECT_EQ(method_.moved, 0);
  EXPECT_TRUE(session_->Deliver());
  EXPECT_EQ(method_.moved, 1);
  EXPECT_EQ(method_.messages, 1) << "the rest is not even looked at";
  ASSERT_TRUE(session_->ReceiveHeld());
  EXPECT_EQ(method_.messages, 2);
  EXPECT_TRUE(session_->Deliver());
  EXPECT_EQ(method_.closed, 1);
  EXPECT_EQ(method_.moved, 1);
}

// The second message moves it when OnWritable, after the answer to the first, is due as well.
TEST_F(Http2SessionTest, OnWritableIsOwedToACallThatMoves) {
  movable_ = true;
  rpc::Call* paused = nullptr;
  method_.on_message = [&](rpc::Call& call, std::string_view message) {
    if (message == "a") {
      paused = &call;
      call.PauseReading();
      Write(call, std::string(rpc::kHighWaterBytes, 'x'));
    } else if (message == "b") {
      EXPECT_TRUE(call.MoveTo(reactor_));
    }
  };
  ASSERT_TRUE(
      session_->Receive(Preface() + Request(1) + Data(1, "a") + Data(1, "b") + Data(1, "c")));
  rpc::ByteChain output;
  session_->Fill(output, 1 << 20);
  paused->ResumeReading();
  EXPECT_TRUE(session_->Deliver());
  EXPECT_EQ(method_.messages, 2);
  EXPECT_EQ(method_.writables, 0);
  session_->Leave();
  session_->Arrive(environment_);
  EXPECT_TRUE(session_->Deliver());
  EXPECT_EQ(method_.moved, 1);
  EXPECT_EQ(method_.messages, 3);
  EXPECT_EQ(method_.writables, 1);
}

TEST_F(Http2SessionTest, NothingIsHeldBackIfTheOwnerRefusesTheMove) {
  method_.on_message = [&](rpc::Call& call, std::string_view) {
    EXPECT_FALSE(call.MoveTo(reactor_));
  };
  ASSERT_TRUE(session_->Receive(Preface() + Request(1) + Data(1, "go") + Data(1, "a")));
  EXPECT_FALSE(session_->silent());
  EXPECT_EQ(method_.messages, 2);
}

// Browsers make each request depend on the one before.
TEST_F(Http2SessionTest, StreamsGetEqualShares) {
  session_->CloseAll(Cancelled("another begins"));
  limits_.equal_streams = true;
  Begin();
  method_.on_start = [](rpc::Call& call) { Write(call, std::string(200'000, 'x')); };
  std::string second = Request(3);
  const std::string block = std::string("\x80\0\0\1\xff", 5) + second.substr(9);
  second = Http2Client::FrameHead(block.size(), NGHTTP2_HEADERS,
                                  kEndHeaders | NGHTTP2_FLAG_PRIORITY, 3) +
           block;
  ASSERT_TRUE(session_->Receive(Preface() + Request(1) + second));
  rpc::ByteChain output;
  session_->Fill(output, 150'000);
  std::map<int, size_t> sent = DataSent(output);
  EXPECT_GT(sent[1], 50'000u);
  EXPECT_GT(sent[3], 50'000u);
}

TEST_F(Http2SessionTest, CloseAllTellsEveryHandlerAndGivesNothingMore) {
  ASSERT_TRUE(session_->Receive(Preface() + Request(1) + Data(1, "a") + Request(3)));
  session_->CloseAll(Unavailable("gone"));
  EXPECT_EQ(method_.closed, 2);
  EXPECT_EQ(method_.last_closed().code(), StatusCode::kUnavailable);
  rpc::ByteChain output;
  session_->Fill(output, 1 << 20);
  EXPECT_TRUE(output.empty());
  EXPECT_TRUE(session_->finished());
}

}  // namespace
}  // namespace belfry::test
