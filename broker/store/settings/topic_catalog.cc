// SPDX-License-Identifier: Apache-2.0
#include "broker/store/settings/topic_catalog.h"

#include <fmt/format.h>

#include <filesystem>
#include <utility>

#include "broker/store/files/pending_changes.h"
#include "broker/store/settings/losses.h"
#include "common/check.h"

namespace belfry::store {
namespace {

// Settings do not change so fast that an answer about them is never right.
constexpr int kOpenTriesMax = 16;

// Not UNAVAILABLE, which to a client is a broker that is not there.
Status Offline(std::string_view why) {
  return FailedPrecondition(fmt::format("the store on disk is offline: {}", why));
}

// Logs that go, and what is told of them.
class Deletions {
 public:
  void Add(TopicStore& store, std::string_view topic) {
    if (const auto log = store.Find(topic)) losses_.Add(*log);
    pending_.Await([&](auto done) { return store.Delete(topic, done); });
  }
  // Until they are gone for good.
  void Finish(const std::function<void(const std::string&)>& tell) {
    pending_.Wait();
    if (losses_.any()) tell(losses_.Text());
  }

 private:
  PendingChanges pending_;
  Losses losses_;
};

}  // namespace

TopicCatalog::TopicCatalog(Options options)
    : options_(std::move(options)),
      rules_(std::make_shared<const TopicRules>()),
      offline_rules_(options_.offline_folder),
      settings_writer_(options_.settings_path),
      changes_(options_.changes
                   ? options_.changes
                   : [this](std::function<void()> work) { change_thread_.Post(std::move(work)); }),
      change_thread_("topic-changes", options_.changes ? 0 : 1),
      lists_("topic-lists", 1) {
  BELFRY_CHECK(options_.memory != nullptr);
}

TopicCatalog::Consent TopicCatalog::Consent::Of(const TopicChange& change) {
  return {[all = change.delete_messages](std::string_view) { return all; }, MayShrink(change)};
}

TopicCatalog::Consent TopicCatalog::Consent::OfTables() {
  return {.to_shrink = kTablesMayShrink, .is_of_tables = true};
}

Status TopicCatalog::ReadSettings(TopicRules& rules) {
  if (!recorded_) return ReadSettingsFile(options_.settings_path, rules);
  rules.SetRunTime(recorded_->run_time());
  rules.SetVersion(recorded_->version());
  return {};
}

Status TopicCatalog::Start(std::vector<FilterSettings> configuration, bool disk_exists) {
  TopicRules rules;
  rules.SetConfiguration(std::move(configuration));
  if (Status status = ReadSettings(rules); !status.ok()) return status;
  if (disk_exists || rules.AnyDisk()) {
    offline_rules_.Read();
    if (Status status = OpenDisk(rules); !status.ok() && !offline()) return status;
  }
  if (Status kept = CheckEntriesAtStart(disk(), rules); !kept.ok()) return kept;
  BeginWith(std::move(rules));
  return {};
}

Status TopicCatalog::CheckEntriesAtStart(const TopicStore* disk, const TopicRules& rules) {
  if (disk == nullptr) return {};
  // A runtime setting without keys is an operator's decision, which a crash has interrupted.
  TopicRules with_keys = rules;
  with_keys.SetConfiguration({{">", {.replay = ReplayKind::kDisk, .keys = 1}}});
  Losses losses;
  disk->ForEach([&](const Ref<const core::ReplayTopic>& log, const TopicSettings& stored) {
    if (log->values() == 0) return;
    const TopicSettings wanted = rules.For(log->name()).settings;
    if (wanted.replay != ReplayKind::kDisk || with_keys.For(log->name()).settings.keys == 0) return;
    losses.AddShrinking(*disk, *log, stored, wanted, kTablesMayShrink);
  });
  if (!losses.any()) return {};
  return Aborted(
      fmt::format("[[topics]] lacks keys, which would delete {}; put keys back, and to delete the "
                  "entries, run belfry topic set --keys none",
                  losses.Text()));
}

void TopicCatalog::StartOffline(std::vector<FilterSettings> configuration, std::string why) {
  TopicRules rules;
  rules.SetConfiguration(std::move(configuration));
  if (!ReadSettings(rules).ok()) {
    why += fmt::format(
        "; topic settings made at run time cannot be read ({}) and are not in effect meanwhile",
        options_.settings_path);
  }
  offline_rules_.Read();
  {
    MutexLock lock(mutex_);
    offline_ = std::move(why);
  }
  BeginWith(std::move(rules));
}

Status TopicCatalog::Reopen() {
  TopicRules next = *rules();
  // StartOffline may have gone on without the settings file.
  if (Status read = in_cluster_ ? Status() : ReadSettings(next); !read.ok()) return read;
  // Nor may it have been able to record which topics have bypassed the store since.
  offline_rules_.Read();
  if (Status kept = offline_rules_.Add(*rules()); !kept.ok()) return kept;
  const StatusOr<TopicStore*> disk = TryDisk(next);
  if (!disk.ok()) return disk.status();
  if (Status kept = CheckEntriesAtStart(*disk, next); !kept.ok()) return kept;
  // Publishers are waiting, so the logs need their settings before they are served.
  FollowPlacement(**disk, next, TopicScope::All());
  (*disk)->ForEach([&](const Ref<const core::ReplayTopic>& log, const TopicSettings& stored) {
    const TopicSettings wanted = next.For(log->name()).settings;
    if (wanted.replay != ReplayKind::kDisk || wanted == stored) return;
    (*disk)->Configure(log->name(), wanted, {});
  });
  disk_.store(*disk, std::memory_order_release);
  {
    MutexLock lock(mutex_);
    offline_.reset();
  }
  BeginWith(std::move(next));
  return {};
}

void TopicCatalog::BeginWith(TopicRules rules) {
  if (offline()) KeepOffline(rules);
  MarkUnserved(rules, TopicScope::All());
  const Rules next = Replace(std::move(rules));
  // Retention may have changed while the node was down.
  Conform(*next, *next, TopicScope::All(), {});
  if (disk() != nullptr) offline_rules_.Clear();
  RaiseVersion();
}

void TopicCatalog::SetConfiguration(std::vector<FilterSettings> configuration,
                                    std::function<void(Status)> done) {
  changes_([this, configuration = std::move(configuration), done = std::move(done)]() mutable {
    TopicRules next = *rules();
    next.SetConfiguration(std::move(configuration));
    done(Adopt(std::move(next), {.persist = false, .consent = Consent::OfTables()}));
  });
}

void TopicCatalog::Change(TopicChange change,
                          std::function<void(StatusOr<TopicRules::Answer>)> done) {
  changes_([this, change = std::move(change), done = std::move(done)] {
    StatusOr<TopicRules> next = Changed(*rules(), change);
    if (!next.ok()) return done(next.status());
    Adoption how = {.persist = true,
                    .consent = Consent::Of(change),
                    .overridden = OverriddenRules(*rules(), *next, change)};
    const Status status = Adopt(*std::move(next), std::move(how));
    if (!status.ok()) return done(status);
    done(AnswerOf(*rules(), change));
  });
}

Status TopicCatalog::Check(const TopicRules& next, const Consent& consent) const {
  return CheckLogs(*rules(), next, {.consent = consent});
}

Status TopicCatalog::Follow(TopicRules next, const Consent& consent, const Record& record) {
  return Adopt(std::move(next), {.persist = true, .consent = consent, .record = record});
}

void TopicCatalog::Delete(std::string topic, std::function<void(Status)> done) {
  changes_([this, topic = std::move(topic), done = std::move(done)] { done(DeleteNow(topic)); });
}

Status TopicCatalog::DeleteNow(const std::string& topic) {
  const Rules before = rules();
  const TopicRules::Answer answer = before->For(topic);
  // What is set to none may have a log there, too.
  if (const auto why = offline(); why && answer.settings.replay != ReplayKind::kMemory) {
    return Offline(*why);
  }
  // It has got replicas since the caller looked, and its log may be on its way to them.
  if (answer.settings.replay == ReplayKind::kDisk && answer.settings.replicas != 1) {
    return Unavailable(fmt::format("topic {} is moving to its replicas; try again", topic));
  }
  bool known = answer.source == SettingsSource::kRunTimeTopic && !in_cluster_;
  if (known) {
    TopicRules next = *before;
    next.ForgetTopic(topic);
    const Status status = Adopt(
        std::move(next), {.persist = true, .consent = Consent::Of({.delete_messages = true})});
    if (!status.ok()) return status;
  }
  const auto has_row = [&] {
    const auto logs = disk()
                          ->List({FilterKind::kLiteral, topic}, /*after=*/0,
                                 [&](std::string_view) { return answer.settings; })
                          .logs;
    return !logs.empty() && logs.front()->forgotten();
  };
  const bool had_row = disk() != nullptr && has_row();
  Deletions deletions;
  ForEachLog({.topics = {topic}},
             [&](TopicStore& store, ReplayKind, std::string_view name, const TopicSettings&) {
               known = true;
               deletions.Add(store, name);
             });
  {
    MutexLock lock(mutex_);
    lacking_table_.erase(topic);
  }
  RaiseVersion();
  deletions.Finish(options_.on_deleted);
  if (had_row) {
    PendingChanges pending;
    pending.Await([&](auto done) {
      disk()->DeleteForgotten(topic, done);
      return true;
    });
    pending.Wait();
  }
  if (!known && !had_row) {
    return NotFound(fmt::format(
        "topic {} has no log, and no settings of its own; there is nothing to delete", topic));
  }
  return {};
}

Status TopicCatalog::NeedDisk(const TopicRules& rules) {
  // Offline, a topic may be given to the disk all the same: it waits until the store opens.
  if (disk() != nullptr || offline() || !rules.AnyDisk()) return {};
  return OpenDisk(rules);
}

StatusOr<TopicStore*> TopicCatalog::TryDisk(const TopicRules& rules) {
  const auto may_go_on = [&](std::string_view topic, const TopicSettings& last) {
    // One that is not served now is asked about again when it is.
    return rules.ReplayOf(topic) != ReplayKind::kDisk ||
           (last.replay == ReplayKind::kDisk && offline_rules_.OnDisk(topic));
  };
  return options_.open_disk(may_go_on);
}

Status TopicCatalog::OpenDisk(const TopicRules& rules) {
  const StatusOr<TopicStore*> disk = TryDisk(rules);
  if (disk.ok()) {
    disk_.store(*disk, std::memory_order_release);
    return {};
  }
  if (disk.status().code() != StatusCode::kUnavailable) return disk.status();
  const std::string why = MessageOf(disk.status());
  MutexLock lock(mutex_);
  offline_ = why;
  return Offline(why);
}

void TopicCatalog::KeepOffline(const TopicRules& rules) {
  const Status status = offline_rules_.Add(rules);
  if (status.ok()) return;
  MutexLock lock(mutex_);
  *offline_ += fmt::format(
      "; and the list of topics that are live-only meanwhile cannot be saved ({}): remove the "
      "store's tip file before any of them has replay again after a restart, or their readers miss "
      "messages without a gap",
      MessageOf(status));
}

Status TopicCatalog::LockSettings() {
  if (settings_lock_ != nullptr) return {};
  const std::filesystem::path file = options_.settings_path;
  auto lock = DirectoryLock::Take(file.parent_path().string());
  if (!lock.ok()) return FailedPrecondition(MessageOf(lock.status()));
  // Until now others could write it.
  TopicRules written;
  if (Status status = ReadSettings(written); !status.ok()) return status;
  if (!recorded_ && !in_cluster_ && !written.SameAtRunTime(*rules())) {
    return FailedPrecondition(
        fmt::format("another broker has changed {} since this one started; restart this one, and "
                    "give each broker its own node.data_dir",
                    options_.settings_path));
  }
  settings_lock_ = *std::move(lock);
  return {};
}

Status TopicCatalog::Store(const TopicRules& before, const TopicRules& next, const Adoption& how) {
  const Record& record = how.record;
  bool is_recorded = false;
  // Whether the change ends with this error of the disk.
  const auto ends = [&](const Status& status) {
    if (status.ok()) return false;
    if (!record.is_optional && !is_recorded) return true;
    if (record.unsaved != nullptr && record.unsaved->ok()) *record.unsaved = status;
    return false;
  };
  const Status locked = how.persist ? LockSettings() : Status();
  if (ends(locked)) return locked;
  if (Status status = NeedDisk(next); ends(status)) return status;
  if (offline()) {
    if (Status status = offline_rules_.Change(before, next); ends(status)) return status;
  }
  // Stale logs go before anybody can get at them again, also after a crash. The store may only just
  // be open, and publishers have gone on.
  std::optional<Status> allowed;
  const auto drop = [&] {
    allowed = CheckLogs(before, next, how);
    if (allowed->ok()) DropStaleLogs(before, next);
    return *allowed;
  };
  if (how.persist && locked.ok()) {
    const Status written = settings_writer_.Write(next, [&] {
      if (Status dropped = drop(); !dropped.ok() || !record.write) return dropped;
      Status status = record.write();
      is_recorded = status.ok();
      return status;
    });
    if (allowed.value_or(Status()).ok() && ends(written)) return written;
  }
  return allowed ? *allowed : drop();
}

Status TopicCatalog::Adopt(TopicRules next, Adoption how) {
  const Rules before = rules();
  // What is refused makes no file and opens no store.
  if (Status status = CheckLogs(*before, next, how); !status.ok()) return status;
  if (Status status = Store(*before, next, how); !status.ok()) return status;
  const TopicScope scope = next.ChangedSince(*before);
  MarkUnserved(next, scope);
  const Rules shared = Replace(std::move(next));
  RaiseVersion();
  Conform(*before, *shared, scope, how.consent);
  RaiseVersion();
  return {};
}

Status TopicCatalog::CheckLogs(const TopicRules& before, const TopicRules& next,
                               const Adoption& how) const {
  const std::optional<std::string> why_offline = offline();
  bool needs_disk = false;
  bool ends_served = false;
  Losses losses;
  ForEachLog(next.ChangedSince(before),
             [&](TopicStore& store, ReplayKind kind, std::string_view name, const TopicSettings&) {
               // It goes when it is served no more, and when it would be served again
               // (DropStaleLogs).
               const bool served = before.ReplayOf(name) == kind;
               const ReplayKind wanted = next.ReplayOf(name);
               const Ref<const core::ReplayTopic> log = store.Find(name);
               if (log && served && wanted == kind) {
                 losses.AddShrinking(store, *log, before.For(name).settings,
                                     next.For(name).settings, how.consent.to_shrink);
               }
               if (served == (wanted == kind)) return;
               needs_disk = needs_disk || wanted == ReplayKind::kDisk;
               if (!log || how.consent.AllowsDeleting(name)) return;
               losses.Add(*log, how.consent.is_of_tables && served && kind == ReplayKind::kDisk);
               ends_served = ends_served || served;
             });
  if (needs_disk && why_offline) return Offline(*why_offline);
  if (!losses.any() && how.overridden.empty()) return {};
  const std::string_view advice =
      !how.consent.is_of_tables    ? "set delete_messages to allow it"
      : needs_disk && !ends_served ? "restart the broker instead, which keeps and serves them"
                                   : kTablesAdvice;
  return Aborted(fmt::format("this deletes {}{}{}; {}", losses.any() ? losses.Text() : "",
                             losses.any() && !how.overridden.empty() ? ", and " : "",
                             how.overridden, advice));
}

void TopicCatalog::DropStaleLogs(const TopicRules& before, const TopicRules& next) {
  Deletions deletions;
  ForEachLog(next.ChangedSince(before),
             [&](TopicStore& store, ReplayKind kind, std::string_view name, const TopicSettings&) {
               if (before.ReplayOf(name) == kind || next.ReplayOf(name) != kind) return;
               deletions.Add(store, name);
             });
  deletions.Finish(options_.on_deleted);
}

void TopicCatalog::MarkUnserved(const TopicRules& next, const TopicScope& scope) {
  if (disk() != nullptr) FollowPlacement(*disk(), next, scope);
  PendingChanges pending;
  ForEachLog(scope, [&](TopicStore& store, ReplayKind kind, std::string_view name,
                        const TopicSettings& settings) {
    if (settings.replay == ReplayKind::kNone || next.ReplayOf(name) == kind) return;
    TopicSettings unserved = settings;
    unserved.replay = ReplayKind::kNone;
    pending.Await([&](auto done) { return store.Configure(name, unserved, done); });
  });
  pending.Wait();
}

void TopicCatalog::Conform(const TopicRules& before, const TopicRules& next,
                           const TopicScope& scope, const Consent& consent) {
  PendingChanges pending;
  Deletions deletions;
  ForEachLog(scope, [&](TopicStore& store, ReplayKind kind, std::string_view name,
                        const TopicSettings& settings) {
    const TopicSettings wanted = next.For(name).settings;
    if (wanted.replay == kind) {
      if (wanted == settings) return;
      pending.Await([&](auto done) { return store.Configure(name, wanted, done); });
    } else if (before.ReplayOf(name) == kind) {
      // Its first message may have come since CheckLogs.
      const Ref<const core::ReplayTopic> log = store.Find(name);
      const bool stays =
          kind == ReplayKind::kDisk && log && !log->empty() && !consent.AllowsDeleting(name);
      if (!stays) deletions.Add(store, name);
    }
  });
  pending.Wait();
  deletions.Finish(options_.on_deleted);
  FindLogsWithoutTable(next, scope);
}

void TopicCatalog::FindLogsWithoutTable(const TopicRules& rules, const TopicScope& scope) {
  if (disk() == nullptr) return;
  std::vector<std::string> topics;
  {
    MutexLock lock(mutex_);
    topics.assign(lacking_table_.begin(), lacking_table_.end());
  }
  scope.ForEachLog(*disk(), [&](const Ref<const core::ReplayTopic>& log, const TopicSettings&) {
    if (rules.ReplayOf(log->name()) != ReplayKind::kDisk) topics.push_back(log->name());
  });
  if (topics.empty()) return;
  // No table helps a topic that an operator has taken off the disk.
  TopicRules with_table = rules;
  with_table.SetConfiguration({{">", {.replay = ReplayKind::kDisk}}});
  std::erase_if(topics, [&](const std::string& topic) {
    return rules.ReplayOf(topic) == ReplayKind::kDisk ||
           with_table.ReplayOf(topic) != ReplayKind::kDisk || !disk()->Find(topic);
  });
  MutexLock lock(mutex_);
  lacking_table_ = {topics.begin(), topics.end()};
}

bool TopicCatalog::LacksTable(std::string_view topic) const {
  MutexLock lock(mutex_);
  return lacking_table_.contains(topic);
}

void TopicCatalog::ForEachLog(const TopicScope& scope,
                              const std::function<void(TopicStore&, ReplayKind, std::string_view,
                                                       const TopicSettings&)>& visit) const {
  for (const ReplayKind kind : {ReplayKind::kMemory, ReplayKind::kDisk}) {
    TopicStore* const store = StoreOf(kind);
    if (store == nullptr) continue;
    scope.ForEachLog(*store,
                     [&](const Ref<const core::ReplayTopic>& log, const TopicSettings& settings) {
                       visit(*store, kind, log->name(), settings);
                     });
  }
}

void TopicCatalog::RaiseVersion() {
  if (version() == 0 && !rules()->AnyReplay()) {
    MutexLock lock(mutex_);
    if (lacking_table_.empty()) return;
  }
  version_.fetch_add(1, std::memory_order_acq_rel);
}

TopicCatalog::Rules TopicCatalog::Replace(TopicRules rules) {
  const auto next = std::make_shared<const TopicRules>(std::move(rules));
  std::function<void()> changed;
  {
    MutexLock lock(mutex_);
    rules_ = next;
    changed = on_rules_;
  }
  if (changed) changed();
  return next;
}

void TopicCatalog::WatchRules(std::function<void()> changed) {
  MutexLock lock(mutex_);
  on_rules_ = std::move(changed);
}

std::shared_ptr<const TopicRules> TopicCatalog::rules() const {
  MutexLock lock(mutex_);
  return rules_;
}

std::optional<std::string> TopicCatalog::offline() const {
  MutexLock lock(mutex_);
  return offline_;
}

TopicStore* TopicCatalog::StoreOf(ReplayKind kind) const {
  switch (kind) {
    case ReplayKind::kNone:
      return nullptr;
    case ReplayKind::kMemory:
      return options_.memory;
    case ReplayKind::kDisk:
      return disk();
  }
  BELFRY_CHECK(false);
  std::unreachable();
}

core::ReplayCatalog::Entry TopicCatalog::Open(std::string_view topic) {
  // Made by rules that have changed meanwhile: they must not leave a log behind.
  Ref<const core::ReplayTopic> made;
  ReplayKind made_in = ReplayKind::kNone;
  for (int tries = 0; tries < kOpenTriesMax; ++tries) {
    const Rules now = rules();
    const TopicSettings settings = now->For(topic).settings;
    if (settings.replay != ReplayKind::kDisk && LacksTable(topic)) {
      return {.error = ErrorCode::kLogNotServed, .replay = true};
    }
    TopicStore* const store = StoreOf(settings.replay);
    if (made && made_in != settings.replay) StoreOf(made_in)->Delete(topic, {});
    made = {};
    made_in = settings.replay;
    if (store != nullptr) made = store->Create(topic, settings);
    // A log that this call made before by other rules, and that nobody else has seen to.
    const bool stale = tries != 0 && made && store->SettingsOf(topic) != settings;
    if (stale) store->Configure(topic, settings, {});
    if (rules() != now) continue;
    if (settings.replay == ReplayKind::kNone) return {};
    if (store == nullptr) return {.error = ErrorCode::kStoreOffline, .replay = true};
    return {.topic = made, .replay = true, .in_memory = settings.replay == ReplayKind::kMemory, .keeps_values = settings.keys != 0};
  }
  return {.error = ErrorCode::kStoreBusy, .replay = true};
}

core::ReplayCatalog::Entry TopicCatalog::Find(std::string_view topic) const {
  return ViewOf(topic).entry;
}

TopicCatalog::View TopicCatalog::ViewOf(std::string_view topic) const {
  View view;
  view.rule = rules()->For(topic, &view.filter);
  view.entry.replay = view.rule.settings.replay != ReplayKind::kNone;
  view.entry.replicas = view.rule.settings.replicas;
  view.entry.keeps_values = view.rule.settings.keys != 0;
  view.entry.in_memory = view.rule.settings.replay == ReplayKind::kMemory;
  // Its log is where a group of nodes has it (replicas/), be it in this store.
  if (!view.entry.replay || view.entry.replicas != 1) return view;
  const TopicStore* const store = StoreOf(view.rule.settings.replay);
  if (store == nullptr) {
    view.entry.error = ErrorCode::kStoreOffline;
  } else {
    view.entry.topic = store->Find(topic);
  }
  return view;
}

bool TopicCatalog::OnlyReplay(FilterView filter) const { return rules()->OnlyReplay(filter); }

void TopicCatalog::List(FilterView filter, Query query, std::function<void(Listing)> done) const {
  PostListing([this, filter = Filter(filter), query = std::move(query), done = std::move(done)] {
    Listing listing{.committed = committed()};
    AddOwn(filter, query, {}, listing);
    done(std::move(listing));
  });
}

void TopicCatalog::AddOwn(FilterView filter, const Query& query,
                          const decltype(StoreShare::leads)& leads, Listing& listing) const {
  const Rules now = rules();
  for (const ReplayKind kind : {ReplayKind::kMemory, ReplayKind::kDisk}) {
    const TopicStore* const store = StoreOf(kind);
    if (store == nullptr) continue;
    AddToListing(*store, {.kind = kind, .leads = leads}, *now, filter, query, listing);
  }
}

std::vector<core::StorePosition> TopicCatalog::committed() const {
  std::vector<core::StorePosition> positions = {options_.memory->committed()};
  if (const TopicStore* const store = disk()) positions.push_back(store->committed());
  return positions;
}

ErrorCode TopicCatalog::health() const {
  if (disk() != nullptr) return ErrorCode::kNone;
  return rules()->AnyDisk() ? ErrorCode::kStoreOffline : ErrorCode::kNone;
}

}  // namespace belfry::store
