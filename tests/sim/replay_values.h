// SPDX-License-Identifier: Apache-2.0
//
// The expected values of a replay run, computed from the messages in its logs. The invariants:
//
//   V1 sums      each addition counts once, in the log and in its publisher's outcome
//   V2 removals  a removed or expired value does not return, and no value expires early
//   V3 order     a reader never gets an older value of a key after a newer one (replay_mirror.h)
//   V4 mirror    a complete mirror equals the table at its position (replay_mirror.h)
//
// Threads: Confined to its run.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/clock.h"
#include "tests/sim/prng.h"
#include "tests/sim/replay_truth.h"
#include "tests/support/replay_node.h"

namespace belfry::sim {

class ReplayValues {
 public:
  struct Change {
    bool removes = false;
    // 0: the message is no addition.
    int64_t add = 0;
    // 0: the value stays.
    Duration ttl{0};
  };
  struct Value {
    core::Offset offset = 0;
    Instant expires = Instant::max();
    int64_t sum = 0;
  };
  using Table = std::map<std::string, Value>;

  // Chooses which kinds of changes the run has.
  ReplayValues(test::ReplayNode& node, ReplayTruth& truth, Prng& prng);

  // What the message with this label asks for.
  Change ChangeOf(const std::string& label) const;

  // Takes in the new messages of a log, and compares its values with the expected ones. To be
  // called before the clock moves or the log is deleted. `trimmed`: the log has just removed what
  // has expired.
  void Follow(const std::string& topic, bool trimmed);
  void CheckOutcome(const std::string& topic, const core::Position& at, std::optional<int64_t> sum);

  // The values before this position, also those that have expired and were not removed yet. Null:
  // the log was deleted.
  const Table* TableAt(const std::string& topic, const core::Position& at) const;
  bool HasExpired(const Value& value) const { return value.expires <= node_.node().clock.Now(); }

  uint64_t additions() const { return additions_; }
  uint64_t expiries() const { return expiries_; }

 private:
  struct Log {
    // By offset; the last one is the table at the head.
    std::vector<Table> tables{1};
    // Labels of additions.
    std::set<std::string> counted{};
    std::map<core::Offset, int64_t> sums{};
    Instant compared_at{};
  };

  core::ReadAnswer ReadAtOnce(core::ReadRequest request);
  void Apply(Log& log, const wire::MessageView& message, const core::Position& at);
  void Compare(const Ref<const core::ReplayTopic>& topic, const Table& table, bool trimmed);

  test::ReplayNode& node_;
  ReplayTruth& truth_;
  const bool with_sums_;
  const bool with_removals_;
  const bool with_expiry_;
  std::map<core::Epoch, Log> logs_;
  uint64_t additions_ = 0;
  uint64_t expiries_ = 0;
};

}  // namespace belfry::sim
