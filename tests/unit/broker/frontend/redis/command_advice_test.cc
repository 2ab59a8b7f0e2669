// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/command_advice.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace belfry::frontend::redis {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

TEST(AdviceOn, NamesTheCure) {
  for (const char* command : {"eval", "evalsha_ro", "script", "fcall", "function|load"}) {
    EXPECT_THAT(AdviceOn(command), HasSubstr("does not run scripts")) << command;
  }
  for (const char* command : {"xadd", "xread", "xreadgroup", "xrevrange", "xtrim"}) {
    EXPECT_THAT(AdviceOn(command), HasSubstr("streams adapter")) << command;
  }
  for (const char* command : {"get", "set", "expire", "zadd", "nosuch"}) {
    EXPECT_THAT(AdviceOn(command), HasSubstr("not Redis keys")) << command;
  }
  EXPECT_THAT(AdviceOn("client|list"), HasSubstr("belfry sessions"));
}

TEST(AdviceOn, IsEmptyWhereClientsGoOnWithoutAnAnswer) {
  EXPECT_THAT(AdviceOn("client|maint_notifications"), IsEmpty());
}

}  // namespace
}  // namespace belfry::frontend::redis
