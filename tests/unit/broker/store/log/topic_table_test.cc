// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/topic_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace belfry::store {
namespace {

struct NamedTopic final : RefCounted {
  struct Handle {
    const std::string& name() const { return text; }
    uint64_t id() const { return number; }
    std::string text;
    uint64_t number;
  };
  NamedTopic(const std::string& name, uint64_t id) : own{name, id} {}

  Handle own;
  Handle* const handle = &own;
};

TEST(TopicTable, FindsWhatMatchesByEitherEndOfTheFilter) {
  TopicTable<NamedTopic> table;
  std::vector<std::string> names = {"a", "a.c", "b.1.c", "a.1.cc", "a.é.c", "a.2.c.d"};
  for (int i = 0; i < 20; ++i) {
    for (const char* const end : {".c", ".d"}) names.push_back("a." + std::to_string(i) + end);
  }
  for (size_t id = 0; id < names.size(); ++id) {
    table.FindOrAdd(names[id], {},
                    [&] { return Ref<NamedTopic>::Adopt(new NamedTopic(names[id], id)); });
  }
  table.Remove(names.back());
  names.pop_back();
  for (const char* const text :
       {"a.*.c", "*.1.c", "b.*.c", "a.*.d", "*.*.x", "a.*", "a.>", "a.c"}) {
    const FilterView filter = {FilterKind::kWildcard, text};
    std::vector<std::string> expected = names;
    std::erase_if(expected, [&](const std::string& name) { return !Matches(filter, name); });
    std::vector<std::string> found;
    for (const auto& entry : table.Matching(filter)) found.push_back(entry.topic->own.text);
    EXPECT_THAT(found, testing::UnorderedElementsAreArray(expected)) << text;
  }
}

}  // namespace
}  // namespace belfry::store
