// SPDX-License-Identifier: Apache-2.0
//
// A log on disk whose directory tests copy, break and put back: a copy that is made while nothing
// is under way is what kill -9 would leave.
//
// Threads: Confined to the test.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <system_error>
#include <vector>

#include "broker/store/recovery/tip_file.h"
#include "tests/contract/log_harness.h"
#include "tests/support/belfryd_process.h"

namespace belfry::store {

class DiskCase : public testing::Test {
 protected:
  using Topic = Ref<const core::ReplayTopic>;

  TopicStore& log() { return harness_.log(); }
  std::string directory() { return harness_.surroundings().directory + "/store"; }
  std::string copy() { return harness_.surroundings().directory + "/copy"; }

  std::string Publish(const Topic& topic, std::string_view producer,
                      std::vector<core::SequenceRun> runs, size_t bytes = 0) {
    return TextOf(harness_.PublishAndWait(topic, producer, std::move(runs), bytes));
  }
  Topic Make(std::string_view name, core::Durability durability) {
    core::TopicSettings settings = harness_.settings();
    settings.durability = durability;
    return log().Create(name, settings);
  }
  // The tip of a group is written beside what comes next, after the outcomes of the group. Waits
  // until it stands for all that was committed.
  void SettleTip() {
    const uint64_t committed = log().committed().sequence;
    EXPECT_TRUE(test::WaitFor([&] {
      const auto tip = TipFile::Read(directory() + "/tip");
      return tip.ok() && *tip && (*tip)->sequence >= committed;
    }));
  }
  // What is on the disk now, beside the store; SwapIn puts it in the store's place.
  void TakeCopy(const std::string& to) {
    // The store is open, and RocksDB may just be removing files that it needs no more.
    std::error_code error;
    for (int tries = 0; tries < 100; ++tries) {
      std::filesystem::remove_all(to);
      std::filesystem::copy(directory(), to, std::filesystem::copy_options::recursive, error);
      if (!error) return;
    }
    ADD_FAILURE() << "cannot copy the store: " << error.message();
  }
  void SwapIn(const std::string& from) {
    harness_.Close();
    std::filesystem::remove_all(directory());
    std::filesystem::copy(from, directory(), std::filesystem::copy_options::recursive);
  }
  // As if the process had been killed now.
  void Crash() {
    TakeCopy(copy());
    SwapIn(copy());
  }
  void Reopen() { ASSERT_TRUE(harness_.Open()) << harness_.surroundings().open_error; }
  std::string OpenError() {
    EXPECT_FALSE(harness_.Open());
    return harness_.surroundings().open_error;
  }
  // Files of RocksDB with this ending, the oldest first.
  static std::vector<std::filesystem::path> Files(const std::string& store,
                                                  const std::string& part) {
    std::vector<std::filesystem::path> found;
    for (const auto& entry : std::filesystem::directory_iterator(store + "/db")) {
      if (entry.path().filename().string().find(part) != std::string::npos) {
        found.push_back(entry.path());
      }
    }
    std::sort(found.begin(), found.end());
    return found;
  }
  static std::string Contents(const std::filesystem::path& path) {
    std::ifstream file(path, std::ios::binary);
    std::ostringstream bytes;
    bytes << file.rdbuf();
    return bytes.str();
  }
  static void Rewrite(const std::filesystem::path& path, const std::string& bytes) {
    std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
  }
  size_t Logged(std::string_view text) { return harness_.surroundings().lines.Count(text); }

  LogHarness harness_{DiskKind()};
};

}  // namespace belfry::store
