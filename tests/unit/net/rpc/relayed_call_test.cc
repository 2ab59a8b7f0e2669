// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/relayed_call.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>

#include "tests/support/http2_client.h"
#include "tests/unit/net/rpc/running_server.h"
#include "tests/unit/net/rpc/talk_method.h"

namespace belfry::test {
namespace {

struct RelayTally {
  std::atomic<size_t> taken_bytes{0};
  std::atomic<int> closed{0};
  std::atomic<StatusCode> how{StatusCode::kOk};
};

// Echoes each message, and reads only while it can write.
class PacedEcho final : public rpc::CallHandler {
 public:
  PacedEcho(rpc::Call& call, RelayTally& tally) : call_(call), tally_(tally) {}

  void OnMessage(std::string_view message) override {
    EXPECT_TRUE(call_.reactor().InThread());
    EXPECT_EQ(call_.reactor().index(), 1);
    tally_.taken_bytes += message.size();
    call_.StartMessage(message.size()).Append(message);
    if (!call_.writable()) call_.PauseReading();
  }
  void OnWritable() override { call_.ResumeReading(); }
  void OnHalfClose() override { call_.Finish(NotFound("the end")); }
  void OnClosed(const Status& how) override {
    tally_.how = how.code();
    ++tally_.closed;
  }

 private:
  rpc::Call& call_;
  RelayTally& tally_;
};

class RelayedCall : public testing::Test {
 protected:
  RelayedCall() {
    server_.table.Add(kTalk, {}, [this](rpc::Call& call) {
      return rpc::RelayCall(call, server_.reactor(1), [this](rpc::Call& relayed) {
        return std::make_unique<PacedEcho>(relayed, tally_);
      });
    });
    server_.Start();
  }

  RelayTally tally_;
  RunningServer server_{2};
};

TEST_F(RelayedCall, CarriesAllMessagesInOrderAndThenTheStatus) {
  Http2Client client(server_.port());
  const int32_t call = client.Open(kTalk);
  const auto message = [](size_t i) { return std::string(i * i % 50'000, static_cast<char>(i)); };
  for (size_t i = 0; i < 500; ++i) client.Send(call, message(i));
  client.HalfClose(call);
  ASSERT_TRUE(client.WaitClosed(call));
  ASSERT_EQ(client.reply(call).messages.size(), 500U);
  for (size_t i = 0; i < 500; ++i) ASSERT_EQ(client.reply(call).messages[i], message(i)) << i;
  EXPECT_EQ(client.reply(call).Status(), "5");
  EXPECT_TRUE(server_.WaitUntil([&] { return tally_.closed == 1; }));
}

TEST_F(RelayedCall, BackPressureAndACancelPassThrough) {
  Http2Client client(server_.port(), {.stream_window_bytes = 65'535, .return_windows = false});
  const int32_t stuck = client.Open(kTalk);
  for (int i = 0; i < 1000; ++i) client.Send(stuck, std::string(10'000, 'x'));
  ASSERT_TRUE(client.Wait([&] { return tally_.taken_bytes > rpc::kHighWaterBytes; }));
  for (int i = 0; i < 50; ++i) {
    client.Ping();
    ASSERT_TRUE(client.Wait([&] { return client.pings_answered() > i; }));
  }
  EXPECT_LT(tally_.taken_bytes, 4 * rpc::kHighWaterBytes);
  client.Reset(stuck);
  ASSERT_TRUE(client.Flush());
  EXPECT_TRUE(server_.WaitUntil([&] { return tally_.closed == 1; }));
  EXPECT_EQ(tally_.how, StatusCode::kCancelled);
}

}  // namespace
}  // namespace belfry::test
