// SPDX-License-Identifier: Apache-2.0
//
// Where a replay subscription begins, as belfry.v1.Start says it, and what it is told about each
// topic that it finds there.
//
// Threads: values. Units: µs since the Unix epoch.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/core/message/position.h"

namespace belfry::core {

// The same numbers as belfry.v1.Verdict.
enum class Verdict : uint8_t {
  kNew = 0,
  kResumed = 1,
  kGapped = 2,
  kReset = 3,
  kRefused = 4,
  kRemoved = 5,
};

// How much a lane takes from its logs before its reader has asked for it.
enum class ReadAhead : uint8_t { kNothing, kLittle, kFully };

struct ReplayStart {
  // kState: the latest value of each key, and then what is new.
  // kLastMatching: as kLastN, but only messages with the selected keys count.
  enum class At : uint8_t {
    kNow,
    kEarliest,
    kLastN,
    kOffset,
    kTime,
    kResume,
    kState,
    kLastMatching
  };
  // Which topics checkpoints take out of the reader's position.
  enum class Checkpoints : uint8_t { kNone, kOfGoneLogs, kOfEmptyLogs };
  struct TopicNext {
    std::string topic{};
    // The next position wanted.
    Position next{};
    // Of a reader that has had the values before `next`: where they end. 0: it reads the log.
    Offset values_end = 0;
  };

  At at = At::kNow;
  // kLastN, kLastMatching: how many. kOffset: which. kTime: when.
  uint64_t value = 0;
  // kResume: positions, and where other topics that match begin: at their floor, or with what was
  // committed after `others_after`. A store that is not among those begins at the floor, too.
  std::vector<TopicNext> topics{};
  bool others_from_earliest = false;
  std::vector<StorePosition> others_after{};
  // Behind a Gap; otherwise a reader stays before what is damaged.
  bool skip_damaged = false;
  // With kState and kResume: topics without a position begin with their values, as do topics of
  // which retention has removed what comes next.
  bool values = false;
  // Where a log has taken over the messages of a position's epoch, as after a restore, the reader
  // goes on at that offset, behind the RESET. Otherwise it reads them again.
  bool continues = false;
  // With `continues`: when `others_after` was taken, for restored logs in other stores. 0: unknown.
  uint64_t others_since = 0;
  Checkpoints checkpoints = Checkpoints::kNone;
  // The last checkpoint of a reader that keeps its `others_after`, as kOfGoneLogs allows.
  std::vector<StorePosition> checkpoint{};
  bool wants_caught_up = false;
};

// Which messages of a topic a subscription gets, by their keys.
struct KeySelection {
  // Keys to add. A subscription that never had keys gets all messages.
  std::vector<std::string> more{};
  // Keys to remove.
  std::vector<std::string> fewer{};
};

// See belfry.v1.Checkpoint.
struct Checkpoint {
  std::vector<StorePosition> as_of{};
  std::vector<std::string> forgotten{};
};

// Precedes a topic's first message in a lane.
struct TopicAttached {
  std::string topic{};
  Position next{};
  Offset floor = 0;
  Offset head = 0;
  Verdict verdict = Verdict::kNew;
  // Only `next` is new: the messages before it have keys that are not selected.
  bool passed = false;
  // All values have been sent that the topic had when the subscription began with them.
  bool values_sent = false;
  // These two are about the whole lane, and come without a topic.
  bool caught_up = false;
  std::shared_ptr<const Checkpoint> checkpoint{};
};

}  // namespace belfry::core
