// SPDX-License-Identifier: Apache-2.0
#include "net/http/query.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace belfry::http {
namespace {

using testing::ElementsAre;

TEST(Query, ReadsWhatBrowsersWrite) {
  const auto query = Query::Parse("topic=a.b&topic=c%2Fd&text=1+%2B+1&empty=&alone&&x=a=b");
  ASSERT_TRUE(query.ok());
  EXPECT_THAT(query->All("topic"), ElementsAre("a.b", "c/d"));
  EXPECT_EQ(query->Find("text"), "1 + 1");
  EXPECT_EQ(query->Find("empty"), "");
  EXPECT_EQ(query->Find("alone"), "");
  EXPECT_EQ(query->Find("x"), "a=b");
  EXPECT_FALSE(query->Has("other"));
  EXPECT_EQ(MessageOf(query->Check("a test", {"topic"}, {"text", "empty", "alone"})),
            "a test has no parameter \"x\"; it has topic, text, empty, alone");
  EXPECT_TRUE(query->Check("a test", {"topic"}, {"text", "empty", "alone", "x"}).ok());
  EXPECT_EQ(MessageOf(query->Check("a test", {}, {"text", "topic", "empty", "alone", "x"})),
            "a test takes one topic, not 2; leave out the others");
}

TEST(Query, RefusesAMalformedPercentEscape) {
  for (const char* const wrong : {"topic=%", "topic=%4", "topic=%4g", "%-1=x"}) {
    EXPECT_FALSE(Query::Parse(wrong).ok()) << wrong;
  }
}

}  // namespace
}  // namespace belfry::http
