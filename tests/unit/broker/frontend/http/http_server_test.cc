// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/http/http_server.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <future>
#include <list>
#include <thread>

#include "broker/frontend/console/page.h"
#include "broker/observability/escape.h"
#include "common/mutex.h"
#include "tests/support/sanitizers.h"
#include "tests/unit/broker/frontend/http/plain_http_client.h"

namespace belfry::frontend::http {
namespace {

using test::Fetch;
using test::Get;
using test::PlainHttpClient;
using testing::AllOf;
using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

class HttpPages : public testing::Test {
 protected:
  HttpPages() { settings_.patience = std::chrono::seconds(20); }

  HttpServer::Pages Pages() {
    return {
        [this](const Caller&) { return metrics_; },
        [this] { return healthy_.load(); },
        [this] {
          MutexLock lock(mutex_);
          return readiness_;
        },
        [](bool cluster, const Caller&) { return cluster ? R"({"nodes":[]})" : R"({"node":{}})"; },
        [](const std::string& name, const Caller&) -> StatusOr<std::string> {
          if (name.empty()) return InvalidArgument("a topic has a name");
          return "{\"topic\":" + observability::JsonField(name) + "}";
        },
        [](const std::string& id, const Caller&) -> StatusOr<std::string> {
          return NotFound("no session " + id);
        },
        {},
        console::kPageFiles};
  }
  // Starts on a port of the system's choice.
  void Start() {
    server_ = std::make_unique<HttpServer>(Pages(), settings_);
    const Status status = server_->Start("127.0.0.1:0");
    ASSERT_TRUE(status.ok()) << status;
    port_ = server_->port();
  }
  void SetReadiness(observability::Readiness readiness) {
    MutexLock lock(mutex_);
    readiness_ = std::move(readiness);
  }

  std::string metrics_ = "belfry_core_sessions 3\n";
  std::atomic<bool> healthy_ = true;
  Mutex mutex_;
  observability::Readiness readiness_{true, {}};
  HttpServerSettings settings_;
  std::unique_ptr<HttpServer> server_;
  uint16_t port_ = 0;
};

TEST_F(HttpPages, ShowsMetrics) {
  Start();
  EXPECT_THAT(Get(port_, "/metrics"),
              AllOf(StartsWith("HTTP/1.1 200 "),
                    HasSubstr("\r\ncontent-type: text/plain; version=0.0.4; charset=utf-8\r\n"),
                    EndsWith("\r\n\r\nbelfry_core_sessions 3\n")));
}

TEST_F(HttpPages, ShowsHealth) {
  Start();
  EXPECT_THAT(Get(port_, "/healthz"), AllOf(StartsWith("HTTP/1.1 200 "), EndsWith("\r\n\r\nok\n")));
  healthy_ = false;
  EXPECT_THAT(Get(port_, "/healthz"), AllOf(StartsWith("HTTP/1.1 503 "), EndsWith("\r\nnot ok\n")));
}

TEST_F(HttpPages, ProbesDoNotWaitForPages) {
  settings_.threads = 1;
  HttpServer::Pages pages = Pages();
  std::promise<void> asked;
  std::promise<void> free;
  pages.metrics = [&](const Caller&) {
    asked.set_value();
    free.get_future().wait();
    return std::string("late\n");
  };
  HttpServer server(std::move(pages), settings_);
  ASSERT_TRUE(server.Start("127.0.0.1:0").ok());
  std::thread slow([&] { EXPECT_THAT(Get(server.port(), "/metrics"), EndsWith("late\n")); });
  asked.get_future().wait();
  EXPECT_THAT(Get(server.port(), "/healthz"), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(Get(server.port(), "/readyz"), StartsWith("HTTP/1.1 200 "));
  free.set_value();
  slow.join();
}

TEST_F(HttpPages, ShowsReadinessAndWhyNot) {
  Start();
  EXPECT_THAT(Get(port_, "/readyz"), AllOf(StartsWith("HTTP/1.1 200 "), EndsWith("\r\nready\n")));
  EXPECT_THAT(Get(port_, "/readyz?json"), AllOf(StartsWith("HTTP/1.1 200 "),
                                                HasSubstr("\r\ncontent-type: application/json\r\n"),
                                                EndsWith("\r\n{\"ready\":true,\"reasons\":[],"
                                                         "\"lacks_copies\":false}\n")));
  SetReadiness({false, {"draining", "store says \"offline\""}});
  EXPECT_THAT(Get(port_, "/readyz"),
              AllOf(StartsWith("HTTP/1.1 503 "), EndsWith("\r\nnot ready\n- draining\n"
                                                          "- store says \"offline\"\n")));
  EXPECT_THAT(
      Fetch(port_, "GET /readyz HTTP/1.1\r\nHost: x\r\nAccept: application/json\r\n\r\n"),
      AllOf(StartsWith("HTTP/1.1 503 "),
            EndsWith(
                "{\"ready\":false,\"reasons\":[\"draining\",\"store says \\\"offline\\\"\"],"
                "\"lacks_copies\":false}\n")));
}

TEST_F(HttpPages, ANodeThatLacksCopiesIsReadyUnlessSomebodyAsksForThem) {
  Start();
  SetReadiness({true, {}, /*lacks_copies=*/true});
  EXPECT_THAT(Get(port_, "/readyz"), AllOf(StartsWith("HTTP/1.1 200 "), EndsWith("\r\nready\n")));
  EXPECT_THAT(Get(port_, "/readyz?copies"),
              AllOf(StartsWith("HTTP/1.1 503 "), EndsWith("but its replicas are incomplete\n")));
  EXPECT_THAT(Get(port_, "/readyz?copies=first"), StartsWith("HTTP/1.1 200 "));
  SetReadiness({true, {}, /*lacks_copies=*/false, /*catches_up=*/true});
  EXPECT_THAT(Get(port_, "/readyz?copies"), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(Get(port_, "/readyz?copies=first"), StartsWith("HTTP/1.1 503 "));
}

TEST_F(HttpPages, ForPrometheusAndProbesAloneOnOtherMachines) {
  settings_.metrics_only = true;
  settings_.is_token = [](std::string_view word) { return word == "secret"; };
  Start();
  const auto metrics = [&](const std::string& header) {
    return Fetch(port_, "GET /metrics HTTP/1.1\r\nHost: x\r\n" + header + "\r\n");
  };
  EXPECT_THAT(metrics(""), AllOf(StartsWith("HTTP/1.1 401 "), HasSubstr("WWW-Authenticate: Bearer"),
                                 HasSubstr("security.metrics_token_file")));
  EXPECT_THAT(metrics("Authorization: Bearer secre\r\n"), StartsWith("HTTP/1.1 401 "));
  EXPECT_THAT(metrics("Authorization: bearer secret\r\n"), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(metrics("Authorization: Basic secret\r\n"), StartsWith("HTTP/1.1 401 "));
  EXPECT_THAT(metrics("Authorization: Bearer secret\r\n"),
              AllOf(StartsWith("HTTP/1.1 200 "), EndsWith(metrics_)));
  EXPECT_THAT(Get(port_, "/healthz"), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(Get(port_, "/readyz"), StartsWith("HTTP/1.1 200 "));
  for (const char* target : {"/", "/status.json", "/status.js"}) {
    EXPECT_THAT(Get(port_, target),
                AllOf(StartsWith("HTTP/1.1 404 "), HasSubstr("this listener has /metrics")))
        << target;
  }
}

TEST_F(HttpPages, ShowsTheStatusPage) {
  Start();
  const auto is = [](const char* type, const char* text) {
    return AllOf(StartsWith("HTTP/1.1 200 "), HasSubstr("\r\ncontent-type: " + std::string(type)),
                 HasSubstr(text));
  };
  EXPECT_THAT(Get(port_, "/"), is("text/html; charset=utf-8", "<!doctype html>"));
  EXPECT_THAT(Get(port_, "/status.js"), is("text/javascript; charset=utf-8", "/status.json"));
  EXPECT_THAT(Get(port_, "/status.css"), is("text/css; charset=utf-8", "color-scheme"));
  EXPECT_THAT(Get(port_, "/icon.svg"), is("image/svg+xml", "<svg"));
  EXPECT_THAT(Get(port_, "/status.json"), is("application/json", "\r\n\r\n{\"node\":{}}\n"));
  EXPECT_THAT(Get(port_, "/status.json?cluster"),
              is("application/json", "\r\n\r\n{\"nodes\":[]}\n"));
}

TEST_F(HttpPages, ShowsOneTopicOrSession) {
  Start();
  EXPECT_THAT(
      Get(port_, "/topic.json?name=a.%3Cb%3E%20%C3%A9%2B%26"),
      AllOf(StartsWith("HTTP/1.1 200 "), HasSubstr("\r\ncontent-type: application/json\r\n"),
            EndsWith("\r\n\r\n{\"topic\":\"a.<b> \u00e9+&\"}\n")));
  for (const char* target : {"/topic.json", "/topic.json?name", "/topic.json?id=a"}) {
    EXPECT_THAT(Get(port_, target),
                AllOf(StartsWith("HTTP/1.1 400 "), EndsWith("\r\n\r\na topic has a name\n")));
  }
  EXPECT_THAT(Get(port_, "/session.json?id=%3Cscript%3E"),
              AllOf(StartsWith("HTTP/1.1 404 "), HasSubstr("\r\ncontent-type: text/plain"),
                    HasSubstr("\r\nX-Content-Type-Options: nosniff\r\n"),
                    EndsWith("\r\n\r\nno session <script>\n")));
}

TEST_F(HttpPages, TheStatusPageAsksNobodyElseAndRunsNothingInline) {
  Start();
  for (const char* target : {"/", "/status.js", "/status.css"}) {
    std::string text = Get(port_, target);
    // The name of a language, not an address.
    const std::string svg = "http://www.w3.org/2000/svg";
    for (size_t at = 0; (at = text.find(svg)) != std::string::npos;) text.erase(at, svg.size());
    EXPECT_THAT(text, Not(HasSubstr("://"))) << target;
    EXPECT_THAT(text, Not(HasSubstr("innerHTML"))) << target;
  }
  EXPECT_THAT(Get(port_, "/"), AllOf(Not(HasSubstr("<style")), Not(HasSubstr(" style=")),
                                     Not(HasSubstr("<script>")), Not(HasSubstr(" onclick="))));
}

// A page from elsewhere whose name was made to lead here asks by that name.
TEST_F(HttpPages, OnLoopbackTheStatusIsNotForOtherNames) {
  settings_.loopback = true;
  Start();
  const auto ask = [this](const std::string& host, const std::string& page = "/status.json") {
    return Fetch(port_, "GET " + page + " HTTP/1.1\r\n" + host + "\r\n");
  };
  for (const char* host : {"", "Host: localhost:7452\r\n", "Host: belfry.localhost\r\n",
                           "Host: 127.0.0.1:7452\r\n", "Host: [::1]:7452\r\n"}) {
    EXPECT_THAT(ask(host), StartsWith("HTTP/1.1 200 ")) << host;
  }
  for (const char* host : {"Host: evil.example:7452\r\n", "Host: 127.0.0.1.evil.example\r\n",
                           "Host: notlocalhost\r\n", "Host: :\r\n"}) {
    EXPECT_THAT(ask(host),
                AllOf(StartsWith("HTTP/1.1 403 "), Not(HasSubstr("node")), Not(HasSubstr("evil"))))
        << host;
  }
  for (const char* page : {"/topic.json?name=a", "/session.json?id=a"}) {
    EXPECT_THAT(ask("Host: evil.example\r\n", page), StartsWith("HTTP/1.1 403 ")) << page;
  }
}

TEST_F(HttpPages, BeyondLoopbackAnyNameMayLeadHere) {
  Start();
  EXPECT_THAT(Fetch(port_, "GET /status.json HTTP/1.1\r\nHost: broker.town\r\n\r\n"),
              StartsWith("HTTP/1.1 200 "));
}

TEST_F(HttpPages, ListsThePagesWhenAskedForAnother) {
  Start();
  for (const char* target :
       {"/index.html", "/metricsx", "/../etc/passwd", "/%2e%2e/x", "/<script>"}) {
    EXPECT_THAT(Get(port_, target),
                AllOf(StartsWith("HTTP/1.1 404 "), HasSubstr("/metrics"), HasSubstr("/healthz"),
                      HasSubstr("/readyz"), Not(HasSubstr("<script>"))))
        << target;
  }
}

TEST_F(HttpPages, ServesGetAndHeadAlone) {
  Start();
  for (const char* method : {"POST", "PUT", "DELETE", "PATCH", "OPTIONS"}) {
    const std::string request =
        std::string(method) + " /metrics HTTP/1.1\r\nHost: x\r\ncontent-length: 5\r\n\r\nhello";
    EXPECT_THAT(Fetch(port_, request),
                AllOf(StartsWith("HTTP/1.1 405 "), HasSubstr("\r\nAllow: GET, HEAD\r\n"),
                      Not(HasSubstr("belfry_core"))))
        << method;
  }
  EXPECT_THAT(Fetch(port_, "HEAD /healthz HTTP/1.1\r\nHost: x\r\n\r\n"),
              AllOf(StartsWith("HTTP/1.1 200 "), EndsWith("\r\n\r\n")));
}

TEST_F(HttpPages, SendsHeadersThatKeepBrowsersHonest) {
  Start();
  for (const char* target : {"/", "/status.json", "/metrics", "/healthz", "/readyz", "/nothing"}) {
    EXPECT_THAT(Get(port_, target),
                AllOf(HasSubstr("\r\nX-Content-Type-Options: nosniff\r\n"),
                      HasSubstr("\r\nCache-Control: no-store\r\n"),
                      HasSubstr("\r\nContent-Security-Policy: default-src 'none'"),
                      Not(HasSubstr("\r\nServer:")), Not(HasSubstr("Access-Control-Allow"))))
        << target;
  }
}

TEST_F(HttpPages, AnswersNonsenseAndGoesOn) {
  Start();
  for (const std::string& request :
       {std::string("nonsense\r\n\r\n"), std::string("GET\r\n\r\n"),
        std::string("GET /healthz HTTP/9.9\r\n\r\n"), std::string(100, '\0') + "\r\n\r\n",
        "GET /" + std::string(9'000, 'a') + " HTTP/1.1\r\n\r\n",
        std::string("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n", 15)}) {
    EXPECT_THAT(Fetch(port_, request), Not(StartsWith("HTTP/1.1 200 ")));
  }
  EXPECT_THAT(Get(port_, "/healthz"), StartsWith("HTTP/1.1 200 "));
}

TEST_F(HttpPages, CutsARequestThatDoesNotEnd) {
  settings_.threads = 1;
  Start();
  PlainHttpClient endless(port_);
  endless.Send("GET /metrics HTTP/1.1\r\n");
  const std::string header = "X-Filler: " + std::string(1'000, 'x') + "\r\n";
  for (int i = 0; i < 200; ++i) endless.Send(header);
  EXPECT_THAT(endless.ReadAll(), StartsWith("HTTP/1.1 431 "));
  EXPECT_THAT(Get(port_, "/healthz"), StartsWith("HTTP/1.1 200 "));
}

TEST_F(HttpPages, CutsClientsThatDoNotEndTheirRequest) {
  settings_.patience = std::chrono::milliseconds(300);
  Start();
  std::list<PlainHttpClient> slow;
  for (int i = 0; i < 6; ++i) slow.emplace_back(port_).Send("GET /he");
  for (PlainHttpClient& client : slow) EXPECT_EQ(client.ReadAll(), "");
}

// Browsers open some in advance, and may never use them; a health check must not wait for that.
TEST_F(HttpPages, ConnectionsThatSayNothingDelayNobody) {
  settings_.threads = 1;
  settings_.patience = std::chrono::hours(1);
  Start();
  std::list<PlainHttpClient> silent;
  for (int i = 0; i < 200; ++i) {
    silent.emplace_back(port_);
    // Half of them have at least begun.
    if (i % 2 == 0) silent.back().Send("GET /healthz HTTP/1.1\r\nHost:");
  }
  EXPECT_THAT(Get(port_, "/healthz"), StartsWith("HTTP/1.1 200 "));
  // All of them are still open, and served as soon as they ask.
  bool begun = true;
  for (PlainHttpClient& client : silent) {
    client.Send(begun ? " x\r\n\r\n" : "GET /healthz HTTP/1.1\r\n\r\n");
    ASSERT_THAT(client.ReadAll(), StartsWith("HTTP/1.1 200 "));
    begun = !begun;
  }
}

TEST_F(HttpPages, ClientsThatDoNotReadDelayNobody) {
  settings_.threads = 1;
  settings_.patience = std::chrono::hours(1);
  // More than the kernel keeps for a connection.
  metrics_.assign(size_t{16} << 20, 'm');
  Start();
  PlainHttpClient slow(port_);
  slow.Send("GET /metrics HTTP/1.1\r\n\r\n");
  EXPECT_THAT(Get(port_, "/healthz"), StartsWith("HTTP/1.1 200 "));
  EXPECT_GT(slow.ReadAll().size(), metrics_.size());
}

TEST_F(HttpPages, TheClientWaitedForLongestMakesRoom) {
  settings_.connections_max = 3;
  settings_.patience = std::chrono::hours(1);
  Start();
  std::list<PlainHttpClient> silent;
  for (int i = 0; i < 10; ++i) silent.emplace_back(port_);
  EXPECT_THAT(Get(port_, "/healthz"), StartsWith("HTTP/1.1 200 "));
  EXPECT_EQ(silent.front().ReadAll(), "");
  silent.back().Send("GET /healthz HTTP/1.1\r\n\r\n");
  EXPECT_THAT(silent.back().ReadAll(), StartsWith("HTTP/1.1 200 "));
}

TEST_F(HttpPages, AConnectionWhosePageIsBeingMadeKeepsItsPlace) {
  settings_.connections_max = 2;
  HttpServer::Pages pages = Pages();
  std::promise<void> asked;
  std::promise<void> free;
  pages.metrics = [&](const Caller&) {
    asked.set_value();
    free.get_future().wait();
    return std::string("late\n");
  };
  HttpServer server(std::move(pages), settings_);
  ASSERT_TRUE(server.Start("127.0.0.1:0").ok());
  PlainHttpClient first(server.port());
  first.Send("GET /metrics HTTP/1.1\r\n\r\n");
  asked.get_future().wait();
  std::list<PlainHttpClient> silent;
  for (int i = 0; i < 2; ++i) silent.emplace_back(server.port());
  EXPECT_EQ(silent.front().ReadAll(), "");
  free.set_value();
  EXPECT_THAT(first.ReadAll(), EndsWith("late\n"));
}

TEST_F(HttpPages, ServesManyAtOnce) {
  Start();
  std::vector<std::thread> clients;
  std::atomic<int> good = 0;
  for (int i = 0; i < 8; ++i) {
    clients.emplace_back([&] {
      for (int n = 0; n < 25; ++n) {
        if (Get(port_, "/metrics").find("belfry_core_sessions 3") != std::string::npos) ++good;
      }
    });
  }
  for (std::thread& client : clients) client.join();
  EXPECT_EQ(good, 200);
}

TEST_F(HttpPages, StopEndsWaitsUnderWay) {
  settings_.threads = 1;
  settings_.patience = std::chrono::hours(1);
  Start();
  PlainHttpClient silent(port_);
  silent.Send("GET /he");
  server_.reset();
  EXPECT_EQ(silent.ReadAll(), "");
}

TEST_F(HttpPages, SaysWhyItCannotListen) {
  Start();
  HttpServer second(Pages());
  const Status taken = second.Start("127.0.0.1:" + std::to_string(port_));
  ASSERT_FALSE(taken.ok()) << "two brokers must not share a port";
  EXPECT_EQ(MessageOf(taken), "cannot listen on 127.0.0.1:" + std::to_string(port_) +
                                  ": bind: Address already in use");
  HttpServer elsewhere(Pages());
  EXPECT_THAT(MessageOf(elsewhere.Start("203.0.113.1:0")),
              HasSubstr("cannot listen on 203.0.113.1:0: "));
}

TEST_F(HttpPages, ListensOnIpv6) {
  HttpServer server(Pages());
  const Status status = server.Start("[::1]:0");
  if (MessageOf(status).find("Cannot assign requested address") != std::string::npos) {
    GTEST_SKIP() << "this machine has no IPv6";
  }
  ASSERT_TRUE(status.ok()) << status;
  EXPECT_GT(server.port(), 0);
}

// A broker with many clients has no descriptor left for a scrape that select() could wait on.
TEST_F(HttpPages, ServesOnHighDescriptors) {
  rlimit limit = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
  rlimit higher = {std::max<rlim_t>(limit.rlim_cur, 2'048), limit.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &higher), 0);
  Start();
  std::vector<int> fillers;
  while (fillers.empty() || fillers.back() < 1'100) {
    fillers.push_back(open("/dev/null", O_RDONLY | O_CLOEXEC));
    ASSERT_GE(fillers.back(), 0);
  }
  EXPECT_THAT(Get(port_, "/healthz"), StartsWith("HTTP/1.1 200 "));
  for (const int fd : fillers) close(fd);
  setrlimit(RLIMIT_NOFILE, &limit);
}

TEST_F(HttpPages, RecoversWhenDescriptorsRunOut) {
  BELFRY_SKIP_IF_SANITIZER_NEEDS_DESCRIPTORS();
  Start();
  rlimit limit = {};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &limit), 0);
  rlimit low = {256, limit.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  std::vector<int> fillers;
  for (int fd = 0; (fd = open("/dev/null", O_RDONLY | O_CLOEXEC)) >= 0;) fillers.push_back(fd);
  ASSERT_FALSE(fillers.empty());
  // The last descriptor is the client's; the server has none to accept it.
  close(fillers.back());
  fillers.pop_back();
  PlainHttpClient waiting(port_);
  waiting.Send("GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n");
  for (const int fd : fillers) close(fd);
  EXPECT_THAT(waiting.ReadAll(), testing::AnyOf("", StartsWith("HTTP/1.1 200 ")));
  EXPECT_THAT(Get(port_, "/healthz"), StartsWith("HTTP/1.1 200 "));
  setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace
}  // namespace belfry::frontend::http
