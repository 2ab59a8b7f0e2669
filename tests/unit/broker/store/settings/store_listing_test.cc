// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/store_listing.h"

#include <gtest/gtest.h>

#include <functional>
#include <vector>

#include "broker/store/log/memory_log.h"

namespace belfry::store {
namespace {

void Discard(const std::function<void()>& /*work*/) {}

// A disk store that has forgotten a topic, which the settings now assign to a shard.
class FormerDisk final : public MemoryLog {
 public:
  FormerDisk(core::CommitListener& listener, const Clock& clock)
      : MemoryLog(listener, clock, {.dispatcher = Discard, .readers = Discard}) {}
  Listed List(FilterView /*filter*/, std::optional<uint64_t> /*after*/,
              const SettingsFor& /*settings*/) const override {
    return {.summary = core::Forgotten{.store = committed().store, .last = {.commit = 5}}};
  }
};

class StoreListingTest : public testing::Test, core::CommitListener {
 protected:
  void OnCommits(std::vector<core::Commit> /*commits*/) override {}
  bool ShowsLoss(std::vector<core::StorePosition> checkpoint) {
    TopicRules rules;
    rules.SetConfiguration({{"a.>", {.replay = ReplayKind::kDisk, .replicas = 3}}});
    core::ReplayCatalog::Listing listing;
    AddToListing(disk_, {}, rules, {FilterKind::kWildcard, "a.>"},
                 {core::ReplayCatalog::Want::kForReader, std::move(checkpoint)}, listing);
    return !listing.forgotten.empty();
  }

  ManualClock clock_;
  FormerDisk disk_{*this, clock_};
};

TEST_F(StoreListingTest, AFormerStoreReportsLossesToAReaderWhoseCheckpointLacksIt) {
  EXPECT_TRUE(ShowsLoss({{.store = disk_.committed().store + 1}}));
}

TEST_F(StoreListingTest, AFormerStoreReportsNothingToANewReader) { EXPECT_FALSE(ShowsLoss({})); }

}  // namespace
}  // namespace belfry::store
