// SPDX-License-Identifier: Apache-2.0
#include "cli/top/top_view.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "cli/text/display_width.h"
#include "tests/unit/cli/from_text.h"

namespace belfry::cli {
namespace {

constexpr int64_t kShownTime = 1'700'000'000'123'456;

TopView Busy() {
  TopView view;
  view.time_unix_us = kShownTime;
  view.server = "127.0.0.1:7450";
  *view.overview.mutable_node() =
      FromText<v1::NodeStatus>(R"(node_id: "n1" ready: true messages_in_per_s: 12.5 dropped: 3)");
  view.lost_per_s = 2.0;
  view.cpu_percent = 34.0;
  for (int i = 0; i < 40; ++i) {
    v1::TopicStatus& topic = *view.overview.add_busiest_topics();
    topic.set_topic("topic." + std::to_string(i) + ".鐘楼" + std::string(60, 'x'));
    topic.set_messages_in_per_s(100 - i);
    v1::SessionStatus& session = *view.overview.add_slowest_sessions();
    session.set_session_id("session" + std::to_string(i));
    session.set_slow(i == 0);
  }
  return view;
}

bool Holds(const std::vector<std::string>& lines, std::string_view text) {
  return std::any_of(lines.begin(), lines.end(),
                     [&](const std::string& line) { return line.find(text) != line.npos; });
}

size_t Count(const std::vector<std::string>& lines, std::string_view text) {
  return std::count_if(lines.begin(), lines.end(),
                       [&](const std::string& line) { return line.find(text) != line.npos; });
}

TEST(TopScreen, FillsTheUsualTerminal) {
  const auto lines = TopScreen(Busy(), ScreenSize{24, 80}, Style());
  EXPECT_EQ(lines.size(), 24u);
  EXPECT_TRUE(Holds(lines, "node n1 at 127.0.0.1:7450   ready"));
  EXPECT_TRUE(Holds(lines, "in 12.5/s"));
  EXPECT_TRUE(Holds(lines, "lost 3 (2/s)"));
  EXPECT_TRUE(Holds(lines, "CPU 34 %"));
  EXPECT_TRUE(Holds(lines, "RATE/S"));
  EXPECT_TRUE(Holds(lines, "OLDEST"));
  EXPECT_EQ(Count(lines, "topic."), 8u) << "half of what is left";
  EXPECT_EQ(Count(lines, "session"), 7u + 1) << "and the figures";
  EXPECT_EQ(lines.back(), "q to quit   22:13:20Z");
}

TEST(TopScreen, FitsAnyWindow) {
  for (const TopView& view : {Busy(), TopView()}) {
    for (size_t rows = 0; rows < 40; ++rows) {
      for (const size_t columns : {0, 1, 2, 20, 79, 80, 200}) {
        const auto lines = TopScreen(view, ScreenSize{rows, columns}, Style());
        EXPECT_LE(lines.size(), rows);
        for (const std::string& line : lines) EXPECT_LE(DisplayWidth(line), columns) << line;
      }
    }
  }
}

TEST(TopScreen, SmallWindowsKeepTheHottestTopics) {
  const auto lines = TopScreen(Busy(), ScreenSize{6, 60}, Style());
  EXPECT_TRUE(Holds(lines, "in 12.5/s"));
  EXPECT_TRUE(Holds(lines, "topic.0"));
  EXPECT_FALSE(Holds(lines, "session0"));
}

TEST(TopScreen, WhatOneTableDoesNotNeedIsTheOthers) {
  TopView view = Busy();
  view.overview.mutable_slowest_sessions()->DeleteSubrange(1, 39);
  EXPECT_EQ(Count(TopScreen(view, ScreenSize{24, 80}, Style()), "topic."), 14u);
  view = Busy();
  view.overview.clear_busiest_topics();
  const auto lines = TopScreen(view, ScreenSize{24, 80}, Style());
  EXPECT_TRUE(Holds(lines, "no topics"));
  EXPECT_EQ(Count(lines, "session"), 14u + 1);
}

TEST(TopScreen, SaysThatTheBrokerIsAway) {
  TopView view = Busy();
  view.problem = "refused\x1b";
  const auto lines = TopScreen(view, ScreenSize{24, 80}, Style());
  EXPECT_EQ(lines.size(), 24u);
  EXPECT_EQ(lines[1], "retrying: refused\\x1b");
  EXPECT_TRUE(Holds(lines, "topic.0")) << "what was known last stays";
  EXPECT_FALSE(Holds(TopScreen(Busy(), ScreenSize{24, 80}, Style()), "retrying"));
}

TEST(TopScreen, SaysWhatIsNotFreshOrNotComplete) {
  TopView view = Busy();
  view.overview.set_lists_age_ms(12'000);
  view.overview.mutable_busiest_topics(39)->set_incomplete(true);
  const auto lines = TopScreen(view, ScreenSize{24, 120}, Style());
  EXPECT_TRUE(Holds(lines, "as of 12.0 s ago"));
  EXPECT_TRUE(Holds(lines, "incomplete: see limits.topics"));
}

TEST(TopScreen, SlowSessionsAreMarked) {
  const auto lines = TopScreen(Busy(), ScreenSize{24, 80}, Style(true));
  for (const std::string& line : lines) {
    if (line.find("  session") == std::string::npos) continue;
    EXPECT_EQ(line.find("\x1b[33m") == 0, line.find("session0") != std::string::npos) << line;
  }
  EXPECT_TRUE(Holds(lines, "connected, slow  session0"));
}

TEST(TopJson, HoldsTheForemost) {
  const std::string json = TopJson(Busy());
  EXPECT_EQ(
      json.rfind(R"({"time":"2023-11-14T22:13:20.123456Z","error":null,"node":{"node":"n1",)", 0),
      0u)
      << json;
  EXPECT_NE(
      json.find(
          R"("lost_per_s":2.0,"cpu_percent":34.0,"lists_age_ms":0,"topics":[{"topic":"topic.0.)"),
      std::string::npos)
      << json;
  EXPECT_NE(json.find("topic.9."), std::string::npos);
  EXPECT_EQ(json.find("topic.10."), std::string::npos);
}

TEST(TopJson, RepeatsNothingThatIsNotTrueAnyMore) {
  TopView view = Busy();
  view.problem = "gone";
  EXPECT_EQ(
      TopJson(view),
      R"({"time":"2023-11-14T22:13:20.123456Z","error":"gone","node":null,)"
      R"("lost_per_s":null,"cpu_percent":null,"lists_age_ms":null,"topics":[],"sessions":[]})");
}

}  // namespace
}  // namespace belfry::cli
