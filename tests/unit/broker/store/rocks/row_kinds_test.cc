// SPDX-License-Identifier: Apache-2.0
//
// Checks the table of row kinds against the grammar, and each of its columns against a real store.
#include "broker/store/rocks/row_kinds.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <future>
#include <regex>
#include <set>
#include <string>

#include "broker/store/backup/restoring.h"
#include "common/wire/header_block.h"
#include "tests/contract/log_harness.h"
#include "tests/support/belfryd_process.h"
#include "tests/support/places.h"

namespace belfry::store {
namespace {

using namespace std::chrono_literals;
using Kinds = std::set<const RowKind*>;

const core::TopicSettings kWithEntries = {
    .replay = core::ReplayKind::kDisk, .keys = 10, .retain_messages = 1};

bool Describes(const RowKind& kind, std::string_view key) {
  if (!key.starts_with(kind.prefix)) return false;
  const size_t rest = key.size() - kind.prefix.size();
  switch (kind.key) {
    case RowKind::Key::kNothing:
      return rest == 0;
    case RowKind::Key::kTopicId:
      return rest == sizeof(uint64_t);
    case RowKind::Key::kTopicIdAndMore:
      return rest >= sizeof(uint64_t);
    case RowKind::Key::kOther:
      return true;
  }
  return false;
}

std::string NameOf(const RowKind& kind) {
  return fmt::format("\"{}\" in family {}", kind.prefix, std::to_underlying(kind.family));
}

class RowKindsTest : public testing::Test {
 protected:
  RowKindsTest() {
    old_.Close();
    old_.surroundings().empty_logs.kept = 0;
    EXPECT_TRUE(old_.Open());
    const auto expiring = old_.log().Create("gone", {.replay = kDisk, .retain_age = 1s});
    old_.PublishAndWait(expiring, "p", {{1, 1}});
    old_.Forget("gone");
    old_.log().Create("t", kWithEntries);
    for (uint64_t number = 1; number <= 3; ++number) Put(number);
    old_.Trim();
    old_.log().FollowPlacement({.digest = 1, .disk_digest = 1});
    Await([this](const auto& done) { return old_.log().Seal("t", done); });
  }

  static void Await(const std::function<bool(TopicStore::Done)>& begin) {
    std::promise<void> done;
    ASSERT_TRUE(begin([&done] { done.set_value(); }));
    done.get_future().wait();
  }
  void Put(uint64_t number) {
    const std::string key = std::to_string(number);
    core::Append append{.topic = old_.log().Find("t"), .producer_id = "p"};
    append.sequences = {{number, 1}};
    append.owner.waiter = 100 + number;
    append.idempotency_keys.push_back({.name = core::IdempotencyKey::NameOf("", key)});
    wire::HeaderBlock headers;
    headers.Add("belfry-ttl", "1h");
    append.records.push_back(
        core::Record::Encode({.topic = "t", .payload = "v", .key = key, .headers = headers.view()},
                             {.time_unix_us = old_.clock().WallUnixMicros()}));
    old_.log().Append(std::move(append));
    ASSERT_EQ(old_.listener().WaitFor(100 + number).parts.front().error, ErrorCode::kNone);
  }
  void Move() {
    MovingPlace place;
    std::string rows;
    std::string after;
    ASSERT_EQ(old_.log().Export("t", 1 << 20, place, rows), Status());
    const auto settings = [](std::string_view) { return kWithEntries; };
    ASSERT_EQ(old_.log().ExportForgotten({{""}, settings}, 1 << 20, after, rows), Status());
    ASSERT_EQ(new_.log().Import(rows, settings).status(), Status());
  }

  // Fails the test for each row that has no kind.
  Kinds KindsIn(const std::string& path) {
    const auto opened = RocksStore::Open(path, old_.surroundings().log);
    EXPECT_EQ(opened.status(), Status());
    if (!opened.ok()) return {};
    RocksStore& store = *opened->store;
    Kinds kinds;
    for (auto* const family : {store.batches(), store.topics(), store.producers(), store.state()}) {
      const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator({}, family));
      for (at->SeekToFirst(); at->Valid(); at->Next()) {
        const auto* const kind = std::ranges::find_if(kRowKinds, [&](const RowKind& each) {
          return each.FamilyIn(store) == family && Describes(each, ViewOf(at->key()));
        });
        EXPECT_NE(kind, kRowKinds.end())
            << "add the row " << testing::PrintToString(at->key().ToString()) << " to kRowKinds";
        if (kind != kRowKinds.end()) kinds.insert(kind);
      }
    }
    return kinds;
  }
  Kinds KindsIn(LogHarness& log) {
    const test::TempFolder copy;
    EXPECT_EQ(log.log().CopyTo(copy.Path("db")), Status());
    return KindsIn(copy.Path("db"));
  }

  static constexpr core::ReplayKind kDisk = core::ReplayKind::kDisk;
  LogHarness old_{WithValuesInRows(DiskKind())};
  LogHarness new_{LogKinds().back()};
};

TEST(RowKinds, TheGrammarNamesNoOtherRows) {
  std::ifstream source(test::SourcePath("broker/store/rocks/store_format.cc"));
  const std::regex rule(R"(//     (?:key +=)? *(".*))");
  const std::regex quoted(R"re((?:^|, )"([^"]+)")re");
  size_t found = 0;
  std::smatch match;
  for (std::string line; std::getline(source, line) && line.starts_with("//");) {
    if (!std::regex_match(line, match, rule)) continue;
    const std::string names = match[1];
    for (std::sregex_iterator at(names.begin(), names.end(), quoted), end; at != end; ++at) {
      ++found;
      EXPECT_TRUE(std::ranges::contains(kRowKinds, at->str(1), &RowKind::prefix)) << line;
    }
  }
  EXPECT_GE(found, 20U);
}

TEST_F(RowKindsTest, TheseTestsHaveEveryKindOfRowThatATopicHas) {
  Kinds kinds = KindsIn(old_);
  Move();
  kinds.merge(KindsIn(new_));
  for (const RowKind& kind : kRowKinds) {
    EXPECT_TRUE(kinds.contains(&kind) || kind.erased == RowKind::Erased::kNever) << NameOf(kind);
  }
}

TEST_F(RowKindsTest, AMoveCarriesWhatDoesNotStay) {
  Move();
  const Kinds arrived = KindsIn(new_);
  for (const RowKind* const kind : KindsIn(old_)) {
    if (kind->move != RowKind::Move::kStays) {
      EXPECT_TRUE(arrived.contains(kind)) << NameOf(*kind);
    } else if (kind->erased != RowKind::Erased::kNever) {
      EXPECT_FALSE(arrived.contains(kind)) << NameOf(*kind);
    }
  }
}

TEST_F(RowKindsTest, NoRowOutlivesItsTopic) {
  Move();
  for (LogHarness* const log : {&old_, &new_}) {
    Await([log](const auto& done) { return log->log().Delete("t", done); });
    Await([log](const auto& done) {
      log->log().DeleteForgotten("gone", done);
      return true;
    });
    for (const RowKind* const kind : KindsIn(*log)) {
      EXPECT_THAT(kind->erased, testing::AnyOf(RowKind::Erased::kNever, RowKind::Erased::kWhenDue))
          << NameOf(*kind);
    }
    log->clock().Advance(100h);
    EXPECT_TRUE(test::WaitFor([&] {
      log->Trim();
      return std::ranges::all_of(KindsIn(*log), [](const RowKind* kind) {
        return kind->erased == RowKind::Erased::kNever;
      });
    }));
  }
}

TEST_F(RowKindsTest, AClustersBackupRestoresWhatIsAlwaysBackedUp) {
  Move();
  const test::TempFolder folder;
  std::filesystem::create_directories(folder.Path("groups/1"));
  ASSERT_EQ(new_.log().CopyTo(folder.Path("groups/1/db")), Status());
  std::ofstream(folder.Path("parts")) << "belfry-backup 1\ngroups/1\n";
  ASSERT_EQ(CompleteRestore(folder.path(), new_.clock(), new_.surroundings().log).status(),
            Status());
  const Kinds restored = KindsIn(folder.Path("store/db"));
  for (const RowKind* const kind : KindsIn(new_)) {
    EXPECT_TRUE(restored.contains(kind) || kind->backup != RowKind::Backup::kAlways)
        << NameOf(*kind);
  }
}

}  // namespace
}  // namespace belfry::store
