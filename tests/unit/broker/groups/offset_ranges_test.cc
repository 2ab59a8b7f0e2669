// SPDX-License-Identifier: Apache-2.0
#include "broker/groups/offset_ranges.h"

#include <google/protobuf/repeated_field.h>
#include <gtest/gtest.h>

#include <bitset>
#include <random>

namespace belfry::groups {
namespace {

TEST(OffsetRanges, AgreeWithASetOfBitsAndSurviveEncoding) {
  std::mt19937 random(1);
  OffsetRanges ranges;
  std::bitset<64> bits;
  for (int step = 0; step < 5000; ++step) {
    const size_t from = random() % 56;
    const size_t to = from + random() % 8;
    const bool adds = random() % 2 == 0;
    adds ? ranges.Add(from, to) : ranges.Remove(from, to);
    for (size_t at = from; at < to; ++at) bits[at] = adds;
    google::protobuf::RepeatedField<uint64_t> numbers;
    ranges.Encode(numbers);
    ranges = OffsetRanges::Decode(numbers);
    ASSERT_EQ(ranges.count(), bits.count());
    ASSERT_EQ(ranges.ranges().size(), (bits & ~(bits << 1)).count()) << "ranges that touch are one";
    for (size_t at = 0; at < bits.size(); ++at) ASSERT_EQ(ranges.Contains(at), bits[at]);
  }
}

}  // namespace
}  // namespace belfry::groups
