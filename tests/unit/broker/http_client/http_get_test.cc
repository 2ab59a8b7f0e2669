// SPDX-License-Identifier: Apache-2.0
#include "broker/http_client/http_get.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <optional>
#include <string>

#include "net/rpc/tls_context.h"
#include "tests/support/key_server.h"
#include "tests/support/raw_listener.h"
#include "tests/support/test_certificates.h"

namespace belfry::http_client {
namespace {

using testing::HasSubstr;

StatusOr<std::string> Get(const std::string& text, HttpGet::Bounds bounds = {}) {
  const auto address = WebAddress::Parse(text);
  if (!address.ok()) return address.status();
  const SystemClock clock;
  reactor::Reactor reactor(0, clock);
  std::optional<StatusOr<std::string>> outcome;
  std::optional<HttpGet> get;
  get.emplace(reactor, *address, bounds, [&](const StatusOr<std::string>& body) {
    EXPECT_FALSE(outcome.has_value());
    outcome = body;
    get.reset();
  });
  while (!outcome.has_value()) reactor.RunTurn(Instant::max());
  return *outcome;
}

std::string WhyNot(const std::string& address, HttpGet::Bounds bounds = {}) {
  return MessageOf(Get(address, bounds).status());
}

TEST(HttpGet, BringsTheBody) {
  test::KeyServer server;
  const std::string body(300'000, 'k');
  server.Serve(body);
  const auto got = Get(server.address());
  ASSERT_TRUE(got.ok()) << got.status();
  EXPECT_EQ(*got, body);
  EXPECT_THAT(server.request(), testing::StartsWith("GET /keys.json HTTP/1.1\r\nHost: 127.0.0.1:"));
}

TEST(HttpGet, FindsLocalhost) {
  test::KeyServer server;
  server.Serve("{}");
  std::string address = server.address();
  address.replace(address.find("127.0.0.1"), 9, "localhost");
  EXPECT_EQ(Get(address).value_or("(none)"), "{}");
}

TEST(HttpGet, SaysWhyThereIsNone) {
  test::KeyServer server;
  EXPECT_THAT(WhyNot(server.address()), HasSubstr("404 Not Found"));
  server.Serve(std::string(2 << 20, 'k'));
  EXPECT_THAT(WhyNot(server.address()), HasSubstr("sent more than 1MiB"));
  server.Say("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nshort");
  EXPECT_THAT(WhyNot(server.address()), HasSubstr("before the response was complete"));
}

TEST(HttpGet, GivesUpServersThatKeepItWaiting) {
  const HttpGet::Bounds hasty = {.time = std::chrono::milliseconds(20)};
  for (const char* const words : {"", "HTTP/1.1 200 OK\r\n", "HTTP/1.1 200 OK\r\nA: b\r\n\r\n{"}) {
    test::RawListener slow({.bytes = words});
    const std::string address = fmt::format("http://127.0.0.1:{}/", slow.port());
    EXPECT_EQ(WhyNot(address, hasty), "did not respond within 20ms");
  }
  test::RawListener silent({.bytes = ""});
  const std::string address = fmt::format("https://127.0.0.1:{}/", silent.port());
  EXPECT_EQ(WhyNot(address, hasty), "did not respond within 20ms");
}

TEST(HttpGet, SaysThatAServerHasNoTls) {
  test::RawListener plain({.bytes = "HTTP/1.1 400 Bad Request\r\n\r\n"});
  EXPECT_THAT(WhyNot(fmt::format("https://127.0.0.1:{}/", plain.port())),
              HasSubstr("does not speak TLS"));
}

TEST(HttpGet, SaysThatNobodyListens) {
  std::string address;
  { address = test::KeyServer().address(); }
  EXPECT_THAT(WhyNot(address), HasSubstr("cannot be reached: 127.0.0.1"));
}

class HttpGetOverTls : public testing::Test {
 protected:
  // OpenSSL's own way to say which authorities the system trusts.
  void Trust() { setenv("SSL_CERT_FILE", authority_.cert.c_str(), 1); }
  void TearDown() override { unsetenv("SSL_CERT_FILE"); }
  std::shared_ptr<SSL_CTX> ContextFor(std::string_view names) {
    const test::CertificateFiles files = folder_.Issue(authority_, "login", "serverAuth", names);
    const auto context =
        rpc::LoadPlainServerTls({.cert = files.cert, .key = files.key, .client_ca = ""});
    EXPECT_TRUE(context.ok()) << context.status();
    return context.value_or(nullptr);
  }

  test::TestCertificates folder_;
  const test::CertificateFiles authority_ = folder_.MakeAuthority("ca");
};

TEST_F(HttpGetOverTls, AsksServersThatTheSystemTrusts) {
  test::KeyServer server(ContextFor("IP:127.0.0.1"));
  server.Serve("{}");
  const std::string why = WhyNot(server.address());
  EXPECT_THAT(why, HasSubstr("its certificate is refused"));
  EXPECT_THAT(why, HasSubstr("update-ca-certificates"));
  EXPECT_EQ(server.asked(), 0);
  Trust();
  const auto got = Get(server.address());
  EXPECT_EQ(got.value_or("(none)"), "{}") << got.status();
}

TEST_F(HttpGetOverTls, WantsTheServersOwnName) {
  Trust();
  test::KeyServer server(ContextFor("DNS:other.example,IP:127.0.0.2"));
  EXPECT_THAT(WhyNot(server.address()), HasSubstr("IP address mismatch"));
  EXPECT_EQ(server.asked(), 0);
}

}  // namespace
}  // namespace belfry::http_client
