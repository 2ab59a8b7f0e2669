// SPDX-License-Identifier: Apache-2.0
#include "broker/api/trace_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/wire/header_block.h"
#include "tests/support/api_context.h"

namespace belfry::api {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

class TraceLog : public testing::Test {
 protected:
  // What is logged of a message with this header.
  std::string Logged(std::string_view key, std::string_view value) {
    wire::HeaderBlock headers;
    headers.Add(key, value);
    const size_t before = lines_.All().size();
    LogTrace(context_, {.topic = "town", .payload = {}, .key = {}, .headers = headers.view()},
             "web-1", {.subscribers = 3});
    return lines_.All().size() == before ? "" : lines_.All().back();
  }

  ManualClock clock_;
  test::ApiContext api_{clock_, {}};
  observability::LogLines& lines_ = api_.lines;
  Context& context_ = api_.context;
};

constexpr char kSampled[] = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

TEST_F(TraceLog, NamesTheTraceOfASampledMessage) {
  EXPECT_THAT(Logged("traceparent", kSampled), IsEmpty()) << "nobody asked for it";
  context_.log_traces = true;
  const std::string line = Logged("traceparent", kSampled);
  for (const char* part : {"trace=4bf92f3577b34da6a3ce929d0e0e4736", "span=00f067aa0ba902b7",
                           "topic=town", "client=web-1", "subscribers=3"}) {
    EXPECT_THAT(line, HasSubstr(part));
  }
}

TEST_F(TraceLog, LeavesOutWhatIsNotSampledOrNoTrace) {
  context_.log_traces = true;
  EXPECT_THAT(Logged("traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00"),
              IsEmpty());
  EXPECT_THAT(Logged("traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-"),
              IsEmpty());
  EXPECT_THAT(Logged("traceparent", std::string(55, 'x')), IsEmpty());
  for (const std::string_view wrong : {"ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
                                       "zz-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
                                       "00x4bf92f3577b34da6a3ce929d0e0e4736x00f067aa0ba902b7x01",
                                       "00-00000000000000000000000000000000-00f067aa0ba902b7-01"}) {
    EXPECT_THAT(Logged("traceparent", wrong), IsEmpty()) << wrong;
  }
  EXPECT_THAT(Logged("traceparent", ""), IsEmpty());
  EXPECT_THAT(Logged("other", kSampled), IsEmpty());
}

}  // namespace
}  // namespace belfry::api
