// SPDX-License-Identifier: Apache-2.0
#include "common/on_demand_worker.h"

#include <gtest/gtest.h>

#include <future>
#include <numeric>
#include <vector>

namespace belfry {
namespace {

TEST(OnDemandWorker, KeepsTheOrderAcrossItsThreads) {
  std::vector<int> seen;
  OnDemandWorker worker("test");
  for (int i = 0; i < 1000; ++i) {
    worker.Post([&, i] { seen.push_back(i); });
    if (i % 10 != 0) continue;
    // The next job finds the thread idle, or about to exit.
    const auto idle = std::make_shared<std::promise<void>>();
    worker.Post([idle] { idle->set_value(); });
    idle->get_future().wait();
  }
  worker.Stop();
  std::vector<int> expected(1000);
  std::iota(expected.begin(), expected.end(), 0);
  EXPECT_EQ(seen, expected);
}

TEST(OnDemandWorker, DropsJobsAfterStop) {
  bool ran = false;
  {
    OnDemandWorker worker("test");
    worker.Stop();
    worker.Post([&] { ran = true; });
  }
  EXPECT_FALSE(ran);
}

}  // namespace
}  // namespace belfry
