// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/replica_store.h"

#include <gtest/gtest.h>

#include <functional>
#include <optional>

#include "broker/store/disk/keeper_thread.h"
#include "tests/contract/log_harness.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

TEST(ReplicaStoreTest, ALogWhoseTermEndedWhileItWasOpenedGivesNoValues) {
  const test::TempFolder folder;
  store::LogSurroundings around;
  store::KeeperThread keepers;
  const auto at_once = [](const std::function<void()>& work) { work(); };
  const store::GroupThreads threads = {.wake = [] {},
                                       .leads = at_once,
                                       .copies = at_once,
                                       .dispatch = at_once,
                                       .read = at_once,
                                       .keepers = keepers,
                                       .clock = around.clock};
  const auto opened = ReplicaStore::Open({.directory = folder.path(),
                                          .store_id = 1,
                                          .options = {.free_min = 1 << 20, .ballast = 0},
                                          .listener = around.listener,
                                          .clock = around.clock,
                                          .log = around.log,
                                          .threads = threads});
  ASSERT_TRUE(opened.ok());
  ReplicaStore& log = **opened;
  const auto read_in = [&](Term term) {
    log.Lead(term);
    std::optional<ErrorCode> error;
    log.Read({.topic = log.led()->Create("a", {.replay = core::ReplayKind::kDisk, .keys = 1}),
              .values = true},
             [&](const core::ReadAnswer& answer) { error = answer.error; });
    log.Yield();
    return error;
  };
  log.StepDown(1);
  EXPECT_EQ(read_in(1), ErrorCode::kOwnerAway);
  EXPECT_EQ(read_in(2), ErrorCode::kNone);
}

}  // namespace
}  // namespace belfry::replicas
