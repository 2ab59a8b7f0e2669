// SPDX-License-Identifier: Apache-2.0
#include "broker/store/recovery/recovery.h"

#include <gtest/gtest.h>

namespace belfry::store {
namespace {

Evidence Whole() { return {.store = 7, .sequence = 100, .tip = Tip{.store = 7, .sequence = 100}}; }
void ExpectWhole(const Evidence& evidence, bool synced, bool async) {
  const Findings findings = Judge(evidence);
  EXPECT_EQ(findings.synced_whole, synced);
  EXPECT_EQ(findings.async_whole, async);
  EXPECT_EQ(findings.reason.empty(), synced && async);
}

TEST(Recovery, ACleanEndKeepsAll) {
  Evidence evidence = Whole();
  evidence.tip->clean = true;
  ExpectWhole(evidence, true, true);
}

TEST(Recovery, ACopyProvesNothing) {
  Evidence evidence = Whole();
  evidence.tip->clean = true;
  evidence.is_copy = true;
  ExpectWhole(evidence, false, false);
}

TEST(Recovery, AnUncleanEndKeepsWhatIsSynced) {
  ExpectWhole(Whole(), true, false);
  Evidence ahead = Whole();
  ahead.sequence = 101;
  ExpectWhole(ahead, true, false);
  // Clean is what the tip was when it stood where the store stood.
  ahead.tip->clean = true;
  ExpectWhole(ahead, true, false);
}

TEST(Recovery, WhatWasSeenProvesOrDisproves) {
  Evidence evidence = Whole();
  evidence.sequence = 105;
  evidence.visible = Visible{.sequence = 105, .synced = 100};
  ExpectWhole(evidence, true, true);
  evidence.visible = Visible{.sequence = 106, .synced = 100};
  ExpectWhole(evidence, true, false);
  evidence.visible = Visible{.sequence = 106, .synced = 106};
  ExpectWhole(evidence, false, false);
  // Not even a clean end stands against it: an old copy was put back.
  evidence = Whole();
  evidence.tip->clean = true;
  evidence.visible = Visible{.sequence = 102, .synced = 100};
  ExpectWhole(evidence, true, false);
}

TEST(Recovery, NothingIsProvenBehindTheTipOrWithoutIt) {
  Evidence evidence = Whole();
  evidence.sequence = 99;
  ExpectWhole(evidence, false, false);
  evidence.tip->clean = true;
  ExpectWhole(evidence, false, false);
  evidence = Whole();
  evidence.tip->store = 8;
  ExpectWhole(evidence, false, false);
  evidence = Whole();
  evidence.tip.reset();
  ExpectWhole(evidence, false, false);
  evidence = Whole();
  evidence.tip->clean = true;
  evidence.cut = true;
  ExpectWhole(evidence, false, false);
}

}  // namespace
}  // namespace belfry::store
