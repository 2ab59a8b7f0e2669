// SPDX-License-Identifier: Apache-2.0
//
// D5: one flipped bit, anywhere in what a node keeps. It is refused with a clear word, or read
// right, or announced as a new epoch or as STORE_DAMAGED: never silently wrong, never silently
// missing.
#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "broker/store/settings/settings_file.h"
#include "tests/fault/replay_traffic.h"
#include "tests/fault/store_broker.h"
#include "tests/fault/store_specimen.h"
#include "tests/fault/traffic.h"

namespace belfry::test {
namespace {

namespace fs = std::filesystem;
using Seen = StoreSpecimen::Seen;

void FlipBit(const fs::path& file, uint64_t random) {
  std::string bytes = BytesOf(file);
  const size_t bit = random % (bytes.size() * 8);
  bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
  Rewrite(file, bytes);
}

TEST(D5BitFlips, NoneGoesUnnoticed) {
  const uint64_t seed = RunSeed();
  std::mt19937_64 random(seed);
  SpecimenTotals totals;
  for (const auto end : {StoreSpecimen::End::kKilled, StoreSpecimen::End::kStopped}) {
    StoreSpecimen specimen(end);
    const std::vector<fs::path> files = specimen.Files();
    for (int flip = 0; flip < Rounds(100, 10'000) && !HasFailure(); ++flip) {
      // Every file as often as the others, however small it is.
      const fs::path file = files[random() % files.size()];
      const uint64_t bit = random();
      SCOPED_TRACE(testing::Message() << "seed " << seed << ", " << file << " bit " << bit);
      specimen.Try([&] { FlipBit(specimen.in_place() / file, bit); });
    }
    EXPECT_GT(specimen.CountOf(Seen::kRefused), 0);
    EXPECT_GT(specimen.CountOf(Seen::kRenewed) + specimen.CountOf(Seen::kDamaged), 0);
    totals.Add(specimen);
  }
  totals.Print("D5", seed);
}

// There stands what RocksDB takes apart before it has checked it.
TEST(D5BitFlips, NoHighestBitAtTheEndOfATableGoesUnnoticed) {
  constexpr uint64_t kBytes = 128;
  StoreSpecimen specimen(StoreSpecimen::End::kStopped);
  const std::vector<fs::path> files = specimen.Files();
  const auto table = std::find_if(files.begin(), files.end(),
                                  [](const fs::path& file) { return file.extension() == ".sst"; });
  ASSERT_TRUE(table != files.end());
  const uint64_t bytes = fs::file_size(specimen.whole() / *table);
  for (uint64_t byte = bytes - kBytes; byte < bytes && !HasFailure(); ++byte) {
    SCOPED_TRACE(testing::Message() << *table << ", byte " << byte << " of " << bytes);
    specimen.Try([&] { FlipBit(specimen.in_place() / *table, 8 * byte + 7); });
  }
  EXPECT_GT(specimen.CountOf(Seen::kRefused), 0);
}

// What a client reads of a topic.
struct Read {
  bool ok = true;
  uint32_t error = 0;
  uint64_t epoch = 0;
  std::vector<std::string> payloads{};
};

Read ReadAll(Client& client, const std::string& topic) {
  Read read;
  const FetchResult result =
      client.Fetch(topic, {.timeout = std::chrono::seconds(60)}, [&read](const Message& each) {
        EXPECT_EQ(each.position()->offset, read.payloads.size());
        read.epoch = each.position()->epoch;
        read.payloads.emplace_back(each.payload());
        return true;
      });
  read.ok = result.ok();
  read.error = result.error.code;
  return read;
}

// The same through the whole of it, at one bit of each kind of file.
TEST(D5BitFlips, ABrokerRefusesOrTellsTheTruth) {
  const uint64_t seed = RunSeed();
  SCOPED_TRACE(testing::Message() << "seed " << seed);
  std::mt19937_64 random(seed);
  StoreBroker broker;
  ASSERT_TRUE(broker.serving());
  auto client = Client::Create(QuickOptions(broker.address()));
  PublishOptions stored;
  stored.ack = AckLevel::kStored;
  const auto publish = [&](int from, int to) {
    for (int i = from; i < to; ++i) {
      ASSERT_TRUE(client->Publish("log.a", RunHistory::PayloadOf(i, 900), stored).get().ok());
    }
  };
  // In tables and in the log.
  publish(0, 150);
  broker.process().Kill();
  broker.process().Start();
  ASSERT_FALSE(HasFatalFailure());
  publish(150, 300);
  const ProgramResult set = RunProgram({"belfry", "--server", broker.address(), "topic", "set",
                                        "log.b", "--replay", "disk", "--retain-age", "7d"});
  ASSERT_EQ(set.exit_status, 0) << set.err;
  const Read whole = ReadAll(*client, "log.a");
  ASSERT_EQ(whole.payloads.size(), 300u);
  broker.process().Kill();
  TempFolder folder;
  const std::string copy = folder.Path("copy");
  fs::copy(broker.data_dir(), copy, fs::copy_options::recursive);
  int refused = 0;
  int flips = 0;
  for (const auto& entry : fs::recursive_directory_iterator(copy)) {
    const std::string name = entry.path().filename();
    if (!entry.is_regular_file() || entry.file_size() == 0) continue;
    if (name == "ballast" || name == "lock" || name == "LOCK") continue;
    ++flips;
    const fs::path file = fs::path(broker.data_dir()) / fs::relative(entry.path(), copy);
    SCOPED_TRACE(file);
    fs::remove_all(broker.data_dir());
    fs::copy(copy, broker.data_dir(), fs::copy_options::recursive);
    FlipBit(file, random());
    broker.process().Launch();
    if (!broker.process().WaitUntilServing()) {
      EXPECT_EQ(broker.process().Wait(), 3) << broker.process().log();
      ++refused;
      continue;
    }
    const Read read = ReadAll(*client, "log.a");
    if (read.ok && read.epoch == whole.epoch) {
      EXPECT_EQ(read.payloads.size(), whole.payloads.size());
    }
    EXPECT_TRUE(read.ok || read.error == Error::kStoreDamaged) << read.error;
    for (size_t i = 0; i < read.payloads.size(); ++i) {
      EXPECT_TRUE(read.payloads[i] == whole.payloads[i]) << "offset " << i;
    }
    broker.process().Kill();
  }
  EXPECT_GT(flips, 5);
  EXPECT_GT(refused, 0);
}

TEST(D5BitFlips, NoBitOfTheSettingsGoesUnnoticed) {
  TempFolder folder;
  const std::string path = store::SettingsFilePath(folder.Path("data"));
  store::TopicRules written;
  written.SetTopic("log.a", {.replay = core::ReplayKind::kDisk, .retain_messages = 77});
  ASSERT_TRUE(store::WriteSettingsFile(path, written).ok());
  const std::string bytes = BytesOf(path);
  ASSERT_FALSE(bytes.empty());
  for (uint64_t bit = 0; bit < bytes.size() * 8; ++bit) {
    FlipBit(path, bit);
    store::TopicRules read;
    EXPECT_FALSE(store::ReadSettingsFile(path, read).ok()) << "bit " << bit;
    Rewrite(path, bytes);
  }
}

}  // namespace
}  // namespace belfry::test
