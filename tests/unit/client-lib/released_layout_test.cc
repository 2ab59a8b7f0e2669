// SPDX-License-Identifier: Apache-2.0
//
// An application may run with a later libbelfry_client.so than it was built with, under the same
// soname. So every type that is passed by value or reference keeps its size of release 0.1. Only
// structs with an OptionsLayout may grow, and only after that member.
#include <belfry/belfry.h>
#include <gtest/gtest.h>

#include <cstddef>

#include "client-lib/src/released_options.h"

namespace belfry {
namespace {

TEST(ReleasedLayout, ReleasedTypesKeepTheirSizes) {
  EXPECT_EQ(sizeof(released::ClientOptions), 352u);
  EXPECT_EQ(sizeof(TlsOptions), 96u);
  EXPECT_EQ(sizeof(released::SubscribeOptions), 328u);
  EXPECT_EQ(sizeof(released::PublishOptions), 80u);
  EXPECT_EQ(sizeof(PublishOutcome), 88u);
  EXPECT_EQ(sizeof(released::FetchOptions), 136u);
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

template <class Options>
size_t PlaceOfLayout() {
  const Options options;
  return reinterpret_cast<uintptr_t>(&options.layout) - reinterpret_cast<uintptr_t>(&options);
}

TEST(ReleasedLayout, NoOptionIsAddedBeforeTheLayout) {
  EXPECT_EQ(PlaceOfLayout<ClientOptions>(), sizeof(released::ClientOptions));
  EXPECT_EQ(PlaceOfLayout<SubscribeOptions>(), 560u);
  EXPECT_EQ(PlaceOfLayout<PublishOptions>(), sizeof(released::PublishOptions));
  EXPECT_EQ(PlaceOfLayout<PutOptions>(), sizeof(released::PutOptions));
  EXPECT_EQ(PlaceOfLayout<FetchOptions>(), sizeof(released::FetchOptions));
  EXPECT_EQ(PlaceOfLayout<HoldOptions>(), sizeof(released::HoldOptions));
  EXPECT_EQ(PlaceOfLayout<RequestOptions>(), sizeof(released::RequestOptions));
  EXPECT_EQ(PlaceOfLayout<TopicOptions>(), sizeof(released::TopicOptions));
  EXPECT_EQ(PlaceOfLayout<WorkOptions>(), sizeof(released::WorkOptions));
  EXPECT_EQ(PlaceOfLayout<MirrorOptions>(), 0u);
}

}  // namespace
}  // namespace belfry
