// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/repeated_breaks.h"

#include <gtest/gtest.h>

#include "tests/support/log_lines.h"

namespace belfry::frontend::grpc {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;

Duration Milliseconds(int count) { return std::chrono::milliseconds(count); }

class RepeatedBreaksTest : public testing::Test {
 protected:
  ManualClock clock_;
  observability::LogLines lines_;
  observability::Log log_{clock_, observability::LogLevel::kInfo, observability::LogFormat::kText,
                          lines_.Writer()};
  RepeatedBreaks breaks_{log_, clock_};
};

TEST_F(RepeatedBreaksTest, TheThirdAtTheSameAgeIsInTheLog) {
  breaks_.OnBreak("web-1", Milliseconds(15'020), 10);
  breaks_.OnBreak("web-1", Milliseconds(15'004), 90'000);
  breaks_.OnBreak("web-2", Milliseconds(15'004), 10);
  EXPECT_EQ(lines_.All().size(), 0u);
  breaks_.OnBreak("web-1", Milliseconds(15'011), 500);
  EXPECT_EQ(lines_.Count("docs/operate/proxies.md"), 1u);
  EXPECT_EQ(lines_.Count("client_id=web-1 after=15s times=3"), 1u);
}

TEST_F(RepeatedBreaksTest, SoIsTheThirdAfterTheSameBytes) {
  for (const int ms : {300, 12'000, 90}) breaks_.OnBreak("web-1", Milliseconds(ms), kMiB - 30'000);
  EXPECT_EQ(lines_.Count("after=\"1 MiB\" times=3"), 1u);
}

TEST_F(RepeatedBreaksTest, ABadNetworkIsNoHabit) {
  for (const int ms : {15'000, 40'000, 15'000, 3'000, 3'600, 20'000}) {
    breaks_.OnBreak("web-1", Milliseconds(ms), static_cast<uint64_t>(ms) * 100);
  }
  for (int i = 0; i < 9; ++i) breaks_.OnBreak("web-1", Milliseconds(5), 200);
  EXPECT_EQ(lines_.All().size(), 0u);
}

}  // namespace
}  // namespace belfry::frontend::grpc
