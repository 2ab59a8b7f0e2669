// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/stale_disk_detector.h"

#include <gtest/gtest.h>

#include "common/clock.h"

namespace belfry::replicas {
namespace {

class MemberMarksTest : public testing::Test {
 protected:
  // In its process number `life`, which began at `began`.
  static cluster::Member MemberAt(uint64_t life, uint64_t began, uint64_t mark) {
    cluster::Member member;
    member.node_id = "b";
    member.incarnation = life;
    member.service.set_replica_id(7);
    member.service.set_replica_began(began);
    member.service.set_replica_mark(mark);
    return member;
  }

  ManualClock clock_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText};
  StaleDiskDetector marks_{log_};
};

TEST_F(MemberMarksTest, AMemberThatRemembersAllIsTrustedAfterARestart) {
  EXPECT_TRUE(marks_.Meet(MemberAt(1, 1, 5)));
  EXPECT_TRUE(marks_.Meet(MemberAt(2, 6, 6)));
  peer::v1::Service service;
  marks_.FillService(service);
  EXPECT_EQ(service.remembers_size(), 0);
}

TEST_F(MemberMarksTest, AMemberWithAnOldDiskIsNotTrustedAndHearsOfIt) {
  EXPECT_TRUE(marks_.Meet(MemberAt(1, 1, 5)));
  EXPECT_EQ(marks_.forgetful(), 0u);
  EXPECT_FALSE(marks_.Meet(MemberAt(2, 3, 3)));
  EXPECT_EQ(marks_.forgetful(), 1u) << "it is news";
  peer::v1::Service service;
  marks_.FillService(service);
  ASSERT_EQ(service.remembers_size(), 1);
  EXPECT_EQ(service.remembers(0).replica_id(), 7u);
  EXPECT_EQ(service.remembers(0).mark(), 5u);
}

TEST_F(MemberMarksTest, ADiskOnWhichNothingWasPromisedYetIsOldToo) {
  EXPECT_TRUE(marks_.Meet(MemberAt(1, 1, 0)));
  EXPECT_TRUE(marks_.Meet(MemberAt(2, 1, 0)));
  EXPECT_TRUE(marks_.Meet(MemberAt(2, 1, 1)));
  EXPECT_FALSE(marks_.Meet(MemberAt(3, 1, 0)));
}

TEST_F(MemberMarksTest, WhatItKnowsOutlivesTheProcess) {
  EXPECT_TRUE(marks_.Meet(MemberAt(1, 1, 5)));
  EXPECT_TRUE(marks_.TakeChanged());
  EXPECT_TRUE(marks_.Meet(MemberAt(1, 1, 5)));
  EXPECT_FALSE(marks_.TakeChanged());
  StaleDiskDetector next(log_);
  next.Load(marks_.text());
  EXPECT_TRUE(next.Meet(MemberAt(1, 1, 6)));
  EXPECT_FALSE(next.Meet(MemberAt(2, 6, 6)));
}

TEST_F(MemberMarksTest, ANodeWithoutReplicasHasNoMarks) {
  EXPECT_TRUE(marks_.Meet(MemberAt(1, 0, 0)));
  EXPECT_EQ(marks_.text(), "");
}

}  // namespace
}  // namespace belfry::replicas
