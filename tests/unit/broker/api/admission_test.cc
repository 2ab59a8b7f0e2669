// SPDX-License-Identifier: Apache-2.0
#include "broker/api/admission.h"

#include <gtest/gtest.h>

#include <optional>

#include "tests/support/api_context.h"
#include "tests/support/hand_driven_node.h"

namespace belfry::api {
namespace {

constexpr size_t kMiB = 1 << 20;

class AdmissionTest : public testing::Test {
 protected:
  void Use(size_t mib) { node_.node.memory.ObserveOther(mib * kMiB); }
  StatusCode Try(size_t bytes) { return Admission(caller_).Add(bytes).code(); }

  test::HandDrivenNode node_{{.memory_limit = 256 * kMiB}};
  test::ApiContext api_{node_};
  Caller caller_{api_.context, node_.broker(), {}, nullptr};
};

TEST_F(AdmissionTest, ABatchOfMoreThanAQuarterOfTheLimitIsNeverAdmitted) {
  Admission batch(caller_);
  for (int i = 0; i < 64; ++i) ASSERT_TRUE(batch.Add(kMiB).ok());
  EXPECT_EQ(batch.Add(kMiB).code(), StatusCode::kOutOfRange);
}

TEST_F(AdmissionTest, LargeBatchesAreRefusedFirst) {
  Use(100);
  Admission first(caller_);
  ASSERT_TRUE(first.Add(60 * kMiB).ok());
  EXPECT_EQ(Try(5 * kMiB), StatusCode::kOk);
  EXPECT_EQ(Try(10 * kMiB), StatusCode::kUnavailable);
  Use(160);
  EXPECT_EQ(Try(5 * kMiB), StatusCode::kUnavailable);
  EXPECT_EQ(Try(kMiB), StatusCode::kOk);
  Use(250);
  EXPECT_EQ(Try(kMiB), StatusCode::kUnavailable);
  EXPECT_EQ(Try(10'000), StatusCode::kOk);
}

TEST_F(AdmissionTest, OneBatchOrTheirGuaranteedShareIsAdmittedWhileItFits) {
  Use(170);
  EXPECT_EQ(Try(60 * kMiB), StatusCode::kOk);
  Use(190);
  EXPECT_EQ(Try(60 * kMiB), StatusCode::kUnavailable);
  std::optional<Admission> first(caller_);
  ASSERT_TRUE(first->Add(20 * kMiB).ok());
  EXPECT_EQ(Try(12 * kMiB), StatusCode::kOk);
  EXPECT_EQ(Try(13 * kMiB), StatusCode::kUnavailable);
  first.reset();
  EXPECT_EQ(api_.context.admitted_bytes, 0U);
}

}  // namespace
}  // namespace belfry::api
