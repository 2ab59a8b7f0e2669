// SPDX-License-Identifier: Apache-2.0
#include "broker/store/log/producer_window.h"

#include <gtest/gtest.h>
#include <rapidcheck.h>
#include <rapidcheck/gtest.h>

#include <map>

namespace belfry::store {
namespace {

using Verdict = ProducerWindow::Verdict;

// A plain model: every sequence with its offset and the number of its batch.
RC_GTEST_PROP(ProducerWindow, EqualsAPlainModel, ()) {
  struct Stored {
    core::Offset offset;
    size_t batch;
  };
  std::map<uint64_t, Stored> stored;
  ProducerWindow window;
  size_t batches = 0;
  core::Offset next = 0;
  uint64_t pushed_out = 0;
  const auto check = [&](uint64_t sequence) {
    const auto found = stored.find(sequence);
    const bool held = found != stored.end() && found->second.batch + 256 > batches;
    const auto answer = window.Find(sequence);
    if (held) {
      RC_ASSERT(answer.verdict == Verdict::kStored);
      RC_ASSERT(answer.offset == found->second.offset);
    } else {
      RC_ASSERT(answer.verdict == (sequence <= pushed_out ? Verdict::kTooOld : Verdict::kNew));
    }
    return answer.verdict;
  };
  const int rounds = *rc::gen::inRange(1, 700);
  for (int i = 0; i < rounds; ++i) {
    const uint64_t from = *rc::gen::inRange<uint64_t>(1, 900);
    const uint64_t count = *rc::gen::inRange<uint64_t>(1, 5);
    ProducerWindow::Batch batch{.base = next};
    for (uint64_t sequence = from; sequence < from + count; ++sequence) {
      if (check(sequence) != Verdict::kNew) continue;
      auto& runs = batch.sequences;
      if (!runs.empty() && runs.back().first + runs.back().count == sequence) {
        ++runs.back().count;
      } else {
        runs.push_back({sequence, 1});
      }
      stored[sequence] = {next++, batches + 1};
    }
    if (batch.sequences.empty()) continue;
    window.Add(batch);
    ++batches;
    for (const auto& [sequence, where] : stored) {
      if (where.batch + 256 == batches) pushed_out = std::max(pushed_out, sequence);
    }
  }
}

TEST(ProducerWindow, KnowsNothingAtFirst) {
  const ProducerWindow window;
  EXPECT_EQ(window.Find(0).verdict, Verdict::kNew);
  EXPECT_EQ(window.Find(UINT64_MAX).verdict, Verdict::kNew);
}

TEST(ProducerWindow, ALateSequenceIsNewAsLongAsNothingAboveItWasPushedOut) {
  ProducerWindow window;
  window.Add({.sequences = {{100, 1}}, .base = 0});
  EXPECT_EQ(window.Find(50).verdict, Verdict::kNew);
  for (uint64_t i = 1; i <= 256; ++i) window.Add({.sequences = {{100 + i, 1}}, .base = i});
  EXPECT_EQ(window.pushed_out(), 100u);
  EXPECT_EQ(window.Find(50).verdict, Verdict::kTooOld);
  EXPECT_EQ(window.Find(100).verdict, Verdict::kTooOld);
  EXPECT_EQ(window.Find(101).verdict, Verdict::kStored);
}

TEST(ProducerWindow, RestoredItAnswersAsBefore) {
  ProducerWindow window;
  std::vector<ProducerWindow::Batch> kept;
  for (uint64_t i = 0; i < 300; ++i) {
    const ProducerWindow::Batch batch{.sequences = {{1 + 10 * i, 3}, {6 + 10 * i, 1}},
                                      .base = 4 * i};
    window.Add(batch);
    kept.push_back(batch);
    if (kept.size() > ProducerWindow::kBatches) kept.erase(kept.begin());
  }
  ProducerWindow restored;
  restored.Restore(kept, window.pushed_out(), window.added());
  EXPECT_EQ(restored.added(), 300u);
  for (uint64_t sequence = 1; sequence < 3100; ++sequence) {
    EXPECT_EQ(restored.Find(sequence).verdict, window.Find(sequence).verdict) << sequence;
    EXPECT_EQ(restored.Find(sequence).offset, window.Find(sequence).offset) << sequence;
  }
}

}  // namespace
}  // namespace belfry::store
