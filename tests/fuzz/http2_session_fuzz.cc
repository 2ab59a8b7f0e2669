// SPDX-License-Identifier: Apache-2.0
//
// Both ends of gRPC's HTTP/2 against a peer that says anything: no input ends the process, a
// session that has refused input says GOAWAY and takes no more, and each call ends exactly once.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <memory>
#include <string>

#include "net/rpc/client_connection.h"
#include "net/rpc/http2_session.h"
#include "net/rpc/server_stream.h"
#include "tests/fuzz/http2_speaker.h"
#include "tests/unit/net/rpc/scripted_call_handler.h"

namespace belfry::test {
namespace {

using Speaker = Http2Speaker;

constexpr std::array<std::string_view, 4> kPaths = {"/t/echo", "/t/echo", "/t/paused", "/t/none"};

// With lower limits, more of the runs pass them.
rpc::ConnectionLimits LimitsOf(bool is_low) {
  return is_low ? rpc::ConnectionLimits{.reset_burst = 20, .control_burst = 8}
                : rpc::ConnectionLimits{};
}

class Talk final : private rpc::Http2Session::Owner {
 public:
  Talk(ByteSource& source, reactor::Reactor& reactor)
      : source_(source),
        serves_(source.Flag()),
        limits_(LimitsOf(source.Flag())),
        environment_{
            reactor,    serves_ ? &table_ : nullptr, limits_, counters_, callbacks_, {}, "http",
            "localhost"} {
    paused_.on_start = [](rpc::Call& call) { call.PauseReading(); };
    table_.Add("/t/echo", {}, echo_.Factory());
    table_.Add("/t/paused", {.long_lived = true}, paused_.Factory());
  }

  void Run() {
    std::string said(serves_ ? Speaker::kPreface : "");
    said += Speaker::Frame(NGHTTP2_SETTINGS, 0, 0, "");
    bool is_sound = true;
    while (is_sound && !source_.done() && !session_.finished()) {
      said += speaker_.Say();
      // Mostly, frames arrive together.
      if (source_.Below(4) != 0 && !source_.done()) continue;
      if (!serves_) OpenCalls();
      const size_t cut = source_.Flag() ? said.size() : source_.Below(256) % (said.size() + 1);
      is_sound = session_.Receive(std::string_view(said).substr(0, cut));
      said.erase(0, cut);
      if (is_sound) Act();
    }
    if (!is_sound) {
      const int messages = echo_.messages;
      EXPECT_FALSE(session_.Receive(said));
      EXPECT_EQ(echo_.messages, messages);
      Send();
      EXPECT_TRUE(!serves_ || session_.finished());
    }
    session_.CloseAll(Cancelled("the input is over"));
    EXPECT_EQ(echo_.closed, echo_.started);
    EXPECT_EQ(paused_.closed, paused_.started);
  }

 private:
  void OnWork() override {}
  std::unique_ptr<rpc::Http2Stream> Accept(int32_t stream_id) override {
    return std::make_unique<rpc::ServerStream>(session_, stream_id);
  }
  bool MoveTo(reactor::Reactor& /*target*/) override { return false; }

  std::string MakeFields() {
    const std::string type = Speaker::Field("content-type", "application/grpc");
    if (!serves_) return Speaker::Field(":status", "200") + type;
    return "\x83\x86" + Speaker::Field(":path", source_.Pick(kPaths)) +
           Speaker::Field(":authority", "localhost") + type + Speaker::Field("te", "trailers");
  }
  // The calls that the speaker answers.
  void OpenCalls() {
    for (; calls_ < speaker_.opened(); ++calls_) {
      session_.Open("/t/echo", {}, calls_ % 4 == 3 ? paused_.Factory() : echo_.Factory());
    }
    Send();
  }
  void Send() {
    rpc::ByteChain output;
    session_.Fill(output, SIZE_MAX);
    while (session_.Deliver()) {
    }
  }
  // What the session's owner may do between two inputs.
  void Act() {
    const size_t what = source_.Below(32);
    if (what == 28 && serves_) session_.SendDrainNotice();
    if (what == 29 && serves_) session_.SendDrainGoaway();
    if (what == 30) session_.SendPing();
    if (what == 31 && serves_ && !session_.EvictLargestStream()) {
      session_.Terminate(NGHTTP2_ENHANCE_YOUR_CALM);
    }
    // Otherwise the peer does not read.
    if (what % 8 != 3) Send();
  }

  ByteSource& source_;
  const bool serves_;
  const rpc::ConnectionLimits limits_;
  rpc::ConnectionCounters counters_;
  const rpc::Http2Callbacks callbacks_{limits_};
  ScriptedMethod echo_;
  ScriptedMethod paused_;
  rpc::ServiceTable table_;
  const rpc::PeerInfo peer_;
  const rpc::Http2Environment environment_;
  rpc::Http2Session session_{environment_, peer_, *this};
  Speaker speaker_{source_, [this] { return MakeFields(); }};
  size_t calls_ = 0;
};

}  // namespace
}  // namespace belfry::test

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  // It never turns, so no time passes and no allowance returns.
  static belfry::SystemClock clock;
  static belfry::reactor::Reactor reactor(0, clock);
  belfry::test::ByteSource source({data, size});
  belfry::test::Talk(source, reactor).Run();
  return 0;
}
