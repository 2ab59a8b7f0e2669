// SPDX-License-Identifier: Apache-2.0
//
// A MessageLog whose topics come and go by name: what the catalog of replay topics works with.
// Memory and disk alike; tests/contract holds both to it.
//
// A name has one log at a time. Deleted and made again it is another log, with another epoch; the
// old handle is dead, reads of it find nothing, and appends to it end with kStoreBusy: who
// publishes again does so to what the topic has now.
//
// Threads: Thread-safe; no call blocks on I/O. Ownership: handles are counted and may outlive their
// topic, not the store. Errors: what cannot be kept ends the process (message_log.h).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/replay/message_log.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/core/replay/topic_settings.h"
#include "broker/store/log/store_stats.h"
#include "common/status.h"
#include "common/topic/filter.h"

namespace belfry::store {

// Whether a log that a store finds when it opens may go on in its epoch: not if messages of its
// topic went past it since. `last`: the settings that the store last knew for it.
using MayGoOn = std::function<bool(std::string_view topic, const core::TopicSettings& last)>;

// How far a log has come that moves to another store.
struct MovingPlace {
  core::Offset next = 0;
  // The last producer of which all has come, as a key of the store.
  std::string producer{};
  // Which idempotency keys have come; see moving_keys.h.
  std::string copied_keys{};
  // False: the new store runs release 0.6, and reads only the kinds of rows that it had.
  bool all_rows = true;
  // The next value.
  core::Offset value = 0;
  // The log has moved as a whole.
  bool whole = false;
  // What cannot be read is left out, and is damaged in the new store, too.
  bool skip_damaged = false;
  uint64_t skipped_messages = 0;
  bool skipped_values = false;
};

struct MovingLog {
  std::string name{};
  core::Epoch epoch = 0;
  // The next offset wanted; of a whole one, where it ended when it came.
  core::Offset next = 0;
  // As in MovingPlace.
  std::string copied_keys{};
};

using SettingsFor = std::function<core::TopicSettings(std::string_view topic)>;

// The forgotten topics that move to another store.
struct ForgottenSearch {
  // Their names begin with one of these.
  std::vector<std::string> prefixes{};
  std::function<std::optional<core::TopicSettings>(std::string_view topic)> settings_if_leaving{};
};

class TopicStore : public core::MessageLog {
 public:
  // Called on a thread of the store's own once a change will outlive a crash; may be empty.
  using Done = std::function<void()>;
  using Visit =
      std::function<void(const Ref<const core::ReplayTopic>&, const core::TopicSettings&)>;

  // The log of this name; if there is none, it is made now: empty, with an epoch of its own, and
  // usable at once. A log that is there keeps its settings. Before a commit of its own is handed
  // on, it is stored itself.
  virtual Ref<const core::ReplayTopic> Create(std::string_view name,
                                              const core::TopicSettings& settings) = 0;
  // None: there is no log of this name.
  virtual Ref<const core::ReplayTopic> Find(std::string_view name) const = 0;
  virtual std::optional<core::TopicSettings> SettingsOf(std::string_view name) const = 0;
  // In force for all that is appended from now on; less retention trims in the background. False:
  // there is no such log, and `done` is not called. So with Delete, which ends the log at once; its
  // bytes are given back in the background.
  virtual bool Configure(std::string_view name, const core::TopicSettings& settings, Done done) = 0;
  virtual bool Delete(std::string_view name, Done done) = 0;
  // All logs as of the call, in no order; nothing is locked meanwhile.
  virtual void ForEach(const Visit& visit) const = 0;
  // The same of those that match, at the cost of those that have the filter's prefix.
  virtual void ForEachMatch(FilterView filter, const Visit& visit) const {
    ForEach([&](const Ref<const core::ReplayTopic>& log, const core::TopicSettings& settings) {
      if (Matches(filter, log->name())) visit(log, settings);
    });
  }

  // Of logs that it has forgotten (empty_logs.h) a store keeps a summary, and on disk a row each.
  struct Listed {
    // None is pending. Those of rows are forgotten().
    std::vector<Ref<const core::ReplayTopic>> logs{};
    // Of forgotten logs that match and that `logs` may lack.
    std::optional<core::Forgotten> summary{};
    // As ReplayCatalog::Listing::page_through.
    std::string page_through{};
  };
  // The logs that match. With `after`, a store on disk adds the forgotten ones that lost a message
  // after this commit, and that of a literal filter in any case. May block.
  virtual Listed List(FilterView filter, std::optional<uint64_t> after,
                      const SettingsFor& settings) const = 0;
  // A page of the logs that match, for operators. May block.
  virtual Listed ListPage(FilterView filter, const core::ReplayCatalog::Page& /*page*/,
                          const SettingsFor& settings) const {
    return List(filter, std::nullopt, settings);
  }
  // The commit sequences at which the store went on after it had lost commits. 0: it never did.
  struct LossMarks {
    uint64_t of_all = 0;
    // Only topics with durability async lost some.
    uint64_t of_async = 0;
  };
  virtual LossMarks loss_marks() const { return {}; }
  // Of a store in memory: returns a commit sequence that is above all that it has reported.
  virtual uint64_t NextSequence() { return 0; }
  // When a store in memory began; 0 for one on disk.
  virtual uint64_t memory_since_unix_us() const { return 0; }
  struct Placement {
    // TopicRules::PlacementDigest and DiskDigest.
    uint64_t digest = 0;
    uint64_t disk_digest = 0;
    // The wildcards whose settings have changed.
    std::vector<std::string> filters{};
    // Single topics that are no longer persistent.
    std::vector<std::string> left{};
  };
  // Messages bypass the logs while a topic is not persistent, so a forgotten log must not go on in
  // its epoch afterwards: none of `left`, and none at all if both digests are new and one of the
  // filters matches a forgotten log.
  virtual void FollowPlacement(const Placement& /*placement*/) {}
  // No log that is forgotten now goes on in its epoch.
  virtual void EndEra() {}
  // Delete for a topic that has no log; its row goes, if there is one.
  virtual void DeleteForgotten(std::string_view /*name*/, Done done) { done(); }
  // Delete for a log in memory whose topic goes on at another node. The summary keeps evidence of
  // its messages.
  virtual void Abandon(std::string_view name) { Delete(name, {}); }

  // One pass of retention by age, now, beside the passes that a store makes by itself; `done` when
  // it is through.
  virtual void Trim(Done done) = 0;

  // Whether that retention would remove a message of the log now; true when in doubt. May block.
  virtual bool HasOlderThan(const core::ReplayTopic& /*log*/, Duration /*age*/) const {
    return true;
  }

  // Puts a copy of what it has into this folder, which is not there yet, and must be on the same
  // disk. Blocks.
  virtual Status CopyTo(const std::string& /*path*/) {
    return FailedPrecondition("this store holds its topics in memory");
  }

  // A log moves to another store as it stands: see moving_log.h. Seal ends its appends; `done` when
  // all that came before is stored. False: there is no such log.
  virtual bool Seal(std::string_view /*name*/, Done /*done*/) { return false; }
  // It does not move after all.
  virtual void Reopen(std::string_view /*name*/) {}
  // Adds the log's rows from `place` on to `rows`, until those have `bytes_max`; `place` is where
  // it goes on. NOT_FOUND: there is no such log.
  virtual Status Export(std::string_view /*name*/, size_t /*bytes_max*/, MovingPlace& /*place*/,
                        std::string& /*rows*/) {
    return FailedPrecondition("in-memory logs cannot be moved");
  }
  virtual bool has_forgotten() const { return false; }
  // The same for the rows of forgotten topics whose names come after `after`, which is then where
  // the search goes on, or empty if nothing is left.
  virtual Status ExportForgotten(const ForgottenSearch& /*search*/, size_t /*bytes_max*/,
                                 std::string& /*after*/, std::string& /*rows*/) {
    return FailedPrecondition("in-memory logs cannot be moved");
  }
  // Deletes the rows of forgotten topics that have moved.
  virtual void DropForgotten(std::vector<std::string> /*names*/, Done done) { done(); }
  // Takes such rows in, and returns which logs are here as a whole. `settings`: of a topic that
  // becomes one. Blocks.
  virtual StatusOr<std::vector<MovingLog>> Import(std::string_view /*rows*/,
                                                  const SettingsFor& /*settings*/) {
    return FailedPrecondition("logs cannot be moved to memory");
  }
  // Those of which a part is here.
  virtual std::vector<MovingLog> Arriving() const { return {}; }
  // Of those, these do not move here after all.
  virtual void DropArriving(const std::function<bool(std::string_view topic)>& /*which*/) {}

  // A number that the store's owner keeps with the logs; 0: none. Keep blocks until it is stored;
  // UNAVAILABLE: another node leads.
  virtual uint64_t Kept(std::string_view /*name*/) const { return 0; }
  virtual Status Keep(std::string_view /*name*/, uint64_t /*number*/) {
    return FailedPrecondition("an in-memory store persists nothing");
  }
  // The same without waiting. The number is stored before any later change of a log.
  virtual void KeepSoon(std::string_view /*name*/, uint64_t /*number*/) {}

  virtual StoreStats stats() const = 0;
};

}  // namespace belfry::store
