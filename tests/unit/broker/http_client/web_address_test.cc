// SPDX-License-Identifier: Apache-2.0
#include "broker/http_client/web_address.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace belfry::http_client {
namespace {

using testing::HasSubstr;

TEST(WebAddress, HasServerAndTarget) {
  struct Case {
    const char* text;
    bool tls;
    const char* host;
    const char* host_port;
    const char* server;
    const char* target;
  };
  for (const Case& c : {
           Case{"https://a.example", true, "a.example", "a.example:443", "a.example", "/"},
           Case{"https://a.example:8443/k/keys.json?v=2&w=/:", true, "a.example", "a.example:8443",
                "a.example:8443", "/k/keys.json?v=2&w=/:"},
           Case{"https://a.example?v=2", true, "a.example", "a.example:443", "a.example", "/?v=2"},
           Case{"https://[2001:db8::1]/k", true, "2001:db8::1", "[2001:db8::1]:443",
                "[2001:db8::1]", "/k"},
           Case{"http://[::1]:80/", false, "::1", "[::1]:80", "[::1]:80", "/"},
           Case{"http://127.0.0.2/", false, "127.0.0.2", "127.0.0.2:80", "127.0.0.2", "/"},
           Case{"http://localhost:9/", false, "localhost", "localhost:9", "localhost:9", "/"},
       }) {
    const auto address = WebAddress::Parse(c.text);
    ASSERT_TRUE(address.ok()) << c.text << ": " << address.status();
    EXPECT_EQ(address->tls, c.tls);
    EXPECT_EQ(address->host, c.host);
    EXPECT_EQ(address->host_port, c.host_port);
    EXPECT_EQ(address->server, c.server);
    EXPECT_EQ(address->target, c.target);
  }
}

TEST(WebAddress, RefusesOthersAndSaysWhy) {
  const auto problem = [](const char* text) { return MessageOf(WebAddress::Parse(text).status()); };
  for (const char* const text : {"http://login.example/keys", "http://10.0.0.1/",
                                 "http://127.evil/", "http://localhost.evil/", "http://0.0.0.0/"}) {
    EXPECT_THAT(problem(text), HasSubstr("use https://")) << text;
  }
  EXPECT_THAT(problem("ftp://login.example/"), HasSubstr("does not start with https://"));
  EXPECT_THAT(problem("https://me:secret@login.example/"), HasSubstr("a user name or password"));
  for (const char* const text :
       {"https://a b/", "https://a/\r\nX: y", "https://a/#k", "https://ä/"}) {
    EXPECT_THAT(problem(text), HasSubstr("has characters")) << text;
  }
  for (const char* const text :
       {"https://", "https:///keys", "https://:443/", "https://a:/", "https://a:0/", "https://[[",
        "https://[::1]x/", "https://[a]:1/", "https://a:65536/", "https://a:b/"}) {
    EXPECT_THAT(problem(text), HasSubstr("has no valid host and port")) << text;
  }
}

TEST(WebAddress, IsToldFromAPath) {
  EXPECT_TRUE(IsWebAddress("https://login.example/keys"));
  EXPECT_TRUE(IsWebAddress("htps://login.example/keys"));
  EXPECT_FALSE(IsWebAddress("/etc/belfry/jwks.json"));
  EXPECT_FALSE(IsWebAddress("c:/jwks.json"));
}

}  // namespace
}  // namespace belfry::http_client
