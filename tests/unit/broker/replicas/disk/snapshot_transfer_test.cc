// SPDX-License-Identifier: Apache-2.0
//
// Two members of a group: one gives its copy to the other. The test delivers their messages.
#include "broker/replicas/disk/snapshot_transfer.h"

#include <gtest/gtest.h>

#include <deque>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "broker/store/files/file_bytes.h"
#include "common/clock.h"
#include "tests/support/temp_folder.h"

namespace belfry::replicas {
namespace {

constexpr GroupId kCopied = 7;
constexpr MemberId kHasIt = 1, kLacksIt = 2;

class CopyExchangeTest : public testing::Test {
 protected:
  struct Member final : SnapshotTransfer::Owner {
    Member(CopyExchangeTest& test, MemberId id) : test(test), id(id) {
      std::filesystem::create_directories(FolderOf(kCopied));
    }
    void Send(GroupId, MemberId to, std::string_view message) override {
      test.messages_.push_back({id, to, std::string(message)});
    }
    std::string FolderOf(GroupId) const override { return test.FolderOf(id); }
    Status CopyTo(GroupId, const std::string& path) override {
      std::filesystem::create_directory(path);
      for (const auto& [name, bytes] : test.files_) {
        EXPECT_TRUE(store::AppendToFile(path + "/" + name, bytes).ok());
      }
      return {};
    }
    void OnSnapshot(GroupId, MemberId, bool whole) override { test.got_ = whole; }
    uint64_t copy_rate() const override { return test.rate_; }
    CopyExchangeTest& test;
    const MemberId id;
  };
  SnapshotTransfer::Options OptionsOf(Member& member) {
    return {.owner = member,
            .space = space_,
            .clock = clock_,
            .log = log_,
            .worker = [](const auto& work) { work(); }};
  }
  std::string FolderOf(MemberId member) const {
    return folder_.path() + "/" + std::to_string(member);
  }
  void Deliver() {
    for (; !messages_.empty(); messages_.pop_front()) {
      const Message message = messages_.front();
      (message.to == kHasIt ? has_it_ : lacks_it_).Receive(kCopied, message.from, message.bytes);
    }
  }
  void ExpectAll() const {
    EXPECT_TRUE(got_);
    for (const auto& [name, bytes] : files_) {
      std::ifstream file(SnapshotTransfer::IncomingIn(FolderOf(kLacksIt)) + "/" + name);
      EXPECT_EQ(std::string(std::istreambuf_iterator<char>(file), {}), bytes) << name;
    }
  }

  struct Message {
    MemberId from;
    MemberId to;
    std::string bytes;
  };
  test::TempFolder folder_;
  const std::map<std::string, std::string> files_ = {{"a", std::string(1'000'000, 'a')},
                                                     {"b", "b"}};
  ManualClock clock_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText};
  store::SpaceWatch space_{folder_.path(), /*free_min=*/1, /*ballast=*/0, log_};
  uint64_t rate_ = 0;
  std::deque<Message> messages_;
  bool got_ = false;
  Member has_{*this, kHasIt};
  Member lacks_{*this, kLacksIt};
  SnapshotTransfer has_it_{OptionsOf(has_)};
  SnapshotTransfer lacks_it_{OptionsOf(lacks_)};
};

TEST_F(CopyExchangeTest, AMemberGetsAllFiles) {
  lacks_it_.Want(kCopied, kHasIt);
  Deliver();
  ExpectAll();
}

TEST_F(CopyExchangeTest, ItAsksForNoMoreThanItsRateAllows) {
  rate_ = 1;
  lacks_it_.Want(kCopied, kHasIt);
  Deliver();
  for (int i = 0; i < 10; ++i) {
    lacks_it_.Tick();
    EXPECT_TRUE(messages_.empty());
  }
  EXPECT_FALSE(got_);
  // An operator has lifted it.
  rate_ = 0;
  lacks_it_.Tick();
  Deliver();
  ExpectAll();
}

TEST_F(CopyExchangeTest, ItRestsNowAndThenSoThatOtherMessagesGetThrough) {
  lacks_it_.Want(kCopied, kHasIt);
  clock_.Advance(std::chrono::milliseconds(110));
  Deliver();
  EXPECT_FALSE(got_);
  lacks_it_.Tick();
  Deliver();
  ExpectAll();
}

}  // namespace
}  // namespace belfry::replicas
