// SPDX-License-Identifier: Apache-2.0
//
// Which topics of this node have replay, and in which of its two stores their logs are: the
// ReplayCatalog over settings (topic_rules.h), a store in memory, and one on disk.
//
// The store on disk is opened when a setting asks for it, or at the start if it is there already; a
// node without topics on disk writes nothing. A log is made by the first publish. While the node
// runs, a topic whose settings move it from one kind of replay to another loses its log and gets
// another epoch with the next one. But [[topics]] never delete a log. One on disk that the tables
// of a *start* do not ask for is kept, and refuses publishes: it is served again after a start with
// the right ones, and deleted when an operator puts the topic on disk while the node runs. A
// log that messages of its topic went past, because it was not served or its store was offline,
// goes on in another epoch.
//
// Lifecycle: construct, Start, use; the stores outlive it. Threads: Thread-safe; changes are made
// on a thread of its own (topic-changes), one after the other, and lists on another (topic-lists).
// Nothing else blocks on the disk. Errors: see each.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/replay/replay_catalog.h"
#include "broker/store/files/directory_lock.h"
#include "broker/store/log/topic_store.h"
#include "broker/store/settings/offline_rules.h"
#include "broker/store/settings/settings_file.h"
#include "broker/store/settings/store_listing.h"
#include "broker/store/settings/topic_change.h"
#include "broker/store/settings/topic_rules.h"
#include "common/mutex.h"
#include "common/status.h"
#include "common/workers.h"

namespace belfry::store {

class TopicCatalog final : public core::ReplayCatalog {
 public:
  struct Options {
    TopicStore* memory = nullptr;
    // The store on disk; the first one that it returns is kept. UNAVAILABLE: it stays offline until
    // Reopen succeeds, for that reason. May block.
    std::function<StatusOr<TopicStore*>(MayGoOn)> open_disk{};
    // offline_rules.h.
    std::string offline_folder{};
    // settings_file.h.
    std::string settings_path{};
    // What a change has deleted, as "3 messages of topic orders.eu".
    std::function<void(const std::string&)> on_deleted = [](const std::string&) {};
    // For simulations: runs changes in place of the thread topic-changes.
    Executor changes{};
  };

  // What operators are shown of one topic.
  struct View {
    TopicRules::Answer rule{};
    // That of the rule; empty: it has none.
    std::string filter{};
    Entry entry{};
  };

  explicit TopicCatalog(Options options);

  // In a cluster, before Start: the settings of run time are these, whatever the settings file
  // says.
  void StartFrom(TopicRules recorded) { recorded_ = std::move(recorded); }
  // From now on only Follow changes the settings of run time. Before anybody uses the catalog.
  void LeaveSettingsToCluster() { in_cluster_ = true; }
  // Reads the settings of run time and opens the store on disk if it is needed or `disk_exists`.
  // ABORTED: a table without keys would delete key-value entries.
  Status Start(std::vector<FilterSettings> configuration, bool disk_exists);
  // After a Start that failed: goes on without the store on disk, for this reason.
  void StartOffline(std::vector<FilterSettings> configuration, std::string why);
  // Tries again to open a store that is offline, with the errors of Start. Called like Follow.
  Status Reopen();

  // These end with a call of `done` on topic-changes, when what they changed outlives a crash. An
  // error of a change that needs the disk leaves everything as it was. ABORTED: a log or its
  // entries would go.
  void SetConfiguration(std::vector<FilterSettings> configuration,
                        std::function<void(Status)> done);
  // The settings that hold afterwards. ABORTED: messages would go that the change does not allow
  // to.
  void Change(TopicChange change, std::function<void(StatusOr<TopicRules::Answer>)> done);
  // The log and, unless the settings are a cluster's, what was set at run time for exactly this
  // topic. NOT_FOUND: there is neither.
  void Delete(std::string topic, std::function<void(Status)> done) override;

  // For the settings of a cluster. Check and Follow block, and are called only by work that was
  // posted, or before anybody uses the catalog.
  void Post(std::function<void()> work) const { changes_(std::move(work)); }
  // What an operator has agreed to lose.
  struct Consent {
    // Whether the topic may lose its log. None: no topic may.
    std::function<bool(std::string_view topic)> to_delete{};
    // See MayShrink.
    SettingFields to_shrink = field::kAll;
    // Not even an empty log on disk may go.
    bool is_of_tables = false;

    static Consent Of(const TopicChange& change);
    static Consent OfTables();
    bool AllowsDeleting(std::string_view topic) const { return to_delete && to_delete(topic); }
  };
  // Whether the logs here allow these rules. ABORTED: messages would go without consent.
  Status Check(const TopicRules& next, const Consent& consent) const;
  // The file that the settings file is derived from.
  struct Record {
    // Called when nothing else stands in the way. From then on the rules hold.
    std::function<Status()> write{};
    // The rules hold even if nothing can be written.
    bool is_optional = false;
    // Gets the first error of the disk in spite of which the rules hold.
    Status* unsaved = nullptr;
  };
  // Makes `next` the rules that hold. After an error they are as they were.
  Status Follow(TopicRules next, const Consent& consent, const Record& record);

  View ViewOf(std::string_view topic) const;
  // Whether any topic may have replay.
  bool any_replay() const { return rules()->AnyReplay(); }
  // Those that hold now.
  std::shared_ptr<const TopicRules> rules() const;
  // `changed` is called on topic-changes whenever other rules hold. It must not call the catalog.
  void WatchRules(std::function<void()> changed);
  // None: it is not open.
  TopicStore* disk() const { return disk_.load(std::memory_order_acquire); }
  TopicStore& memory() const { return *options_.memory; }
  // Why the store on disk stays offline; none: it does not.
  std::optional<std::string> offline() const;

  Entry Open(std::string_view topic) override;
  Entry Find(std::string_view topic) const override;
  bool OnlyReplay(FilterView filter) const override;
  bool IsDeclaredLive(std::string_view topic) const override {
    return rules()->IsDeclaredLive(topic);
  }
  Placement PlacementOf(FilterView filter) const override {
    return {.replicas = rules()->ReplicasWithin(filter)};
  }
  void List(FilterView filter, Query query, std::function<void(Listing)> done) const override;
  // For a catalog that stands before this one: runs work on the thread of listings, and adds the
  // logs of this node's own stores to one. `leads`: see StoreShare.
  void PostListing(std::function<void()> work) const { lists_.Post(std::move(work)); }
  void AddOwn(FilterView filter, const Query& query, const decltype(StoreShare::leads)& leads,
              Listing& listing) const;
  std::vector<core::StorePosition> committed() const override;
  ErrorCode health() const override;
  // Makes publishers and waiting requests look their topics up again.
  void RaiseVersion();

 private:
  using Rules = std::shared_ptr<const TopicRules>;

  // From now on these hold.
  Rules Replace(TopicRules rules);
  // The store of this kind; none: it is not open.
  TopicStore* StoreOf(ReplayKind kind) const;
  Status NeedDisk(const TopicRules& rules);
  // `rules`: by which it will be used.
  Status OpenDisk(const TopicRules& rules);
  StatusOr<TopicStore*> TryDisk(const TopicRules& rules);
  static Status CheckEntriesAtStart(const TopicStore* disk, const TopicRules& rules);
  // The first rules that hold.
  void BeginWith(TopicRules rules);
  // What the store has to learn when it is open again.
  void KeepOffline(const TopicRules& rules);
  struct Adoption {
    // In the settings file.
    bool persist = false;
    Consent consent{};
    Record record{};
    // See OverriddenRules.
    std::string overridden{};
  };
  Status ReadSettings(TopicRules& rules);
  // Makes `next` the rules that hold, and the logs what they say. After an error everything is as
  // it was, but that logs which were not served may be gone if the very last step of writing the
  // settings file fails.
  Status Adopt(TopicRules next, Adoption how);
  // The part of Adopt that needs the disk.
  Status Store(const TopicRules& before, const TopicRules& next, const Adoption& how);
  Status LockSettings();
  // Whether the logs allow it. ABORTED: one with messages would go that may not.
  Status CheckLogs(const TopicRules& before, const TopicRules& next, const Adoption& how) const;
  void DropStaleLogs(const TopicRules& before, const TopicRules& next);
  // On the disk, before these rules hold: whoever reads the logs that they do not serve later must
  // learn that messages went past them.
  void MarkUnserved(const TopicRules& next, const TopicScope& scope);
  void Conform(const TopicRules& before, const TopicRules& next, const TopicScope& scope,
               const Consent& consent);
  // Updates lacking_table_ for the topics in `scope`.
  void FindLogsWithoutTable(const TopicRules& rules, const TopicScope& scope);
  bool LacksTable(std::string_view topic) const;
  void ForEachLog(const TopicScope& scope,
                  const std::function<void(TopicStore&, ReplayKind, std::string_view,
                                           const TopicSettings&)>& visit) const;
  Status DeleteNow(const std::string& topic);

  const Options options_;
  std::atomic<TopicStore*> disk_{nullptr};

  mutable Mutex mutex_;
  // Replaced as a whole.
  Rules rules_ BELFRY_GUARDED_BY(mutex_);
  std::function<void()> on_rules_ BELFRY_GUARDED_BY(mutex_);
  std::optional<std::string> offline_ BELFRY_GUARDED_BY(mutex_);
  // Topics that have a log on disk, and would be served if a table asked for it.
  std::set<std::string, std::less<>> lacking_table_ BELFRY_GUARDED_BY(mutex_);

  std::optional<TopicRules> recorded_;
  bool in_cluster_ = false;

  // Used by Start, then by changes_ alone.
  OfflineRules offline_rules_;
  SettingsWriter settings_writer_;
  // Of the settings file, from the first change on: another broker there would overwrite it. Used
  // by changes_ alone.
  std::unique_ptr<DirectoryLock> settings_lock_;
  const Executor changes_;
  // Last, so that they end first.
  Workers change_thread_;
  mutable Workers lists_;
};

}  // namespace belfry::store
