// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/console/tail_sampler.h"

#include <absl/strings/str_split.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "belfry/v1/broker.pb.h"

namespace belfry::frontend::console {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class TailSamplerTest : public testing::Test {
 protected:
  std::string Add(int messages) {
    v1::SubscribeResponse response;
    for (int i = 0; i < messages; ++i) {
      response.mutable_batch()->add_messages()->set_payload("abcdef");
    }
    if (messages == 0) response.mutable_gap()->set_count(7);
    std::string lines;
    sampler_.Add(response.SerializeAsString(), clock_.Now(), lines);
    return lines;
  }
  static size_t Shown(const std::string& lines) {
    return std::vector<std::string>(absl::StrSplit(lines, "payload_bytes")).size() - 1;
  }

  ManualClock clock_;
  TailSampler sampler_{/*payload_bytes_max=*/3};
};

TEST_F(TailSamplerTest, CutsPayloadsAndSaysTheirSize) {
  EXPECT_THAT(Add(1), HasSubstr(R"("payload":"YWJj","payload_bytes":6)"));
}

TEST_F(TailSamplerTest, ShowsABurstThenARateAndCountsTheRest) {
  EXPECT_EQ(Shown(Add(250)), 200U);
  EXPECT_EQ(Add(1000), "");
  clock_.Advance(std::chrono::seconds(1));
  const std::string lines = Add(100);
  EXPECT_THAT(lines, StartsWith("{\"skipped\":1050}\n"));
  EXPECT_EQ(Shown(lines), 20U);
  std::string rest;
  sampler_.Tick(rest);
  sampler_.Tick(rest);
  EXPECT_EQ(rest, "{\"skipped\":80}\n");
}

TEST_F(TailSamplerTest, ABrowserThatIsBehindGetsGapsButNoMessages) {
  sampler_.SetBehind(true);
  EXPECT_EQ(Add(5), "");
  EXPECT_THAT(Add(0), testing::AllOf(StartsWith("{\"skipped\":5}\n"), HasSubstr("\"count\":7")));
  sampler_.SetBehind(false);
  EXPECT_EQ(Shown(Add(5)), 5U);
}

}  // namespace
}  // namespace belfry::frontend::console
