// SPDX-License-Identifier: Apache-2.0
//
// PublishAndWait over a real socket, on which the publishing thread reads. The server confirms
// every publish, except those with the payloads "hang up" and "say nothing".
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "belfry/belfry.h"
#include "common/wire/wire_reader.h"
#include "common/wire/wire_writer.h"
#include "tests/unit/net/rpc/running_server.h"
#include "tests/unit/net/rpc/scripted_call_handler.h"

namespace belfry::test {
namespace {

using std::chrono::seconds;

PublishOptions Within(std::chrono::milliseconds timeout) {
  PublishOptions options;
  options.timeout = timeout;
  return options;
}

std::string Field(uint32_t number, std::string_view bytes) {
  std::string field(wire::BytesFieldSize(number, bytes.size()), '\0');
  wire::WireWriter(field.data()).BytesField(number, bytes);
  return field;
}

// Returns the ServerFrame that confirms a whole PublishBatch.
std::string ResultsOf(std::string_view batch) {
  std::string_view producer;
  uint64_t first = 0;
  uint64_t count = 0;
  wire::WireReader reader(batch);
  uint32_t field = 0;
  for (auto type = wire::WireType::kBytes; !reader.done() && reader.ReadTag(&field, &type);) {
    EXPECT_TRUE(field == 1   ? reader.ReadBytes(&producer)
                : field == 2 ? reader.ReadVarint(&first)
                             : reader.Skip(type));
    count += field == 3 ? 1 : 0;
  }
  std::string through(wire::VarintFieldSize(2, first + count - 1), '\0');
  wire::WireWriter(through.data()).VarintField(2, first + count - 1);
  return Field(6, Field(1, producer) + through);
}

class PublishAndWait : public testing::Test {
 protected:
  PublishAndWait() {
    session_.on_message = [this](rpc::Call& call, std::string_view frame) {
      wire::WireReader reader(frame);
      uint32_t kind = 0;
      auto type = wire::WireType::kBytes;
      std::string_view body;
      ASSERT_TRUE(reader.ReadTag(&kind, &type) && reader.ReadBytes(&body));
      // A Welcome with `version` and `idempotency_keys`.
      if (kind == 1) return Write(call, Field(1, "\x08\x01\x80\x01\x01"));
      if (kind == 8 || body.find("hang up") != body.npos) return call.Finish(Unavailable("gone"));
      if (kind != 4) return;
      if (body.find("say nothing") != body.npos) return void(++unanswered_);
      Write(call, ResultsOf(body));
    };
    server_.table.Add("/belfry.v1.Broker/Session", {.long_lived = true}, session_.Factory());
    server_.Start();
  }

  std::unique_ptr<Client> NewClient(ClientOptions options = {}) {
    options.endpoints = {"127.0.0.1:" + std::to_string(server_.port())};
    auto client = Client::Create(std::move(options));
    EXPECT_TRUE(client->WaitUntilConnected(seconds(60)));
    return client;
  }

  const PublishOptions patient_ = Within(seconds(60));
  std::atomic<int> unanswered_{0};
  ScriptedMethod session_;
  RunningServer server_;
};

TEST_F(PublishAndWait, ThreadsAndCallbacksShareOneClient) {
  const auto client = NewClient();
  std::atomic<int> confirmed{0};
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < 500; ++i) {
        confirmed += client->PublishAndWait("t", "x", patient_).ok() ? 1 : 0;
        if (i % 10 != 0) continue;
        client->Publish("t", "x", patient_, [&](const PublishResult&) {
          confirmed += client->PublishAndWait("t", "from a callback", patient_).ok() ? 1 : 0;
        });
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_TRUE(server_.WaitUntil([&] { return confirmed == 4 * 550; })) << confirmed;
}

TEST_F(PublishAndWait, EndsWithItsTimeoutAndTheLoopReadsAgain) {
  const auto client = NewClient();
  const PublishResult outcome =
      client->PublishAndWait("t", "say nothing", Within(std::chrono::milliseconds(20)));
  EXPECT_EQ(outcome.error.code, Error::kTimeout);
  EXPECT_TRUE(client->Publish("t", "x", patient_).get().ok());
}

TEST_F(PublishAndWait, EndsWithItsSessionAndTheClientReconnects) {
  const auto client = NewClient();
  EXPECT_EQ(client->PublishAndWait("t", "hang up", patient_).kind, PublishResult::Kind::kUnknown);
  EXPECT_TRUE(client->PublishAndWait("t", "x", patient_).ok());
}

TEST_F(PublishAndWait, EndsWhenAnotherThreadClosesTheClient) {
  const auto client = NewClient();
  std::thread closer([&] {
    EXPECT_TRUE(server_.WaitUntil([&] { return unanswered_ == 1; }));
    client->Close();
  });
  EXPECT_EQ(client->PublishAndWait("t", "say nothing", patient_).error.code, Error::kClientClosed);
  closer.join();
  EXPECT_EQ(client->PublishAndWait("t", "x").kind, PublishResult::Kind::kFailed);
}

TEST_F(PublishAndWait, WorksWithEveryExecutorAndAckLevel) {
  for (const auto& executor : {MakeInlineExecutor(), MakeThreadPool(2)}) {
    ClientOptions options;
    options.executor = executor;
    const auto client = NewClient(options);
    EXPECT_TRUE(client->PublishAndWait("t", "x", patient_).ok());
    PublishOptions without_result;
    without_result.ack = AckLevel::kNone;
    EXPECT_TRUE(client->PublishAndWait("t", "say nothing", without_result).ok());
    EXPECT_EQ(client->PublishAndWait("", "x").error.code, Error::kBadTopic);
  }
}

}  // namespace
}  // namespace belfry::test
