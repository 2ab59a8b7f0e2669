// SPDX-License-Identifier: Apache-2.0
#include "bench/load/replay_result.h"

#include <gtest/gtest.h>

namespace belfry::bench {
namespace {

ReplayResult Sample() {
  ReplayResult result;
  result.delays.Record(10'000);
  result.published = 1000;
  result.publishing = {.seconds = 2, .client_cpu_s = 0.5, .broker_cpu_s = 1.0};
  result.reading = {.seconds = 0.5, .client_cpu_s = 0.25, .broker_cpu_s = 0.125};
  result.expected = result.delivered = 1000;
  return result;
}

TEST(ReplayResult, Json) {
  EXPECT_EQ(ReplayResultJson(Sample()),
            "{\"publishes_per_s\":500.0,\"read_per_s\":2000.0,\"p50_us\":10.0,\"p99_us\":10.0,"
            "\"p999_us\":10.0,\"max_us\":10.0,\"expected\":1000,\"delivered\":1000,\"gaps\":0,"
            "\"client_cpu_s\":0.750,\"broker_cpu_s\":1.125,\"seconds\":2.500,\"published\":1000,"
            "\"failed\":0,\"unknown\":0,\"publish_seconds\":2.000,\"publish_client_cpu_s\":0.500,"
            "\"publish_broker_cpu_s\":1.000,\"read_seconds\":0.500,\"read_client_cpu_s\":0.250,"
            "\"read_broker_cpu_s\":0.125}");
}

TEST(ReplayResult, WhatIsNotKnownIsNull) {
  ReplayResult result = Sample();
  result.reading.broker_cpu_s.reset();
  const std::string json = ReplayResultJson(result);
  EXPECT_NE(json.find("\"broker_cpu_s\":null"), std::string::npos);
  EXPECT_NE(json.find("\"read_broker_cpu_s\":null"), std::string::npos);
  EXPECT_NE(ReplayResultText(ReplayLoad(), result).find("broker CPU unknown"), std::string::npos);
}

TEST(ReplayResult, TextSaysWhatWentWrong) {
  ReplayResult result = Sample();
  EXPECT_EQ(ReplayResultText(ReplayLoad(), result).find("errors"), std::string::npos);
  result.failed = 3;
  result.gaps = 2;
  const std::string text = ReplayResultText(ReplayLoad(), result);
  EXPECT_NE(text.find("3 failed, 0 unknown"), std::string::npos) << text;
  EXPECT_NE(text.find("2 gaps"), std::string::npos) << text;
}

}  // namespace
}  // namespace belfry::bench
