// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/reachable_address.h"

#include <gtest/gtest.h>

namespace belfry::cluster {
namespace {

TEST(ReachableAddress, AnAddressOfItsOwnStays) {
  EXPECT_EQ(ReachableAddress("10.0.0.1:7451", "10.0.0.9:50000"), "10.0.0.1:7451");
  EXPECT_EQ(ReachableAddress("[fe80::1]:7451", "10.0.0.9:50000"), "[fe80::1]:7451");
}

TEST(ReachableAddress, AllInterfacesAreWhereItCameFrom) {
  EXPECT_EQ(ReachableAddress("0.0.0.0:7451", "10.0.0.9:50000"), "10.0.0.9:7451");
  EXPECT_EQ(ReachableAddress("[::]:7451", "10.0.0.9:50000"), "10.0.0.9:7451");
  EXPECT_EQ(ReachableAddress("[::]:7451", "[fd00::9]:50000"), "[fd00::9]:7451");
  EXPECT_EQ(ReachableAddress("0.0.0.0:7451", "127.0.0.1:50000"), "127.0.0.1:7451");
}

TEST(ReachableAddress, LoopbackOfAnotherMachineIsThatMachine) {
  EXPECT_EQ(ReachableAddress("127.0.0.1:7451", "10.0.0.9:50000"), "10.0.0.9:7451");
  EXPECT_EQ(ReachableAddress("127.0.0.2:7451", "127.0.0.1:50000"), "127.0.0.2:7451");
  EXPECT_EQ(ReachableAddress("[::1]:7451", "127.0.0.1:50000"), "[::1]:7451");
}

TEST(ReachableAddress, AMappedIpv4AddressIsWrittenAsOne) {
  EXPECT_EQ(ReachableAddress("[::]:7451", "[::ffff:10.0.0.9]:50000"), "10.0.0.9:7451");
}

TEST(ReachableAddress, WhatCannotBeDialledIsNone) {
  for (const char* bad : {"", "7451", "10.0.0.1", "10.0.0.1:0", "host", "10.0.0.1:99999"}) {
    EXPECT_EQ(ReachableAddress(bad, "10.0.0.9:50000"), "") << bad;
  }
  EXPECT_EQ(ReachableAddress("advertised:7451", "10.0.0.9:50000"), "advertised:7451");
}

}  // namespace
}  // namespace belfry::cluster
