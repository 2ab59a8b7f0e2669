// SPDX-License-Identifier: Apache-2.0
//
// An application runs with a later libbelfry_client.so of the same name than it was built with. So
// what is passed by value or reference keeps its size in every version; these are those of
// 66f4e1b. A member more needs another way: a function of its own.
#include <belfry/belfry.h>
#include <gtest/gtest.h>

#include <cstddef>

namespace belfry {
namespace {

TEST(ReleasedLayout, StaysAsReleased) {
  EXPECT_EQ(sizeof(ClientOptions), 352u);
  EXPECT_EQ(sizeof(TlsOptions), 96u);
  EXPECT_EQ(sizeof(SubscribeOptions), 328u);
  EXPECT_EQ(sizeof(PublishOptions), 80u);
  EXPECT_EQ(sizeof(PublishOutcome), 88u);
  EXPECT_EQ(sizeof(FetchOptions), 136u);
  EXPECT_EQ(sizeof(FetchResult), 88u);
  EXPECT_EQ(sizeof(Start), 104u);
  EXPECT_EQ(sizeof(Positions), 80u);
  EXPECT_EQ(sizeof(Position), 16u);
  EXPECT_EQ(sizeof(Message), 16u);
  EXPECT_EQ(sizeof(Gap), 56u);
  EXPECT_EQ(sizeof(TopicGap), 64u);
  EXPECT_EQ(sizeof(TopicAttached), 72u);
  EXPECT_EQ(sizeof(TopicFilter), 40u);
  EXPECT_EQ(sizeof(Error), 48u);
  EXPECT_EQ(sizeof(StateChange), 128u);
  EXPECT_EQ(sizeof(Subscription), 16u);
  EXPECT_EQ(sizeof(Client), 32u);
}

}  // namespace
}  // namespace belfry
