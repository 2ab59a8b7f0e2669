// SPDX-License-Identifier: Apache-2.0
#include "broker/reactors/evictor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace belfry::reactors {
namespace {

using testing::ElementsAre;

std::vector<Claim> ClaimsOfTwoReactors() {
  return {{.reactor = 0, .bytes = 10, .rank = 10},
          {.reactor = 1, .bytes = 50, .rank = 50},
          {.reactor = 1, .bytes = 40, .rank = 40},
          {.reactor = 0, .bytes = 30, .rank = 30}};
}

TEST(EvictionQuotas, AReactorWithSmallerAccountsPaysLast) {
  EXPECT_THAT(QuotasFor(ClaimsOfTwoReactors(), 2, /*excess=*/60, 0), ElementsAre(0, 60));
  EXPECT_THAT(QuotasFor(ClaimsOfTwoReactors(), 2, /*excess=*/100, 0), ElementsAre(10, 90));
}

TEST(EvictionQuotas, AccountsKeepTheirGuaranteedPart) {
  EXPECT_THAT(QuotasFor(ClaimsOfTwoReactors(), 2, 1000, /*guaranteed=*/80), ElementsAre(0, 50));
  EXPECT_THAT(QuotasFor(ClaimsOfTwoReactors(), 2, 1000, /*guaranteed=*/130), ElementsAre(0, 0));
}

TEST(EvictionQuotas, AnAccountWithoutARankIsSpared) {
  EXPECT_THAT(QuotasFor({{.bytes = 100}, {.bytes = 10, .rank = 1}}, 1, 50, 0), ElementsAre(10));
}

}  // namespace
}  // namespace belfry::reactors
