// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/persistent_map.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace belfry::store {
namespace {

using Model = std::map<std::string, int>;
using Entries = std::vector<std::pair<std::string, int>>;

void ChangeSome(PersistentMap<int>& map, Model& model) {
  for (int left = *rc::gen::inRange(0, 60); left > 0; --left) {
    const std::string key = std::to_string(*rc::gen::resize(100, rc::gen::inRange(0, 120)));
    const int value = *rc::gen::resize(100, rc::gen::inRange(0, 3));
    if (value == 0) {
      map.Erase(key);
      model.erase(key);
    } else {
      map.Set(key, value);
      model[key] = value;
    }
  }
}

Entries EntriesOf(const PersistentMap<int>& map, std::string_view prefix) {
  Entries entries;
  map.ForEach(prefix, [&](const std::string& key, int value) { entries.emplace_back(key, value); });
  return entries;
}

RC_GTEST_PROP(PersistentMap, IsAnOrderedMapWhoseCopiesStayAsTheyWere, ()) {
  PersistentMap<int> map;
  Model model;
  ChangeSome(map, model);
  const PersistentMap<int> before = map;
  const Model model_before = model;
  ChangeSome(map, model);
  RC_ASSERT(EntriesOf(before, "") == Entries(model_before.begin(), model_before.end()));
  RC_ASSERT(EntriesOf(map, "") == Entries(model.begin(), model.end()));
  RC_ASSERT(EntriesOf(map, "1") == Entries(model.lower_bound("1"), model.lower_bound("2")));
  for (const auto& [key, value] : model) RC_ASSERT(*map.Find(key) == value);
  RC_ASSERT(map.Find("x") == nullptr);

  // The value 0 stands for a removed key.
  Model expected;
  for (const auto& [key, value] : model_before) expected[key] = 0;
  for (const auto& [key, value] : model) expected[key] = value;
  std::erase_if(expected, [&](const auto& entry) {
    return model_before.contains(entry.first) && model_before.at(entry.first) == entry.second;
  });
  Entries changes;
  map.ForEachChange(before, [&](const std::string& key, const int* value) {
    changes.emplace_back(key, value == nullptr ? 0 : *value);
  });
  RC_ASSERT(changes == Entries(expected.begin(), expected.end()));
  RC_ASSERT((map == before) == expected.empty());
}

struct Counted {
  int* comparisons;
  bool operator==(const Counted&) const { return ++*comparisons != 0; }
};

TEST(PersistentMap, AComparisonSkipsSharedSubtrees) {
  int comparisons = 0;
  PersistentMap<Counted> before;
  for (int i = 0; i < 10'000; ++i) before.Set(std::to_string(i), {&comparisons});
  PersistentMap<Counted> now = before;
  now.Erase("77");
  now.Set("new", {&comparisons});
  std::vector<std::string> keys;
  now.ForEachChange(before, [&](const std::string& key, const Counted*) { keys.push_back(key); });
  EXPECT_EQ(keys, (std::vector<std::string>{"77", "new"}));
  EXPECT_LT(comparisons, 200);
}

}  // namespace
}  // namespace belfry::store
