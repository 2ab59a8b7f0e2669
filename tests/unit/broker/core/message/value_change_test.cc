// SPDX-License-Identifier: Apache-2.0
#include "broker/core/message/value_change.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "belfry/v1/broker.pb.h"

namespace belfry::core {
namespace {

std::optional<ValueChange> Of(const std::vector<std::pair<std::string, std::string>>& headers) {
  v1::Message message;
  message.set_topic("t");
  for (const auto& [name, value] : headers) {
    v1::Header* header = message.add_headers();
    header->set_key(name);
    header->set_value(value);
  }
  const std::string bytes = message.SerializeAsString();
  wire::MessageView view;
  EXPECT_TRUE(wire::MessageView::Parse(bytes, &view));
  return ValueChange::Of(view.headers);
}

TEST(ValueChange, IsReadFromHeaders) {
  const auto change =
      Of({{"x", "y"}, {"belfry-if", "7f-12"}, {"belfry-add", "-5"}, {"belfry-ttl", "30s"}});
  ASSERT_TRUE(change);
  EXPECT_EQ(change->if_value, (Position{0x7f, 12}));
  EXPECT_EQ(change->add, -5);
  EXPECT_EQ(change->ttl, std::chrono::seconds(30));
  EXPECT_FALSE(change->if_absent);
  EXPECT_TRUE(Of({{"belfry-if", "absent"}})->if_absent);
  const auto any = Of({{"belfry-if", "any"}});
  ASSERT_TRUE(any);
  EXPECT_FALSE(any->if_absent || any->if_value);
}

TEST(ValueChange, RejectsInvalidOrContradictoryHeaders) {
  EXPECT_FALSE(Of({{"belfry-if", "there"}}));
  EXPECT_FALSE(Of({{"belfry-if", ""}}));
  EXPECT_FALSE(Of({{"belfry-add", "1.5"}}));
  EXPECT_FALSE(Of({{"belfry-ttl", "0s"}}));
  EXPECT_FALSE(Of({{"belfry-ttl", "-5ms"}}));
  // Two conditions contradict each other.
  EXPECT_FALSE(Of({{"belfry-if", "absent"}, {"belfry-if", "7f-12"}}));
}

}  // namespace
}  // namespace belfry::core
