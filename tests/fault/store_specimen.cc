// SPDX-License-Identifier: Apache-2.0
#include "tests/fault/store_specimen.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "broker/store/recovery/tip_file.h"
#include "tests/support/belfryd_process.h"

namespace belfry::test {
namespace {

namespace fs = std::filesystem;

const char* const kTopics[] = {"log.a", "log.b"};
// Three messages of them are one batch.
constexpr core::Offset kBatch = 3;

}  // namespace

std::string BytesOf(const fs::path& path) {
  std::ifstream file(path, std::ios::binary);
  std::ostringstream bytes;
  bytes << file.rdbuf();
  return bytes.str();
}

void Rewrite(const fs::path& path, const std::string& bytes) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
}

StoreSpecimen::StoreSpecimen(End end)
    : harness_(store::DiskKind()),
      in_place_(harness_.surroundings().directory + "/store"),
      whole_(harness_.surroundings().directory + "/whole"),
      older_(harness_.surroundings().directory + "/older"),
      seen_{{Seen::kIntact, 0}, {Seen::kRefused, 0}, {Seen::kRenewed, 0}, {Seen::kDamaged, 0}} {
  // What is opened again moves from the log into tables: there are several, of both kinds of end.
  Fill(0, kMessages / 3);
  harness_.Close();
  EXPECT_TRUE(harness_.Open());
  Fill(kMessages / 3, kMessages / 2 / kBatch * kBatch);
  CopyTo(older_);
  harness_.Close();
  fs::remove_all(in_place_);
  fs::copy(older_, in_place_, fs::copy_options::recursive);
  EXPECT_TRUE(harness_.Open());
  Fill(kMessages / 2 / kBatch * kBatch, kMessages);
  for (const char* topic : kTopics) epochs_[topic] = harness_.log().Find(topic)->epoch();
  if (end == End::kKilled) {
    CopyTo(whole_);
    harness_.Close();
  } else {
    harness_.Close();
    fs::copy(in_place_, whole_, fs::copy_options::recursive);
  }
}

void StoreSpecimen::Fill(core::Offset from, core::Offset to) {
  for (const char* name : kTopics) {
    const auto topic = harness_.Topic(name);
    for (core::Offset offset = from; offset < to; offset += kBatch) {
      harness_.PublishAndWait(topic, "p", {{1 + offset, kBatch}}, offset % 2 == 0 ? 40 : 900);
    }
  }
}

// While nothing is under way, and with a tip that knows the last commit: it is written beside what
// comes next, or soon after.
void StoreSpecimen::CopyTo(const fs::path& to) {
  const uint64_t last = harness_.log().committed().sequence;
  ASSERT_TRUE(WaitFor([&] {
    const auto tip = store::TipFile::Read(in_place_ / "tip");
    return tip.ok() && *tip && (*tip)->sequence == last;
  }));
  fs::copy(in_place_, to, fs::copy_options::recursive);
}

std::vector<fs::path> StoreSpecimen::Files() const {
  std::vector<fs::path> files;
  for (const auto& entry : fs::recursive_directory_iterator(whole_)) {
    const std::string name = entry.path().filename();
    // What RocksDB tells about itself in words is no part of the store.
    const bool matters = name != "lock" && name != "LOCK" && !name.starts_with("LOG");
    if (entry.is_regular_file() && entry.file_size() > 0 && matters) {
      files.push_back(fs::relative(entry.path(), whole_));
    }
  }
  std::sort(files.begin(), files.end());
  return files;
}

fs::path StoreSpecimen::LastLog() const {
  fs::path last;
  for (const fs::path& file : Files()) {
    if (file.extension() == ".log") last = file;
  }
  return last;
}

bool StoreSpecimen::DiffersFromWhole() const {
  for (const fs::path& file : Files()) {
    if (!fs::exists(in_place_ / file) || BytesOf(in_place_ / file) != BytesOf(whole_ / file)) {
      return true;
    }
  }
  return false;
}

StoreSpecimen::Seen StoreSpecimen::Try(const std::function<void()>& harm) {
  harness_.Close();
  fs::remove_all(in_place_);
  fs::copy(whole_, in_place_, fs::copy_options::recursive);
  harm();
  tally_ += {.acknowledged = epochs_.size() * kMessages,
             .faults = 1,
             .landed = DiffersFromWhole() ? 1 : 0};
  const bool failed_before = testing::Test::HasFailure();
  const Seen seen = OpenAndRead();
  if (!failed_before && testing::Test::HasFailure()) ++tally_.lost;
  ++seen_[seen];
  return seen;
}

StoreSpecimen::Seen StoreSpecimen::OpenAndRead() {
  everything_there_ = false;
  if (!harness_.Open()) {
    EXPECT_FALSE(harness_.surroundings().open_error.empty());
    return Seen::kRefused;
  }
  Seen seen = Seen::kIntact;
  everything_there_ = true;
  for (const auto& [name, epoch] : epochs_) {
    const auto topic = harness_.log().Find(name);
    const bool same = topic && topic->epoch() == epoch;
    if (same) {
      EXPECT_EQ(topic->head(), kMessages) << name;
      EXPECT_EQ(topic->floor(), 0u) << name;
    } else if (seen == Seen::kIntact) {
      seen = Seen::kRenewed;
    }
    everything_there_ = everything_there_ && topic && topic->head() == kMessages;
    if (!topic) continue;
    const bool read = ReadTopic(topic);
    if (!PublishOneMore(topic) || !read) seen = Seen::kDamaged;
  }
  harness_.Close();
  return seen;
}

bool StoreSpecimen::ReadTopic(const Ref<const core::ReplayTopic>& topic) {
  bool intact = true;
  core::Offset next = topic->floor();
  while (next < topic->head()) {
    const core::ReadAnswer answer =
        harness_.Read({.topic = topic, .from = next, .bytes_max = 2'000});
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
    for (const std::string& payload : store::PayloadsOf(*answer.chunk)) {
      EXPECT_EQ(payload, "payload " + std::to_string(++next));
    }
  }
  return intact;
}

bool StoreSpecimen::PublishOneMore(const Ref<const core::ReplayTopic>& topic) {
  const core::Offset head = topic->head();
  const core::Settled settled = harness_.PublishAndWait(topic, "another", {{1, 1}});
  EXPECT_EQ(settled.parts.size(), 1u);
  if (settled.parts.size() != 1) return false;
  if (settled.parts[0].error == ErrorCode::kNone) {
    EXPECT_EQ(settled.parts[0].base, head);
    return true;
  }
  // What it remembers of the producer cannot be read: the outcome is UNKNOWN.
  EXPECT_EQ(settled.parts[0].error, ErrorCode::kSequenceTooOld);
  return false;
}

void SpecimenTotals::Add(const StoreSpecimen& specimen) {
  tally_ += specimen.tally();
  for (const auto& [seen, count] : specimen.seen()) seen_[seen] += count;
}

void SpecimenTotals::Print(std::string_view row, uint64_t seed) {
  EXPECT_EQ(tally_.landed, tally_.faults) << "harm that changed nothing proves nothing";
  using Seen = StoreSpecimen::Seen;
  tally_.Print(row, seed,
               fmt::format("{} refused, {} with a new epoch, {} STORE_DAMAGED, {} intact",
                           seen_[Seen::kRefused], seen_[Seen::kRenewed], seen_[Seen::kDamaged],
                           seen_[Seen::kIntact]));
}

}  // namespace belfry::test
