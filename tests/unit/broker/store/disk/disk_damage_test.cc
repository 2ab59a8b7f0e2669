// SPDX-License-Identifier: Apache-2.0
//
// Flipped bits, cut and soiled files: whatever is given to a reader in the epoch it knows is what
// was written there, all of it; otherwise there is an error, or another epoch.
#include <algorithm>
#include <random>

#include "tests/unit/broker/store/disk_case.h"

namespace belfry::store {
namespace {

// ThreadSanitizer looks for races, not for bits, and makes each try ten times as slow.
#ifdef __SANITIZE_THREAD__
constexpr int kCheaper = 10;
#else
constexpr int kCheaper = 1;
#endif

class DiskDamageTest : public DiskCase {
 protected:
  static constexpr core::Offset kMessages = 60;

  // Some of it in tables, some in the log; the copy is what a crash leaves.
  void SetUp() override {
    for (const char* name : {"a", "b"}) Fill(harness_.Topic(name), 0, kMessages / 2);
    Crash();
    Reopen();
    // The first look of retention notes the time in the log, and the next one a minute later.
    // Behind the last message it could be cut off, and nothing would be missing.
    harness_.Trim();
    for (const char* name : {"a", "b"}) {
      const Topic topic = log().Find(name);
      Fill(topic, kMessages / 2, kMessages);
      epochs_[name] = topic->epoch();
    }
    SettleTip();
    TakeCopy(copy());
    harness_.Close();
  }
  void Fill(const Topic& topic, core::Offset from, core::Offset to) {
    for (core::Offset offset = from; offset < to; offset += 3) {
      Publish(topic, "p", {{1 + offset, 3}}, offset % 2 == 0 ? 40 : 700);
    }
  }

  enum class Seen { kIntact, kRefused, kRenewed, kDamaged };
  // Opens what is in place, and reads all of it. Fails if anything is wrong without a word.
  Seen OpenAndRead() {
    if (!harness_.Open()) {
      EXPECT_FALSE(harness_.surroundings().open_error.empty());
      return Seen::kRefused;
    }
    Seen seen = Seen::kIntact;
    for (const auto& [name, epoch] : epochs_) {
      const Topic topic = log().Find(name);
      if (!topic || topic->epoch() != epoch) {
        seen = Seen::kRenewed;
      } else {
        EXPECT_EQ(topic->head(), kMessages);
        EXPECT_EQ(topic->floor(), 0u);
      }
      if (topic && !ReadTopic(topic)) seen = Seen::kDamaged;
    }
    harness_.Close();
    return seen;
  }
  // False: some of it is damaged, and said to be.
  bool ReadTopic(const Topic& topic) {
    bool intact = true;
    core::Offset next = topic->floor();
    while (next < topic->head()) {
      const core::ReadAnswer answer =
          harness_.Read({.topic = topic, .from = next, .bytes_max = 900});
      if (answer.error != ErrorCode::kNone) {
        EXPECT_EQ(answer.error, ErrorCode::kStoreDamaged);
        intact = false;
        ++next;
        continue;
      }
      if (!answer.chunk || answer.chunk->base() != next) {
        ADD_FAILURE() << "a hole at " << next;
        return intact;
      }
      for (const std::string& payload : PayloadsOf(*answer.chunk)) {
        EXPECT_EQ(payload, "payload " + std::to_string(++next));
      }
    }
    return intact;
  }

  std::map<std::string, core::Epoch> epochs_;
};

TEST_F(DiskDamageTest, NoFlippedBitGoesUnnoticed) {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(copy())) {
    const std::string name = entry.path().filename();
    if (entry.is_regular_file() && entry.file_size() > 0 && name != "lock") {
      files.push_back(entry.path());
    }
  }
  const uint64_t seed = std::random_device()();
  SCOPED_TRACE(testing::Message() << "seed " << seed);
  std::mt19937_64 random(seed);
  std::map<Seen, int> seen;
  constexpr int kFlips = 250 / kCheaper;
  for (int i = 0; i < kFlips; ++i) {
    SwapIn(copy());
    // Every file as often as the others, however small it is.
    const auto file =
        directory() / std::filesystem::relative(files[random() % files.size()], copy());
    std::string bytes = Contents(file);
    const size_t bit = random() % (bytes.size() * 8);
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
    Rewrite(file, bytes);
    SCOPED_TRACE(testing::Message() << file << " bit " << bit);
    ++seen[OpenAndRead()];
    if (HasFailure()) return;
  }
  // So few need not hit each kind; the other builds try them all.
  if (kCheaper > 1) return;
  // The bits did land.
  EXPECT_GT(seen[Seen::kRefused], 0);
  EXPECT_GT(seen[Seen::kRenewed], 0);
  EXPECT_GT(seen[Seen::kDamaged], 0);
  EXPECT_LT(seen[Seen::kIntact], 150);
}

TEST_F(DiskDamageTest, AReaderMayPassOverIt) {
  SwapIn(copy());
  // The half that stands in a table.
  const auto tables = Files(directory(), ".sst");
  const auto table = *std::max_element(tables.begin(), tables.end(), [](auto& one, auto& other) {
    return std::filesystem::file_size(one) < std::filesystem::file_size(other);
  });
  std::string bytes = Contents(table);
  bytes[100] = static_cast<char>(bytes[100] ^ 1);
  Rewrite(table, bytes);
  Reopen();
  const Topic topic = log().Find("a");
  core::ReadRequest request{.topic = topic, .bytes_max = 900};
  core::Offset damaged = 0;
  while (request.from < topic->head()) {
    core::ReadAnswer answer = harness_.Read(request);
    if (answer.error == ErrorCode::kStoreDamaged) {
      ASSERT_FALSE(request.skip_damaged);
      request.skip_damaged = true;
      continue;
    }
    ASSERT_EQ(answer.error, ErrorCode::kNone);
    if (answer.damaged_to > request.from) {
      damaged += answer.damaged_to - request.from;
      request.from = answer.damaged_to;
    }
    if (!answer.chunk) continue;
    ASSERT_EQ(answer.chunk->base(), request.from);
    request.from = answer.chunk->end();
  }
  EXPECT_GT(damaged, 0u);
  // It does not hide what stands elsewhere.
  EXPECT_LE(damaged, kMessages / 2);
  // Nor does it keep a place from being found.
  EXPECT_EQ(harness_.Locate(topic, {core::Landmark::Kind::kTime, 0}), 0u);
}

TEST_F(DiskDamageTest, ALogThatIsCutShortIsNoticed) {
  const auto log_file = Files(copy(), ".log").back();
  const std::string bytes = Contents(log_file);
  ASSERT_GT(bytes.size(), 4096u);
  for (size_t cut = 1; cut < 4096; cut += 67 * kCheaper) {
    SwapIn(copy());
    const auto file = directory() / std::filesystem::relative(log_file, copy());
    Rewrite(file, bytes.substr(0, bytes.size() - cut));
    SCOPED_TRACE(testing::Message() << "cut by " << cut);
    EXPECT_EQ(OpenAndRead(), Seen::kRenewed);
    if (HasFailure()) return;
  }
}

TEST_F(DiskDamageTest, GarbageBehindTheLogLosesNothing) {
  const auto log_file = Files(copy(), ".log").back();
  const std::string bytes = Contents(log_file);
  std::mt19937_64 random(7);
  for (const size_t size : {1u, 6u, 7u, 100u, 5000u, 40000u}) {
    for (const bool zeros : {false, true}) {
      SwapIn(copy());
      std::string garbage(size, '\0');
      if (!zeros) {
        for (char& byte : garbage) byte = static_cast<char>(random());
      }
      Rewrite(directory() / std::filesystem::relative(log_file, copy()), bytes + garbage);
      SCOPED_TRACE(testing::Message() << size << (zeros ? " zeros" : " random bytes"));
      ASSERT_TRUE(harness_.Open()) << harness_.surroundings().open_error;
      for (const auto& [name, epoch] : epochs_) {
        ASSERT_TRUE(log().Find(name));
        EXPECT_EQ(log().Find(name)->head(), kMessages);
        EXPECT_TRUE(ReadTopic(log().Find(name)));
      }
    }
  }
}

}  // namespace
}  // namespace belfry::store
