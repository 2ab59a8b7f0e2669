// SPDX-License-Identifier: Apache-2.0
//
// conf/belfry.toml is documentation that a test keeps true: every key, its default, and whether a
// reload takes it.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <string_view>

#include "broker/config/key_table.h"
#include "broker/config/key_value.h"
#include "broker/config/load.h"
#include "broker/config/print.h"
#include "tests/support/places.h"

namespace belfry::config {
namespace {

std::string ConfFile() {
  std::ifstream file(test::SourcePath("conf/belfry.toml"));
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

// "#name = value" with the "#" directly before the name: a key at its default, not prose.
bool IsKeyLine(std::string_view line) {
  if (line.size() < 2 || line[0] != '#' || line[1] < 'a' || line[1] > 'z') return false;
  const size_t name_end = line.find_first_not_of("abcdefghijklmnopqrstuvwxyz_", 1);
  return line.substr(std::min(name_end, line.size())).substr(0, 3) == " = ";
}

struct ShownKey {
  std::string value;
  std::string prose;  // the comment directly above
};

// The tables of lists at the end of the file are examples, and out of use with their "#".
bool IsElementLine(std::string_view line) { return line.starts_with("#[["); }

// What the file shows, by dotted name.
std::map<std::string, ShownKey> ShownKeys() {
  std::map<std::string, ShownKey> shown;
  std::istringstream lines(ConfFile());
  std::string table, prose, line;
  while (std::getline(lines, line)) {
    if (IsElementLine(line)) {
      table = line.substr(3, line.size() - 5);
      prose.clear();
    } else if (!line.empty() && line.front() == '[') {
      table = line.substr(1, line.size() - 2);
      prose.clear();
    } else if (IsKeyLine(line)) {
      const size_t equals = line.find(" = ");
      shown[table + "." + line.substr(1, equals - 1)] = {line.substr(equals + 3), prose};
      prose.clear();
    } else if (line.empty()) {
      prose.clear();
    } else {
      prose += line + "\n";
    }
  }
  return shown;
}

// The file with every key active, and the tables of lists only if they are asked for.
std::string Uncommented(bool with_lists) {
  std::string text, line;
  std::istringstream lines(ConfFile());
  bool in_lists = false;
  while (std::getline(lines, line)) {
    in_lists |= IsElementLine(line);
    const bool active =
        in_lists ? with_lists && (IsElementLine(line) || IsKeyLine(line)) : IsKeyLine(line);
    text += (active ? line.substr(1) : line) + "\n";
  }
  return text;
}

void ExpectExplained(const Key& key, const ShownKey& shown) {
  EXPECT_GT(shown.prose.size(), 60u) << key.name << " is not explained";
  const bool says_yes = shown.prose.find("Reload: yes.") != std::string::npos;
  const bool says_no = shown.prose.find("Reload: no.") != std::string::npos;
  EXPECT_NE(says_yes, says_no) << key.name;
  EXPECT_EQ(says_yes, key.reloadable) << key.name;
}

TEST(ConfFile, ShowsEveryKeyWithItsDefault) {
  const auto shown = ShownKeys();
  for (const Key& key : Keys()) {
    const auto found = shown.find(std::string(key.name));
    ASSERT_NE(found, shown.end()) << key.name << " is missing";
    EXPECT_EQ(found->second.value, ValueText(Config{}, key)) << key.name;
    ExpectExplained(key, found->second);
  }
  size_t keys = Keys().size();
  for (const TableList& list : TableLists()) {
    for (const Key& key : list.keys) {
      const auto found = shown.find(std::string(key.name));
      // The rights of groups and issuers are those of users.
      const bool is_right = FindKey(*FindTableList("users"),
                                    "users" + std::string(key.name.substr(key.name.find('.'))));
      if (found == shown.end() && is_right && list.name != "users") continue;
      ASSERT_NE(found, shown.end()) << key.name << " is missing";
      ExpectExplained(key, found->second);
      ++keys;
    }
  }
  EXPECT_EQ(shown.size(), keys);
}

TEST(ConfFile, ShowsTablesOfListsThatLoad) {
  const std::vector<std::string> sets = {"listen.web=127.0.0.1:7454"};
  const StatusOr<Config> config = LoadText(Uncommented(true), "belfry.toml", sets);
  ASSERT_TRUE(config.ok()) << config.status();
  ASSERT_EQ(config->topics.size(), 1u);
  EXPECT_EQ(config->topics[0].match, "orders.>");
  EXPECT_EQ(config->topics[0].settings.replay, ReplayKind::kDisk);
  EXPECT_EQ(config->topics[0].settings.retain_age, Duration(std::chrono::hours(7 * 24)));
  EXPECT_EQ(config->topics[0].settings.retain_messages, 1'000'000u);
  ASSERT_EQ(config->users.size(), 1u);
  EXPECT_EQ(config->users[0].name, "chat");
  EXPECT_EQ(config->users[0].groups, std::vector<std::string>{"gateways"});
  ASSERT_EQ(config->groups.size(), 1u);
  ASSERT_EQ(config->issuers.size(), 1u);
  ASSERT_EQ(config->pusher.size(), 1u);
}

TEST(ConfFile, TheExampleWithReplayLoads) {
  const StatusOr<Config> config = Load(test::SourcePath("conf/examples/replay.toml"), {});
  ASSERT_TRUE(config.ok()) << config.status();
  ASSERT_EQ(config->topics.size(), 4u);
  EXPECT_EQ(config->topics[0].match, "log.>");
  EXPECT_EQ(config->topics[0].settings.replay, ReplayKind::kDisk);
  EXPECT_EQ(config->topics[0].settings.durability, Durability::kSync);
  EXPECT_EQ(config->topics[3].settings.replay, ReplayKind::kMemory);
  EXPECT_EQ(config->node.data_dir, "./belfry-data");
}

TEST(ConfFile, TheExampleWithValuesLoads) {
  const StatusOr<Config> config = Load(test::SourcePath("conf/examples/state.toml"), {});
  ASSERT_TRUE(config.ok()) << config.status();
  ASSERT_EQ(config->topics.size(), 2u);
  EXPECT_EQ(config->topics[0].match, "rooms.>");
  for (const auto& topic : config->topics) {
    EXPECT_NE(topic.settings.replay, ReplayKind::kNone);
    EXPECT_GT(topic.settings.keys, 0u);
  }
}

TEST(ConfFile, TheExamplesOfAClusterLoadAndDiffer) {
  std::set<std::string> taken;
  for (const std::string id : {"a", "b", "c"}) {
    const StatusOr<Config> config =
        Load(test::SourcePath("conf/examples/cluster-" + id + ".toml"), {});
    ASSERT_TRUE(config.ok()) << config.status();
    EXPECT_EQ(config->node.id, id);
    EXPECT_EQ(config->cluster.seeds.size(), 3u);
    taken.insert({config->listen.grpc, config->listen.peer, config->listen.http});
  }
  EXPECT_EQ(taken.size(), 9u);
}

TEST(ConfFile, LoadsToTheDefaultsAsShippedAndWithEveryKeyActive) {
  const StatusOr<Config> defaults = Load(std::nullopt, {});
  ASSERT_TRUE(defaults.ok());
  const std::string text = ConfFile();
  const std::string active = Uncommented(false);
  ASSERT_NE(active, text);
  for (const std::string& each : {text, active}) {
    const StatusOr<Config> config = LoadText(each, "belfry.toml", {});
    ASSERT_TRUE(config.ok()) << config.status();
    EXPECT_EQ(Print(*config), Print(*defaults));
  }
}

}  // namespace
}  // namespace belfry::config
