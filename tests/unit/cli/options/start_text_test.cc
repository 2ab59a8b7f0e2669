// SPDX-License-Identifier: Apache-2.0
#include "cli/options/start_text.h"

#include <gtest/gtest.h>

#include <chrono>

namespace belfry::cli {
namespace {

int64_t Micros(std::string_view text) {
  const auto parsed = ParseTime(text);
  EXPECT_TRUE(parsed.ok()) << text;
  return parsed.ok() ? *parsed : -1;
}

TEST(StartText, TimesInAnyZone) {
  EXPECT_EQ(Micros("1970-01-01T00:00:00Z"), 0);
  EXPECT_EQ(Micros("2023-11-14T22:13:20.123456Z"), 1'700'000'000'123'456);
  EXPECT_EQ(Micros("2023-11-14t22:13:20.1z"), 1'700'000'000'100'000);
  EXPECT_EQ(Micros("2023-11-14 22:13:20.123456999Z"), 1'700'000'000'123'456);
  EXPECT_EQ(Micros("2023-11-14T23:43:20+01:30"), 1'700'000'000'000'000);
  EXPECT_EQ(Micros("2023-11-14T17:13:20-05:00"), 1'700'000'000'000'000);
  EXPECT_EQ(Micros("2024-02-29T00:00:00Z"), 1'709'164'800'000'000);
  // date -Iminutes, date +%FT%T%z, and as databases write it.
  EXPECT_EQ(Micros("2023-11-14T22:13+00:00"), 1'699'999'980'000'000);
  EXPECT_EQ(Micros("2023-11-14T23:43:20+0130"), 1'700'000'000'000'000);
  EXPECT_EQ(Micros("2023-11-14 17:13:20-05"), 1'700'000'000'000'000);
}

TEST(StartText, ATimeWithoutAZoneIsToldSo) {
  for (const char* text : {"2023-11-14T22:13:20", "2023-11-14 22:13"}) {
    EXPECT_NE(ParseTime(text).status().message().find("no time zone"), std::string::npos);
  }
}

TEST(StartText, WhatIsNoTime) {
  for (const char* wrong :
       {"", "now", "2023-11-14", "2023-11-14T22:13:20", "2023-11-14T22:1Z", "2023-02-29T00:00:00Z",
        "2023-13-01T00:00:00Z", "2023-11-14T24:00:00Z", "2023-11-14T22:60:00Z",
        "2023-11-14T22:13:20.Z", "2023-11-14T22:13:20Zx", "2023-11-14T22:13:20+1:00",
        "-023-11-14T22:13:20Z", "2023-11-14T22:13:20+24:00"}) {
    EXPECT_FALSE(ParseTime(wrong).ok()) << wrong;
  }
}

TEST(StartText, FarTimesStayFarAway) {
  const auto time = [](std::string_view text) { return ParseStart(text)->time(); };
  const auto now = std::chrono::system_clock::now();
  for (const char* past : {"time:0001-01-01T00:00:00Z", "time:1600-01-01T00:00:00Z"}) {
    EXPECT_LT(time(past), Start::Time()) << past;
  }
  for (const char* future : {"time:2300-01-01T00:00:00Z", "time:9999-12-31T23:59:59Z"}) {
    EXPECT_GT(time(future), now) << future;
  }
}

TEST(StartText, AnAgeCountsBackFromNow) {
  const auto before = std::chrono::system_clock::now();
  const auto start = ParseStart("age:1h");
  const auto after = std::chrono::system_clock::now();
  ASSERT_TRUE(start.ok());
  EXPECT_EQ(start->kind(), Start::Kind::kTime);
  EXPECT_GE(start->time(), before - std::chrono::hours(1));
  EXPECT_LE(start->time(), after - std::chrono::hours(1));
}

}  // namespace
}  // namespace belfry::cli
