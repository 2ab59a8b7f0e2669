// SPDX-License-Identifier: Apache-2.0
//
// A call on its way through the listener's threads and a reactor. The browser tests in
// tests/integration/node cover the real methods and the rules of access.
#include "broker/frontend/console/console_api.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "belfry/v1/admin.pb.h"
#include "net/rpc/typed_method.h"
#include "tests/unit/broker/frontend/http/plain_http_client.h"

namespace belfry::frontend::console {
namespace {

using testing::HasSubstr;

// Writes topics for as long as its call takes them.
class EndlessList final : public rpc::CallHandler {
 public:
  EndlessList(rpc::Call& call, std::promise<void>& closed) : call_(call), closed_(closed) {
    Write();
  }
  void OnMessage(std::string_view /*message*/) override {}
  void OnWritable() override { Write(); }
  void OnClosed(const Status& /*how*/) override { closed_.set_value(); }

 private:
  void Write() {
    v1::TopicStatus topic;
    topic.set_topic(std::string(call_.Metadata("authorization")));
    while (call_.writable()) rpc::WriteMessage(call_, topic);
  }

  rpc::Call& call_;
  std::promise<void>& closed_;
};

class ConsoleApiTest : public testing::Test {
 protected:
  void SetUp() override {
    rpc::ServiceTable methods;
    rpc::AddServerStreaming<v1::ListTopicsRequest>(
        methods, "/belfry.v1.Admin/ListTopics", {},
        [this](const v1::ListTopicsRequest& /*request*/, rpc::Call& call) {
          begun_.set_value();
          return std::make_unique<EndlessList>(call, closed_);
        });
    api_.emplace(std::move(methods), std::vector{&reactor_}, log_, /*allow_anonymous=*/true);
    http::HttpServer::Pages pages;
    pages.api = std::bind_front(&ConsoleApi::Answer, &*api_);
    server_.emplace(std::move(pages));
    reactor_.Start();
    ASSERT_TRUE(server_->Start("127.0.0.1:0").ok());
  }
  // In the order of the daemon.
  void TearDown() override {
    server_->Stop();
    reactor_.Call([] {});
    server_.reset();
    reactor_.Stop();
  }
  static std::string Post(std::string_view target) {
    return fmt::format(
        "POST /api/{} HTTP/1.1\r\nHost: 127.0.0.1\r\nAuthorization: Bearer abc\r\n"
        "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{{}}",
        target);
  }

  SystemClock clock_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText};
  reactor::Reactor reactor_{0, clock_};
  std::promise<void> begun_;
  std::promise<void> closed_;
  std::optional<ConsoleApi> api_;
  std::optional<http::HttpServer> server_;
};

TEST_F(ConsoleApiTest, AListEndsAtItsLimitAndItsCallIsCancelled) {
  EXPECT_THAT(test::Fetch(server_->port(), Post("ListTopics?limit=3")),
              testing::AllOf(HasSubstr(R"({"item":{"topic":"Bearer abc",)"),
                             HasSubstr(R"({"end":{"more":true}})")));
  closed_.get_future().wait();
}

TEST_F(ConsoleApiTest, ASortThatNobodyWaitsForEnds) {
  {
    test::PlainHttpClient browser(server_->port());
    browser.Send(Post("ListTopics?sort=size&limit=3"));
    begun_.get_future().wait();
  }
  closed_.get_future().wait();
}

TEST_F(ConsoleApiTest, TheListenerStopsDuringACall) {
  test::PlainHttpClient browser(server_->port());
  browser.Send(Post("ListTopics?sort=size&limit=3"));
  begun_.get_future().wait();
  server_->Stop();
  closed_.get_future().wait();
}

TEST_F(ConsoleApiTest, ANodeThatShutsDownTakesNoAction) {
  api_->RefuseActions();
  EXPECT_THAT(test::Fetch(server_->port(), Post("Publish")), testing::StartsWith("HTTP/1.1 503 "));
}

}  // namespace
}  // namespace belfry::frontend::console
