// SPDX-License-Identifier: Apache-2.0
//
// How what a node says about a topic (Admin.GetTopic, ListTopics) is shown.
//
// Threads: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "cli/terminal/style.h"
#include "cli/terminal/table.h"

namespace belfry::cli {

// "disk, sync, for 7d, up to 10.0 GiB".
std::string KeepsText(const v1::TopicSettings& settings);
// What belfry topic set answers.
std::string KeepsJson(const std::string& topic, const v1::TopicSettings& settings);

// One of many; the topic stands last, for it may be long.
std::vector<Table::Column> TopicColumns();
void AddTo(Table& table, const v1::TopicStatus& topic, int64_t now_unix_ms);

// Several lines, each with its line break.
std::string TopicText(const v1::TopicStatus& topic, int64_t now_unix_ms, const Style& style);
std::string TopicJson(const v1::TopicStatus& topic);

// What to say when a list holds incomplete numbers.
extern const char kTopicsIncomplete[];
inline constexpr char kListLacksTopics[] =
    "the list is incomplete, because some shards have no leader or some storage nodes are "
    "unavailable; see belfry cluster";

std::vector<Table::Column> RuleColumns();
void AddTo(Table& table, const v1::TopicRuleStatus& rule);
std::string RuleJson(const v1::TopicRuleStatus& rule);

// "3 messages, 1.5 KiB".
std::string ContentsText(const v1::TopicLog& log);

}  // namespace belfry::cli
