// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/store_host.h"

#include <fmt/format.h>

#include <filesystem>
#include <future>
#include <utility>

#include "broker/config/topic_tables.h"
#include "broker/daemon/disk_use.h"
#include "broker/store/files/crash_counter.h"
#include "broker/store/files/file_bytes.h"
#include "broker/store/files/origin_file.h"
#include "broker/store/files/pinned_directory.h"
#include "broker/store/settings/settings_file.h"

namespace belfry::daemon {
namespace {

using frontend::admin::StoreTotals;

std::vector<store::FilterSettings> RulesOf(const std::vector<config::TopicRule>& topics) {
  std::vector<store::FilterSettings> rules;
  for (const config::TopicRule& rule : topics)
    rules.push_back({config::FilterOf(rule), rule.settings});
  return rules;
}

std::string StoreFolder(const config::NodeConfig& node) { return node.data_dir + "/store"; }

uint64_t MiB(uint64_t bytes) { return bytes >> 20; }

// Not damage, which another start would find again; nor another process, which may be just about to
// end.
bool IsOfTheDisk(const Status& status) {
  return status.code() != StatusCode::kDataLoss && status.code() != StatusCode::kAlreadyExists &&
         status.code() != StatusCode::kAborted;
}

}  // namespace

bool StoreHost::IsCopy(const config::NodeConfig& node) {
  return store::ReadOrigin(StoreFolder(node)).kind == store::Origin::Kind::kCopy;
}

StoreHost::StoreHost(const config::Config& config, core::CommitListener& listener,
                     const Clock& clock, observability::Log& log, core::Node& node,
                     OpenDisk open_disk)
    : node_(config.node),
      store_(config.store),
      topics_(config.topics),
      in_cluster_(config.cluster.any()),
      listener_(listener),
      clock_(clock),
      log_(log),
      budget_(node.memory),
      open_disk_(std::move(open_disk)),
      // Clients give a silent node up after three heartbeats. They count from two heartbeats after
      // the last good news, which a node that is cut off may still send for some seconds.
      holders_(node.interest, clock,
               2 * config.session.heartbeat +
                   std::max<Duration>(config.session.heartbeat, std::chrono::seconds(5))),
      empty_logs_{config.store.empty_topics, &node.interest},
      memory_dispatcher_(std::make_unique<store::Workers>("mem-dispatch", 1)),
      memory_readers_(std::make_unique<store::Workers>("mem-reader", 1)),
      backups_(std::make_unique<store::Workers>("store-backup", 1)) {
  memory_ = std::make_unique<store::MemoryLog>(
      listener_, clock_,
      store::MemoryLog::Options{.dispatcher = memory_dispatcher_->executor(),
                                .readers = memory_readers_->executor(),
                                .budget = &budget_,
                                .holders = &holders_,
                                .empty_logs = empty_logs_});
  catalog_ = std::make_unique<store::TopicCatalog>(
      store::TopicCatalog::Options{.memory = memory_.get(),
                                   .open_disk = [this](auto may) { return OpenStore(may); },
                                   .offline_folder = StoreFolder(node_) + "/offline",
                                   .settings_path = store::SettingsFilePath(node_.data_dir),
                                   .on_deleted =
                                       [this](const std::string& what) {
                                         log_.Warn("logs deleted", {{"what", what}});
                                       }});
}

StoreHost::~StoreHost() { Stop(); }

Status StoreHost::Start() {
  // A disk that fails may take half a minute to say so: the failures before it are as recent as
  // they were when this start began.
  const int64_t began = UnixSeconds();
  std::error_code unknown;
  const bool disk_exists = std::filesystem::exists(StoreFolder(node_), unknown);
  is_new_ =
      !disk_exists && !unknown && !std::filesystem::exists(node_.data_dir + "/replicas", unknown);
  const Status status = catalog_->Start(RulesOf(topics_), disk_exists);
  if (!status.ok()) {
    if (!IsOfTheDisk(status) || MayEndStart(began)) return status;
    catalog_->StartOffline(
        RulesOf(topics_),
        fmt::format("{}; fix the cause, and the store opens by itself", MessageOf(status)));
  }
  if (const auto why = catalog_->offline()) log_.Error("the store stays offline", {{"why", *why}});
  WarnOfIdleLogs();
  return {};
}

bool StoreHost::MayEndStart(int64_t began) const {
  const auto crashes =
      store::CrashCounter::Open(store::RuntimeDirectory(node_.runtime_dir, node_.data_dir), began);
  // Where nothing can be counted, this would go on for ever.
  return crashes.ok() && crashes->MayEndStart(UnixSeconds());
}

int64_t StoreHost::UnixSeconds() const { return clock_.WallUnixMicros() / 1'000'000; }

StatusOr<store::TopicStore*> StoreHost::OpenStore(store::MayGoOn may_go_on) {
  const std::string runtime_dir = store::RuntimeDirectory(node_.runtime_dir, node_.data_dir);
  const auto crashes = store::CrashCounter::Open(runtime_dir, UnixSeconds());
  if (!crashes.ok()) return crashes.status();
  if (crashes->too_many()) {
    reopen_at_ = Instant::max();
    return Unavailable(
        fmt::format("it has crashed this broker {} times in a row; see the log for what failed in "
                    "{}, fix it, wait a minute, and restart the broker",
                    crashes->recent(), node_.data_dir));
  }
  if (Status status = store::MakeFolder(node_.data_dir); !status.ok()) return status;
  std::error_code unknown;
  const bool existed = std::filesystem::exists(StoreFolder(node_) + "/db", unknown);
  auto opened = open_disk_({.directory = StoreFolder(node_),
                            .runtime_directory = runtime_dir,
                            .free_min = store_.free_min,
                            .ballast = store_.ballast,
                            .queue_bytes = store_.queue_bytes,
                            .readers = store_.readers,
                            .budget = &budget_,
                            .may_go_on = std::move(may_go_on),
                            .is_copy = IsCopy(node_),
                            .holders = &holders_,
                            .empty_logs = empty_logs_},
                           listener_, clock_, log_);
  if (!opened.ok()) return opened.status();
  if (Status noted = store::RenewOrigin(StoreFolder(node_)); !noted.ok()) {
    // On a full disk the last file still serves, unless it came with a copy.
    if (IsCopy(node_)) return noted;
  }
  disk_ = *std::move(opened);
  store::Backup::Tidy(node_.data_dir);
  is_new_ = !existed;
  if (!existed) log_.Info("created a new, empty store", {{"directory", StoreFolder(node_)}});
  log_.Info("store opened", {{"directory", StoreFolder(node_)},
                             {"topics", disk_->stats().topics},
                             {"runtime_dir", runtime_dir}});
  return disk_.get();
}

void StoreHost::WarnOfIdleLogs() {
  const store::TopicStore* const disk = catalog_->disk();
  if (disk == nullptr) return;
  constexpr size_t kNamesBytes = 500;
  uint64_t idle = 0;
  std::string names;
  disk->ForEach([&](const Ref<const core::ReplayTopic>& log, const TopicSettings&) {
    if (catalog_->ViewOf(log->name()).rule.settings.replay == ReplayKind::kDisk) return;
    ++idle;
    if (names.size() < kNamesBytes) names.append(names.empty() ? "" : ", ").append(log->name());
  });
  if (idle == 0) return;
  // A cluster changes its settings while it runs, which would replace the logs.
  const std::string_view advice =
      in_cluster_ ? "a cluster cannot serve them again: save them with belfry backup --local, "
                    "delete them with belfry topic delete, add the setting, and run belfry restore "
                    "--topic"
                  : "restart with this setting to serve them, or delete them with belfry topic "
                    "delete";
  log_.Warn(fmt::format("topics have a log on disk, but neither [[topics]] nor belfry topic set "
                        "gives them replay = \"disk\": the logs are retained but not served, and "
                        "publishes to them are refused; {}",
                        advice),
            {{"topics", idle}, {"names", names}});
}

Status StoreHost::Reload(const std::vector<config::TopicRule>& topics) {
  std::promise<Status> done;
  catalog_->SetConfiguration(RulesOf(topics),
                             [&done](const Status& status) { done.set_value(status); });
  return done.get_future().get();
}

void StoreHost::LookAround(const std::function<void(bool is_open)>& check_store) {
  memory_->Trim({});
  if (is_checking_.exchange(true)) return;
  // Not on the main thread, which must feed the watchdog while a disk hangs.
  catalog_->Post([this, check_store] {
    store::CheckPaths();
    ReopenIfOffline();
    if (!catalog_->offline()) check_store(disk_ != nullptr);
    is_checking_ = false;
  });
}

void StoreHost::ReopenIfOffline() {
  if (!catalog_->offline() || clock_.Now() < reopen_at_) return;
  reopen_at_ = clock_.Now() + kReopenEvery;
  const Status status = catalog_->Reopen();
  if (status.ok()) return WarnOfIdleLogs();
  if (std::exchange(reopen_problem_, MessageOf(status)) != MessageOf(status)) {
    log_.Warn("the store still cannot be opened", {{"why", reopen_problem_}});
  }
  if (IsOfTheDisk(status) || status.code() == StatusCode::kAlreadyExists) return;
  reopen_at_ = Instant::max();
  const MutexLock lock(mutex_);
  fatal_error_ = status;
}

Status StoreHost::fatal_error() const {
  const MutexLock lock(mutex_);
  return fatal_error_;
}

void StoreHost::Stop() {
  // In the order of dependence: what was asked is done, what was appended is stored and handed on.
  holders_.Stop();
  backups_.reset();
  // LookAround's work uses the pointer.
  if (is_checking_) store::Drain([this](auto work) { catalog_->Post(std::move(work)); });
  catalog_.reset();
  const bool had_disk = disk_ != nullptr;
  // A copy that was made while the store was open must not pass for it later.
  if (had_disk && !IsCopy(node_)) store::RenewOrigin(StoreFolder(node_)).IgnoreError();
  disk_.reset();
  if (had_disk) {
    store::CrashCounter::TidyUp(store::RuntimeDirectory(node_.runtime_dir, node_.data_dir),
                                node_.data_dir, UnixSeconds());
  }
  memory_dispatcher_.reset();
  memory_readers_.reset();
  memory_.reset();
}

StatusOr<store::TopicStore*> StoreHost::DiskToCopy() const {
  if (const auto why = catalog_->offline()) {
    return FailedPrecondition(fmt::format("the store on disk is offline: {}", *why));
  }
  return catalog_->disk();
}

bool StoreHost::idle() const {
  const store::TopicStore* const disk = catalog_->disk();
  return memory_->stats().under_way_bytes == 0 &&
         (disk == nullptr || disk->stats().under_way_bytes == 0);
}

void StoreHost::MeasureDisk(std::function<void(v1::NodeDiskUse)> done) {
  measurer_.Post([this, done = std::move(done)] {
    done(MeasureDataDir(node_.data_dir, store_.free_min));
  });
}

StoreTotals StoreHost::Totals() const {
  StoreTotals totals = TotalsAlone();
  totals.holders = holders_.holders();
  totals.holders_gone = holders_.gone_total();
  const std::optional<store::StoreStats> copies = copies_();
  if (!copies) return totals;
  using Stats = store::StoreStats;
  for (const auto number : {&Stats::commits, &Stats::records, &Stats::bytes, &Stats::topics,
                            &Stats::queued_bytes, &Stats::buffer_bytes}) {
    totals.stats.*number += (*copies).*number;
  }
  std::error_code unknown;
  const std::filesystem::space_info space = std::filesystem::space(node_.data_dir, unknown);
  if (totals.stats.free_bytes == 0 && !unknown) totals.stats.free_bytes = space.available;
  if (totals.state == StoreTotals::State::kNone) totals.state = StoreTotals::State::kServing;
  if (copies->full && totals.state == StoreTotals::State::kServing) {
    totals.state = StoreTotals::State::kFull;
    totals.reason = fmt::format(
        "{} MiB are free, too little for store.free_min: other nodes accept publishes to "
        "replicated topics while they have space; free space on the disk that holds {}",
        MiB(totals.stats.free_bytes), node_.data_dir);
  }
  return totals;
}

StoreTotals StoreHost::TotalsAlone() const {
  StoreTotals totals;
  totals.data_dir = node_.data_dir;
  totals.is_new = is_new_;
  if (const auto why = catalog_->offline()) {
    totals.state = StoreTotals::State::kOffline;
    totals.reason = *why;
    return totals;
  }
  const store::TopicStore* const disk = catalog_->disk();
  if (disk == nullptr) return totals;
  totals.stats = disk->stats();
  totals.state = totals.stats.full ? StoreTotals::State::kFull : StoreTotals::State::kServing;
  if (totals.stats.full) {
    totals.reason = fmt::format(
        "publishes to persistent topics are refused: {} MiB are free, less than {} MiB "
        "(store.free_min); free space on the disk that holds {}",
        MiB(totals.stats.free_bytes), MiB(totals.stats.free_min), node_.data_dir);
  }
  return totals;
}

std::vector<std::string> StoreHost::Reasons() const {
  std::vector<std::string> reasons;
  // Those of copies come from the cluster.
  const StoreTotals totals = TotalsAlone();
  if (totals.state == StoreTotals::State::kOffline) {
    reasons.push_back(fmt::format("the store on disk is offline: {}", totals.reason));
  } else if (totals.state == StoreTotals::State::kFull) {
    reasons.push_back(fmt::format("the store on disk is full: {}", totals.reason));
  }
  if (const auto since = totals.stats.writing_since) {
    const Duration writing = clock_.Now() - *since;
    if (writing > kSlowWrite) {
      reasons.push_back(
          fmt::format("the disk is slow: one write in {} has taken {} s so far", node_.data_dir,
                      std::chrono::duration_cast<std::chrono::seconds>(writing).count()));
    }
  }
  return reasons;
}

}  // namespace belfry::daemon
