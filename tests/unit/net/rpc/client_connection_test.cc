// SPDX-License-Identifier: Apache-2.0
//
// A client against our own server, over loopback.
#include "net/rpc/client_connection.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "tests/support/dialled_client.h"
#include "tests/unit/net/rpc/running_server.h"
#include "tests/unit/net/rpc/scripted_call_handler.h"
#include "tests/unit/net/rpc/talk_method.h"

namespace belfry::test {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class ClientConnectionTest : public ::testing::Test {
 protected:
  ClientConnectionTest() { server_.table.Add(kTalk, {.long_lived = true}, method_.Factory()); }
  // The method must be as the test wants it by now.
  DialledClient& Client(rpc::ClientOptions options = {}) {
    server_.Start();
    options.address = "127.0.0.1:" + std::to_string(server_.port());
    client_.emplace(options);
    EXPECT_TRUE(client_->UntilOpen()) << client_->text();
    return *client_;
  }

  ScriptedMethod method_;
  RunningServer server_;
  std::optional<DialledClient> client_;
};

TEST_F(ClientConnectionTest, TriesShortcutsFirst) {
  RunningServer named;
  named.Start();
  server_.Start();
  const std::string shortcut = "127.0.0.1:" + std::to_string(server_.port());
  const std::string name = "localhost:" + std::to_string(named.port());
  std::string reached;
  // The next address is tried as well when an answer takes a while, as on a busy machine.
  for (int tries = 0; tries < 20 && reached != shortcut; ++tries) {
    DialledClient client({.address = name, .shortcuts = {"127.0.0.1:1", shortcut}});
    ASSERT_TRUE(client.UntilOpen()) << client.text();
    reached = client.connection->peer().address;
  }
  EXPECT_EQ(reached, shortcut);
  // Nobody is there any more.
  DialledClient client({.address = name, .shortcuts = {"127.0.0.1:1"}});
  ASSERT_TRUE(client.UntilOpen()) << client.text();
  EXPECT_EQ(client.connection->peer().address, "127.0.0.1:" + std::to_string(named.port()));
}

TEST_F(ClientConnectionTest, MessagesGoBothWaysUntilBothHaveEnded) {
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk);
  call.Write("one");
  call.Write("");
  ASSERT_TRUE(client.Until([&] { return call.messages.size() == 2; }));
  call.Write("three");
  call.call->Finish(Status());
  call.Write("nobody hears this");
  ASSERT_TRUE(client.UntilClosed(call));
  EXPECT_THAT(call.messages, ElementsAre("one", "", "three"));
  EXPECT_TRUE(call.closed->ok()) << call.text();
  EXPECT_EQ(method_.half_closes, 1);
  EXPECT_EQ(client.closed, std::nullopt);
}

TEST_F(ClientConnectionTest, FlushSendsWithoutWaitingForTheTurn) {
  // Shared: set_value may still be at work when the future has it.
  const auto heard = std::make_shared<std::promise<std::string>>();
  method_.on_message = [heard](rpc::Call&, std::string_view message) {
    heard->set_value(std::string(message));
  };
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk);
  call.Write("now");
  client.connection->Flush();
  // The client's reactor does not turn here.
  EXPECT_EQ(heard->get_future().get(), "now");
}

TEST_F(ClientConnectionTest, TheServerMayEndFirst) {
  method_.on_message = [](rpc::Call& call, std::string_view) {
    Write(call, "enough");
    call.Finish(NotFound("no such thing: 100 % größer\n"));
  };
  DialledClient& client = Client();
  for (int i = 0; i < 3; ++i) {
    DialledCall& call = client.Open(kTalk);
    call.Write("hello");
    ASSERT_TRUE(client.UntilClosed(call));
    EXPECT_THAT(call.messages, ElementsAre("enough"));
    EXPECT_EQ(call.code(), StatusCode::kNotFound);
    EXPECT_EQ(call.text(), "no such thing: 100 % größer\n");
  }
  // Nothing is left of them on either side.
  EXPECT_TRUE(client.Until([&] { return method_.closed == 3; }));
  DialledCall& last = client.Open(kTalk);
  EXPECT_TRUE(last.call->sole_stream());
}

TEST_F(ClientConnectionTest, MetadataGoesAndComes) {
  std::string seen;
  std::optional<Instant> deadline;
  method_.on_start = [&](rpc::Call& call) {
    seen = std::string(call.Metadata("x-node")) + " " + std::string(call.Metadata("content-type"));
    deadline = call.deadline();
    call.Finish(Status());
  };
  DialledClient& client = Client();
  DialledCall& call =
      client.Open(kTalk, {.metadata = {{"x-node", "a"}}, .timeout = std::chrono::minutes(10)});
  std::string type;
  call.on_closed = [&] { type = call.call->Metadata("content-type"); };
  ASSERT_TRUE(client.UntilClosed(call));
  EXPECT_EQ(seen, "a application/grpc");
  EXPECT_EQ(type, "application/grpc");
  ASSERT_TRUE(deadline.has_value());
  EXPECT_LE(*deadline, client.clock.Now() + std::chrono::minutes(10));
  EXPECT_GT(*deadline, client.clock.Now() + std::chrono::minutes(9));
}

TEST_F(ClientConnectionTest, AnUnknownMethodIsToldByStatus) {
  DialledClient& client = Client();
  DialledCall& call = client.Open("/test.Echo/Nothing");
  ASSERT_TRUE(client.UntilClosed(call));
  EXPECT_EQ(call.code(), StatusCode::kUnimplemented);
  EXPECT_EQ(call.text(), "no method /test.Echo/Nothing");
}

TEST_F(ClientConnectionTest, ACancelReachesTheServerAndItsReasonTheHandler) {
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk);
  call.Write("hello");
  call.on_message = [&] {
    call.call->Finish(FailedPrecondition("not what we want"));
    EXPECT_FALSE(call.closed.has_value()) << "not from inside a call";
  };
  ASSERT_TRUE(client.UntilClosed(call));
  EXPECT_EQ(call.code(), StatusCode::kFailedPrecondition);
  EXPECT_TRUE(client.Until([&] { return method_.closed == 1; }));
  EXPECT_EQ(method_.last_closed().code(), StatusCode::kCancelled);
}

TEST_F(ClientConnectionTest, TheDeadlineEndsACallHereEvenIfTheServerSleeps) {
  method_.on_message = [](rpc::Call&, std::string_view) {};
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk, {.timeout = milliseconds(20)});
  ASSERT_TRUE(client.UntilClosed(call));
  EXPECT_EQ(call.code(), StatusCode::kDeadlineExceeded);
  EXPECT_EQ(client.closed, std::nullopt);
}

TEST_F(ClientConnectionTest, AMessageOfManyMegabytesArrivesWhole) {
  server_.table.Add("/test.Echo/Large", {.receive_bytes_max = 64 << 20}, method_.Factory());
  DialledClient& client = Client();
  DialledCall& call = client.Open("/test.Echo/Large", {.receive_bytes_max = 64 << 20});
  call.Write(std::string(10'000'000, 'x'));
  ASSERT_TRUE(client.Until([&] { return call.bytes == 10'000'000; }));
}

TEST_F(ClientConnectionTest, AMessageBeyondTheLimitEndsTheCallOnly) {
  method_.on_start = [](rpc::Call& call) { Write(call, std::string(1001, 'x')); };
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk, {.receive_bytes_max = 1000});
  ASSERT_TRUE(client.UntilClosed(call));
  EXPECT_EQ(call.code(), StatusCode::kResourceExhausted) << call.text();
  EXPECT_TRUE(client.Until([&] { return method_.closed == 1; }));
  EXPECT_EQ(client.closed, std::nullopt);
}

// The server's handler takes nothing: what the client can give away is its window and what the
// connection buffers; then it learns that it must wait.
TEST_F(ClientConnectionTest, AServerThatDoesNotReadMakesTheClientWait) {
  std::atomic<rpc::Call*> paused{nullptr};
  method_.on_start = [&](rpc::Call& call) {
    call.PauseReading();
    paused = &call;
  };
  method_.on_message = [](rpc::Call&, std::string_view) {};
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk);
  const std::string message(10'000, 'x');
  int written = 0;
  for (; call.call->writable(); ++written) {
    ASSERT_LT(written, 1000);
    call.Write(message);
  }
  ASSERT_TRUE(client.Until([&] { return method_.started == 1; }));
  // Another call is not in its way.
  DialledCall& other = client.Open("/test.Echo/Nothing");
  ASSERT_TRUE(client.UntilClosed(other));
  EXPECT_EQ(call.writables, 0);
  EXPECT_GT(call.call->buffered_bytes(), rpc::kLowWaterBytes);
  server_.On(0, [&] { paused.load()->ResumeReading(); });
  ASSERT_TRUE(client.Until([&] { return call.writables == 1; }));
  EXPECT_TRUE(client.Until([&] { return method_.messages == written; }));
}

TEST_F(ClientConnectionTest, AClientThatDoesNotReadMakesTheServerWaitAndLosesNothing) {
  const std::string message(10'000, 'x');
  std::atomic<int> written{0};
  const auto fill = [&](rpc::Call& call) {
    while (written < 200 && call.writable()) {
      Write(call, message);
      ++written;
    }
    if (written == 200) call.Finish(NotFound("the end"));
  };
  method_.on_start = fill;
  method_.on_writable = fill;
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk);
  call.call->PauseReading();
  ASSERT_TRUE(client.Until([&] { return written > 0; }));
  ASSERT_TRUE(client.UntilClosed(client.Open("/test.Echo/Nothing")));
  EXPECT_LT(written, 200);
  EXPECT_EQ(call.bytes, 0u);
  call.on_message = [&] {
    if (call.messages.size() == 30) call.call->PauseReading();
  };
  call.call->ResumeReading();
  ASSERT_TRUE(client.Until([&] { return call.messages.size() == 30; }));
  call.call->ResumeReading();
  ASSERT_TRUE(client.UntilClosed(call));
  EXPECT_EQ(call.messages.size(), 200u);
  EXPECT_EQ(call.text(), "the end");
}

// The status is here already; it waits for the messages before it.
TEST_F(ClientConnectionTest, AStatusDoesNotOvertakeMessagesThatWait) {
  method_.on_start = [](rpc::Call& call) {
    Write(call, "one");
    Write(call, "two");
    call.Finish(Status());
  };
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk);
  call.call->PauseReading();
  call.call->Finish(Status());
  ASSERT_TRUE(client.Until([&] { return method_.closed == 1; }));
  ASSERT_TRUE(client.UntilClosed(client.Open("/test.Echo/Nothing")));
  EXPECT_EQ(call.closed, std::nullopt);
  call.call->ResumeReading();
  ASSERT_TRUE(client.UntilClosed(call));
  EXPECT_THAT(call.messages, ElementsAre("one", "two"));
  EXPECT_TRUE(call.closed->ok());
}

TEST_F(ClientConnectionTest, ADrainingServerFinishesWhatIsOpenAndTakesNothingNew) {
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk);
  call.Write("before");
  ASSERT_TRUE(client.Until([&] { return call.messages.size() == 1; }));
  server_.server().Drain();
  ASSERT_TRUE(client.Until([&] { return client.draining; }));
  EXPECT_FALSE(client.connection->Open(kTalk, {}, [](rpc::Call&) {
    ADD_FAILURE() << "nobody asked for a handler";
    return nullptr;
  }));
  call.Write("after");
  ASSERT_TRUE(client.Until([&] { return call.messages.size() == 2; }));
  EXPECT_EQ(client.closed, std::nullopt);
  call.call->Finish(Status());
  ASSERT_TRUE(client.UntilClosed());
  EXPECT_TRUE(call.closed->ok()) << call.text();
  EXPECT_EQ(client.closed->code(), StatusCode::kUnavailable);
}

TEST_F(ClientConnectionTest, AServerThatGoesEndsEveryCallWithUnavailable) {
  DialledClient& client = Client();
  DialledCall& one = client.Open(kTalk);
  DialledCall& two = client.Open(kTalk);
  two.call->PauseReading();
  one.Write("hello");
  ASSERT_TRUE(client.Until([&] { return one.messages.size() == 1; }));
  server_.server().Stop();
  ASSERT_TRUE(client.UntilClosed());
  EXPECT_EQ(one.code(), StatusCode::kUnavailable);
  EXPECT_EQ(two.code(), StatusCode::kUnavailable);
  EXPECT_THAT(client.text(), HasSubstr("127.0.0.1:" + std::to_string(server_.port())));
  EXPECT_FALSE(client.connection->Open(kTalk, {}, [](rpc::Call&) { return nullptr; }));
}

TEST_F(ClientConnectionTest, MeasuresTheRoundTripAlsoWhileTheServerTalks) {
  DialledClient& client = Client({.ping_interval = milliseconds(5), .ping_intervals_max = 1000});
  ASSERT_TRUE(client.Until([&] { return client.connection->round_trip().has_value(); }));
  DialledCall& call = client.Open(kTalk);
  call.on_message = [&] { call.Write("again"); };
  call.Write("start");
  std::set<Duration> seen;
  EXPECT_TRUE(client.Until([&] {
    seen.insert(*client.connection->round_trip());
    return seen.size() >= 3;
  }));
  EXPECT_GT(*seen.begin(), Duration(0));
}

TEST_F(ClientConnectionTest, CountsWhatMetricsShow) {
  const auto counters = std::make_shared<rpc::ConnectionCounters>();
  DialledClient& client = Client({.counters = counters});
  EXPECT_EQ(counters->connections, 1u);
  DialledCall& call = client.Open(kTalk);
  call.Write(std::string(10'000, 'x'));
  ASSERT_TRUE(client.Until([&] { return call.bytes == 10'000; }));
  client.connection.reset();
  EXPECT_EQ(counters->connections, 0u);
}

// ---- destroyed at any moment ----

class ClientGoes : public ClientConnectionTest {
 protected:
  // The server notices, and nothing of the client is called any more.
  void ExpectGone() {
    EXPECT_EQ(client_->connection, std::nullopt);
    EXPECT_TRUE(server_.WaitUntil([&] { return server_.server().connections() == 0; }));
    const size_t messages = method_.messages;
    for (int i = 0; i < 10; ++i) client_->Turn();
    EXPECT_EQ(method_.messages, messages);
    EXPECT_EQ(client_->closed, std::nullopt);
  }
};

TEST_F(ClientGoes, FromOnMessageWithMoreBehind) {
  method_.on_start = [](rpc::Call& call) {
    for (int i = 0; i < 100; ++i) Write(call, "x");
  };
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk);
  DialledCall& other = client.Open(kTalk);
  call.on_message = other.on_message = [&] {
    client.connection.reset();
    EXPECT_NE(call.call, nullptr) << "its handler still runs";
  };
  ASSERT_TRUE(client.Until([&] { return !client.connection.has_value(); }));
  ExpectGone();
  EXPECT_EQ(call.messages.size() + other.messages.size(), 1u);
  EXPECT_EQ(call.call, nullptr) << "the handler is gone, too";
  EXPECT_EQ(call.closed, std::nullopt);
}

TEST_F(ClientGoes, FromOnWritable) {
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk);
  call.on_writable = [&] { client.connection.reset(); };
  while (call.call->writable()) call.Write(std::string(10'000, 'x'));
  ASSERT_TRUE(client.Until([&] { return !client.connection.has_value(); }));
  ExpectGone();
}

TEST_F(ClientGoes, FromTheEndOfOneOfItsCalls) {
  DialledClient& client = Client();
  DialledCall& call = client.Open("/test.Echo/Nothing");
  DialledCall& other = client.Open("/test.Echo/Nothing");
  call.on_closed = other.on_closed = [&] { client.connection.reset(); };
  ASSERT_TRUE(client.Until([&] { return !client.connection.has_value(); }));
  ExpectGone();
  EXPECT_NE(call.closed.has_value(), other.closed.has_value()) << "only one is told";
}

TEST_F(ClientGoes, WithWhatWasWrittenAndMustWait) {
  DialledClient& client = Client();
  DialledCall& call = client.Open(kTalk, {.timeout = milliseconds(1)});
  call.Write("hello");
  client.connection.reset();
  ExpectGone();
}

TEST_F(ClientConnectionTest, MayGoWhenItOpensAndWhenItIsLost) {
  server_.Start();
  DialledClient client(server_.port());
  client.on_open = [&] { client.connection.reset(); };
  ASSERT_TRUE(client.Until([&] { return client.opened; }));
  DialledClient other(server_.port());
  ASSERT_TRUE(other.UntilOpen());
  DialledCall& one = other.Open(kTalk);
  other.Open(kTalk);
  one.on_closed = [&] { other.connection.reset(); };
  server_.server().Stop();
  ASSERT_TRUE(other.Until([&] { return !other.connection.has_value(); }));
  EXPECT_EQ(other.closed, std::nullopt);
  DialledClient last(server_.port());
  last.on_closed = [&] { last.connection.reset(); };
  ASSERT_TRUE(last.UntilClosed());
}

// A reactor that has stopped never runs what was left to it.
TEST_F(ClientConnectionTest, MayGoAfterItsReactorHasStopped) {
  server_.Start();
  auto client = std::make_unique<DialledClient>(server_.port());
  ASSERT_TRUE(client->UntilOpen());
  client->Open(kTalk).Write("hello");
  client->reactor.Stop();
  client->connection.reset();
}

}  // namespace
}  // namespace belfry::test
