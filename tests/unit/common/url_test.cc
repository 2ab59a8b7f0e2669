// SPDX-License-Identifier: Apache-2.0
#include "common/url.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/broker_url.h"

namespace belfry {
namespace {

using testing::ElementsAre;

StatusOr<BrokerUrl> Brokers(const std::string& text) { return ParseBrokerUrls({&text, 1}); }

TEST(BrokerUrl, TakesAddressesAsPeopleWriteThem) {
  EXPECT_THAT(Brokers("a:1, [::1]:2,b ,[::2],unix:/s\n")->servers,
              ElementsAre("a:1", "[::1]:2", "b:7450", "[::2]:7450", "unix:/s"));
  for (const char* text : {"", "7450", "a:", ":1", "a:0", "a:65536", "a:1,", ",a:1", "::1:2",
                           "[]:1", "a b:1", "a:1x", "http://a", "belfry://a/x", "belfry://a?tls"}) {
    EXPECT_FALSE(Brokers(text).ok()) << text;
  }
}

TEST(BrokerUrl, AListOfUrlsHasOneLoginAndOneScheme) {
  const StatusOr<BrokerUrl> url = Brokers("belfrys://ann:p,@%2F@a,b, BELFRYS://ann:p,@%2F@c:1/");
  ASSERT_TRUE(url.ok()) << url.status();
  EXPECT_THAT(url->servers, ElementsAre("a:7450", "b:7450", "c:1"));
  EXPECT_EQ(url->user, "ann");
  EXPECT_EQ(url->password, "p,@/");
  EXPECT_TRUE(url->tls);
  EXPECT_FALSE(Brokers("belfry://a")->tls);
  EXPECT_FALSE(Brokers("belfry://ann:1@a,belfry://ann:2@b").ok());
  EXPECT_FALSE(Brokers("belfrys://a,belfry://b").ok());
}

TEST(BrokerUrl, NoErrorHasThePassword) {
  for (const char* text : {"belfry://ann:secret", "belfy://ann:secret@a", "ann:secret,more@a",
                           "belfry://:secret@a", "belfry://ann:secret@"}) {
    const StatusOr<BrokerUrl> url = Brokers(text);
    ASSERT_FALSE(url.ok()) << text;
    EXPECT_THAT(MessageOf(url.status()), testing::Not(testing::HasSubstr("ann"))) << text;
  }
}

TEST(Url, IsShownWithoutSecrets) {
  EXPECT_EQ(WithoutSecrets("redis://default:p@/ss@host:1/0"), "redis://***@host:1/0");
  EXPECT_EQ(WithoutSecrets("user:secret@host"), "***@host");
  EXPECT_EQ(WithoutSecrets("https://host/hook?token=secret"), "https://host/hook?***");
  EXPECT_EQ(WithoutSecrets("secret@host:1"), "***@host:1");
  EXPECT_EQ(WithoutSecrets("redis://user:secret"), "redis://user:***");
  EXPECT_EQ(WithoutSecrets("host:1,password=secret,ssl=True"), "host:1,password=***");
  EXPECT_EQ(WithoutSecrets("ann@example.com"), "ann@example.com");
}

}  // namespace
}  // namespace belfry
