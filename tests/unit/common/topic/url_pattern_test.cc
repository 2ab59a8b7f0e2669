// SPDX-License-Identifier: Apache-2.0
#include "common/topic/url_pattern.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/topic/glob.h"

namespace belfry {
namespace {

using testing::HasSubstr;

struct Case {
  std::string pattern;
  std::vector<std::string> matching;
  std::vector<std::string> other;
};

void Expect(const StatusOr<UrlPattern>& pattern, const Case& expected) {
  ASSERT_TRUE(pattern.ok()) << expected.pattern << ": " << pattern.status();
  for (const std::string& topic : expected.matching) {
    EXPECT_TRUE(pattern->Matches(topic)) << expected.pattern << " " << topic;
    EXPECT_TRUE(GlobMatches(pattern->Glob(), topic)) << expected.pattern << " " << topic;
  }
  for (const std::string& topic : expected.other) {
    EXPECT_FALSE(pattern->Matches(topic)) << expected.pattern << " " << topic;
    EXPECT_FALSE(pattern->is_glob() && GlobMatches(pattern->Glob(), topic)) << topic;
  }
}

TEST(UrlPattern, SelectsTopics) {
  const Case cases[] = {
      {"https://a.b:80/x[1]", {"https://a.b:80/x[1]"}, {"https://a.b:80/x1", ""}},
      {"https://a.b/:id",
       {"https://a.b/1", "https://a.b/x y"},
       {"https://a.b/", "https://a.b/1/2"}},
      {"https://a.b/:id/c", {"https://a.b/1/c", "https://a.b/c/c"}, {"https://a.b/1/2/c"}},
      {"https://a.b/*", {"https://a.b/", "https://a.b/1/2"}, {"https://a.b", "https://a.c/1"}},
      {"/:a/*/:b", {"/1//2", "/1/2/3/4"}, {"/1/2", "/1/2/"}},
      {"a\\:b\\*", {"a:b*"}, {"a:b", "a:bc"}},
  };
  for (const Case& each : cases) Expect(UrlPattern::Parse(each.pattern), each);
}

TEST(UrlPattern, ReadsTemplates) {
  const Case cases[] = {
      {"https://a.b/{id}", {"https://a.b/1"}, {"https://a.b/1/2", "https://a.b/"}},
      {"https://a.b/{+rest}.json", {"https://a.b/1/2.json"}, {"https://a.b/1/2"}},
      {"a:b*", {"a:b*"}, {"a:bc"}},
      {"/books/{id}{._format}", {"/books/1", "/books/1.json"}, {"/books/", "/books/1/2.json"}},
      {"/books{/id}", {"/books", "/books/1"}, {"/books1", "/books/1/2"}},
      {"/books{/id,page}", {"/books/1", "/books/1/2"}, {"/books/1/2/3"}},
      {"/files{/path*}", {"/files", "/files/a/b"}, {"/filesa"}},
      {"/books{?page,size}", {"/books", "/books?page=1&size=2"}, {"/books/1"}},
  };
  for (const Case& each : cases) Expect(UrlPattern::ParseTemplate(each.pattern), each);
}

TEST(UrlPattern, NamesWhatItDoesNotKnow) {
  for (const char* const pattern : {"/(\\d+)", "/a{/:b}?", "/:a?", "/:a*", "/*+"}) {
    EXPECT_THAT(MessageOf(UrlPattern::Parse(pattern).status()), HasSubstr("supports :name and *"))
        << pattern;
  }
  for (const char* const pattern : {"/{=a}", "/{a", "/{}", "/{a,}", "/{a b}"}) {
    EXPECT_THAT(MessageOf(UrlPattern::ParseTemplate(pattern).status()),
                HasSubstr("supports the expressions of RFC 6570"))
        << pattern;
  }
}

}  // namespace
}  // namespace belfry
