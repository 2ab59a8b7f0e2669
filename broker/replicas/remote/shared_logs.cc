// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/shared_logs.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "broker/core/broker.h"
#include "broker/core/node_news.h"
#include "broker/core/replay/store_succession.h"
#include "common/check.h"
#include "common/topic/channel.h"

namespace belfry::replicas {
namespace {

// Longer than most changes of a leader take.
constexpr Duration kPartitionedAfter = std::chrono::seconds(1);
constexpr Duration kRepeatListingsMin = std::chrono::milliseconds(100);
constexpr Duration kRepeatListingsMax = std::chrono::seconds(5);

// False: the node has other settings, and may keep the logs elsewhere.
bool Agrees(const core::ReplayCatalog::Placement& placement,
            const core::ReplayCatalog::Coverage& coverage) {
  return placement.digest == 0 || placement.digest == coverage.placement;
}

}  // namespace

SharedLogs::SharedLogs(core::Node& node, core::ReplayCatalog& own, const Clock& clock,
                       SharedLogsOptions options)
    : ReplayCatalog(&own),
      node_(node),
      clock_(clock),
      own_(own),
      options_(std::move(options)),
      homes_({}),
      groups_(node, clock, options_.patience, options_.copies),
      here_(MakeLog()) {
  groups_.MoveBy(*this);
  AddHomes(options_.nodes);
}

void SharedLogs::AddHomes(const std::vector<std::string>& nodes) {
  {
    MutexLock lock(mutex_);
    for (const std::string& node_id : nodes) {
      if (node_id == options_.node_id) continue;
      const auto there = groups_.Find(node_id);
      const auto added = others_.emplace(node_id, MakeLog()).first;
      if (there) added->second->requests().OnUp(*there);
    }
  }
  if (std::ranges::count(nodes, options_.node_id) != 0) keeps_logs_ = true;
  homes_.Decide(nodes);
}

void SharedLogs::SetHomes(const std::vector<std::string>& nodes) {
  if (nodes.empty() || homes_.get() != nullptr) return;
  AddHomes(nodes);
  version_.fetch_add(1);
  ++ups_;
  // Readers who have asked before look for their topics there.
  for (const std::string& node_id : nodes) TellLogsBack(node_, node_id);
}

std::unique_ptr<RemoteLog> SharedLogs::MakeLog() {
  auto log = std::make_unique<RemoteLog>(node_, clock_, options_.patience);
  log->requests().MoveBy(*this);
  return log;
}

RemoteLog* SharedLogs::HomeOf(std::string_view topic) const {
  const std::string_view owner = homes_.OwnerOf(topic);
  if (owner.empty()) return nullptr;
  return owner == options_.node_id ? here_.get() : others_.find(owner)->second.get();
}

RemoteLog* SharedLogs::LogOf(std::string_view topic) const {
  const uint64_t replicas = own_.Find(topic).replicas;
  return replicas == 1 ? HomeOf(topic) : &groups_.Of(topic, replicas);
}

void SharedLogs::MoveOn() {
  const uint64_t version = own_.version();
  if (std::exchange(moved_as_of_, version) == version) return;
  groups_.MoveOn();
  here_->requests().MoveOn();
  ForEachOther([](const std::string&, RemoteLog& other) { other.requests().MoveOn(); });
}

bool SharedLogs::HasMoved(const LogRequests& from, const LogRequest& request) const {
  if (!request.topic) return false;
  RemoteLog* const now = LogOf(request.topic->name());
  return now != nullptr && &now->requests() != &from;
}

void SharedLogs::Move(LogRequest request) {
  RemoteLog* const now = LogOf(request.topic->name());
  if (now != nullptr && request.changes()) return now->TakeOver(std::move(request));
  // Readers look for it themselves.
  peer::v1::LogsAnswer away;
  away.set_error(static_cast<uint32_t>(ErrorCode::kOwnerAway));
  request.done(away);
}

// ---- which nodes

void SharedLogs::SetKeepers(const std::vector<std::string>& nodes) {
  const std::set<std::string> keepers(nodes.begin(), nodes.end());
  if (keepers.contains(options_.node_id)) keeps_logs_ = true;
  leaving_.clear();
  ForEachOther([&](const std::string& node_id, const RemoteLog&) {
    if (!keepers.contains(node_id)) leaving_.insert(node_id);
  });
  for (const std::string& node_id : keepers) {
    if (node_id == options_.node_id || FindOther(node_id) != nullptr) continue;
    auto other = MakeLog();
    if (const auto there = groups_.Find(node_id)) other->requests().OnUp(*there);
    MutexLock lock(mutex_);
    later_.emplace(node_id, std::move(other));
  }
}

void SharedLogs::ForEachOther(
    const std::function<void(const std::string&, RemoteLog&)>& visit) const {
  for (const auto& [node_id, other] : others_) visit(node_id, *other);
  for (const auto& [node_id, other] : later_) visit(node_id, *other);
}

RemoteLog* SharedLogs::FindOther(std::string_view node_id) const {
  const auto found = others_.find(node_id);
  if (found != others_.end()) return found->second.get();
  const auto later = later_.find(node_id);
  return later == later_.end() ? nullptr : later->second.get();
}

std::string_view SharedLogs::OwnerOf(std::string_view topic) const {
  const uint64_t replicas = own_.Find(topic).replicas;
  return replicas == 1 ? homes_.OwnerOf(topic) : groups_.LeaderOf(topic, replicas);
}

std::string_view SharedLogs::KeeperOf(std::string_view topic) const {
  const uint64_t replicas = own_.Find(topic).replicas;
  return replicas == 1 ? homes_.OwnerOf(topic) : groups_.NameOf(topic, replicas);
}

bool SharedLogs::Reaches(std::string_view topic) const {
  if (!own_.Find(topic).replay) return true;
  RemoteLog* const log = LogOf(topic);
  return log != nullptr && log->requests().reached();
}

bool SharedLogs::OthersMayReach(FilterView filter) const {
  const auto is_cut_off = [bits = cut_off_from_.load()](uint64_t replicas) {
    return (bits >> replicas & 1) != 0;
  };
  if (filter.kind != FilterKind::kLiteral) {
    return std::ranges::any_of(own_.PlacementOf(filter).replicas, is_cut_off);
  }
  return !IsHidden(filter.text) && is_cut_off(own_.Find(filter.text).replicas) &&
         !Reaches(filter.text);
}

uint64_t SharedLogs::TenureOf(std::string_view topic) const {
  const uint64_t replicas = own_.Find(topic).replicas;
  if (replicas == 1) return IsOwnAlone(topic) && IsDecided(topic) ? 1 : 0;
  return own_.TenureOf(topic) == 0 ? 0 : groups_.Of(topic, replicas).requests().tenure();
}

core::ReplayCatalog::Entry SharedLogs::Open(std::string_view topic) {
  const Entry own = own_.Find(topic);
  if (own.replicas != 1) {
    return {.topic = groups_.Of(topic, own.replicas).HandleOf(topic),
            .replay = true,
            .in_memory = own.in_memory,
            .keeps_values = own.keeps_values,
            .replicas = own.replicas};
  }
  // The home holds a publish back until the number of replicas is decided.
  if (IsOwnAlone(topic)) return own_.Open(topic);
  // Its settings are the same there.
  Entry entry{.replay = own.replay, .in_memory = own.in_memory, .keeps_values = own.keeps_values};
  if (!entry.replay) return entry;
  RemoteLog* const home = HomeOf(topic);
  if (home == nullptr) return {.error = ErrorCode::kOwnerAway, .replay = true};
  entry.topic = home->HandleOf(topic);
  return entry;
}

core::ReplayCatalog::Entry SharedLogs::Find(std::string_view topic) const {
  Entry entry = own_.Find(topic);
  const bool is_here = entry.replicas == 1 && IsOwn(topic) && entry.error != ErrorCode::kOwnerAway;
  if (!entry.replay || is_here) return entry;
  return {.replay = true,
          .elsewhere = true,
          .in_memory = entry.in_memory,
          .keeps_values = entry.keeps_values,
          .replicas = entry.replicas};
}

void SharedLogs::Delete(std::string topic, std::function<void(Status)> done) {
  const uint64_t replicas = own_.Find(topic).replicas;
  if (replicas != 1) return groups_.Of(topic, replicas).Delete(topic, std::move(done));
  RemoteLog* const home = HomeOf(topic);
  if (home == nullptr || home == here_.get()) return own_.Delete(std::move(topic), std::move(done));
  home->Delete(topic, std::move(done));
}

// ---- listings

std::vector<std::pair<std::string, RemoteLog*>> SharedLogs::OtherKeepers() const {
  std::vector<std::pair<std::string, RemoteLog*>> others;
  const MutexLock lock(mutex_);
  for (const Others* some : {&others_, &later_}) {
    for (const auto& [node_id, other] : *some) {
      if (!removed_.contains(node_id)) others.emplace_back(node_id, other.get());
    }
  }
  return others;
}

void SharedLogs::ListOne(FilterView topic, const Query& query,
                         std::function<void(Listing)> done) const {
  const uint64_t replicas = own_.Find(topic.text).replicas;
  if (replicas != 1) return groups_.Of(topic.text, replicas).List(topic, query, std::move(done));
  RemoteLog* const home = HomeOf(topic.text);
  if (home == here_.get()) return own_.List(topic, query, std::move(done));
  if (home == nullptr) return done({.error = ErrorCode::kOwnerAway});
  home->List(topic, query, std::move(done));
}

void SharedLogs::ListFormerStores(const Filter& topic, const Query& query,
                                  std::function<void(Listing)> done) const {
  node_.control(0, [this, topic, query, done = std::move(done)](core::Broker&) {
    auto others = OtherKeepers();
    std::erase_if(others, [](const auto& other) { return !other.second->requests().up(); });
    const auto gathering = std::make_shared<Gathering>();
    gathering->missing = others.size() + 1;
    const bool in_memory = own_.Find(topic.text).in_memory;
    const auto counts = [in_memory, after = query.after](const auto& one) {
      if (core::IsMemoryStore(one.store)) return in_memory;
      return !in_memory && core::SequenceOf(after, one.store);
    };
    const auto add = [this, gathering, topic, in_memory, counts, done](const std::string& node_id,
                                                                       Listing part) {
      Listing& all = gathering->all;
      for (const Ref<const core::ReplayTopic>& log : part.topics) {
        const bool is_stale = log->name() == topic.text && OwnerOf(topic.text) != node_id;
        if (in_memory && is_stale && log->head() != 0) {
          part.forgotten.push_back(core::SummaryOf(*log));
        }
      }
      if (node_id != options_.node_id || keeps_logs_) {
        std::ranges::copy_if(part.committed, std::back_inserter(all.committed), counts);
        std::ranges::copy_if(part.forgotten, std::back_inserter(all.forgotten), counts);
        std::ranges::copy_if(part.takeovers, std::back_inserter(all.takeovers), counts);
      }
      if (--gathering->missing == 0) done(std::move(all));
    };
    // A node answers a literal filter only if it leads the topic.
    const FilterView filter = {FilterKind::kWildcard, topic.text};
    const Query of_all = in_memory ? Query(Want::kLogs) : query;
    own_.List(filter, of_all, [this, add](const Listing& part) {
      node_.control(0, [this, add, part](core::Broker&) { add(options_.node_id, part); });
    });
    for (const auto& [node_id, other] : others) {
      other->List(filter, of_all, std::bind_front(add, node_id));
    }
  });
}

void SharedLogs::ListOneEverywhere(const Filter& topic, const Query& query,
                                   const std::function<void(Listing)>& done) const {
  const bool in_memory = own_.Find(topic.text).in_memory;
  const auto join = [done](Listing own, const Listing& others) {
    for (const core::StorePosition& store : others.committed) {
      if (!core::SequenceOf(own.committed, store.store)) own.committed.push_back(store);
    }
    own.forgotten.insert(own.forgotten.end(), others.forgotten.begin(), others.forgotten.end());
    own.takeovers.append_range(others.takeovers);
    done(std::move(own));
  };
  // A checkpoint must not pass what a new leader commits after the log was looked for.
  const auto others_first = [this, topic, query, join] {
    ListFormerStores(topic, query, [this, topic, query, join](const Listing& others) {
      ListOne(topic, query, [join, others](Listing own) { join(std::move(own), others); });
    });
  };
  if (in_memory && !query.after.empty()) return others_first();
  ListOne(topic, query, [this, topic, query, in_memory, others_first, join, done](Listing own) {
    if (!own.complete()) return done(std::move(own));
    // A new subscription that finds a log needs no other node.
    if (in_memory && own.topics.empty()) {
      return ListFormerStores(topic, query, std::bind_front(join, std::move(own)));
    }
    const bool has_all_disks = std::ranges::all_of(query.after, [&](const auto& known) {
      return core::IsMemoryStore(known.store) || core::SequenceOf(own.committed, known.store);
    });
    has_all_disks ? done(std::move(own)) : others_first();
  });
}

void SharedLogs::List(FilterView filter, Query query, std::function<void(Listing)> done) const {
  if (filter.kind == FilterKind::kLiteral) {
    if (query.of_all_nodes) return ListOneEverywhere(Filter(filter), query, done);
    return ListOne(filter, query, std::move(done));
  }
  const auto gathering = std::make_shared<Gathering>();
  gathering->ups = ups_;
  gathering->placement = own_.PlacementOf(filter);
  gathering->checkpoint = query.after;
  auto others = OtherKeepers();
  if (!gathering->placement.replicas.contains(1)) {
    const MutexLock lock(mutex_);
    std::erase_if(others, [&stopped = stopped_](const auto& other) {
      return stopped.contains(other.second) && !other.second->requests().reached();
    });
  }
  gathering->missing = others.size() + 1;
  gathering->done = std::move(done);
  const auto gather = [this, gathering](const std::string& node_id, Listing part) {
    TakeLogs(gathering, node_id, std::move(part), 0);
  };
  own_.List(filter, query, std::bind_front(gather, options_.node_id));
  for (const auto& [node_id, other] : others) {
    other->List(filter, query, std::bind_front(gather, node_id));
  }
}

void SharedLogs::TakeLogs(const std::shared_ptr<Gathering>& gathering, const std::string& node_id,
                          Listing part, size_t first) const {
  node_.control(0,
                [this, gathering, node_id, part = std::move(part), first](core::Broker&) mutable {
                  const size_t end = std::min(first + kLogsPerTurn, part.topics.size());
                  for (size_t next = first; next < end; ++next) {
                    TakeLog(node_id, std::move(part.topics[next]), gathering->all);
                  }
                  if (end < part.topics.size())
                    return TakeLogs(gathering, node_id, std::move(part), end);
                  OnPart(*gathering, node_id, part);
                });
}

void SharedLogs::TakeLog(const std::string& node_id, Ref<const core::ReplayTopic> log,
                         Listing& all) const {
  const Entry entry = own_.Find(log->name());
  // A node that stood still may not know yet that another one leads.
  if (OwnerOf(log->name()) != node_id) {
    if (entry.in_memory && log->head() != 0) all.forgotten.push_back(core::SummaryOf(*log));
    return;
  }
  if (entry.replicas != 1) log = groups_.Of(log->name(), entry.replicas).Adopt(*log);
  all.topics.push_back(std::move(log));
}

void SharedLogs::OnPart(Gathering& gathering, const std::string& node_id,
                        const Listing& part) const {
  Listing& all = gathering.all;
  // The restart of a node that keeps no logs must not look like the loss of a store.
  if (node_id != options_.node_id || keeps_logs_ || homes_.get() == nullptr) {
    all.committed.insert(all.committed.end(), part.committed.begin(), part.committed.end());
    // A node that has just started may take its own disk for the home of replicated topics.
    if (!part.coverage || Agrees(gathering.placement, *part.coverage)) {
      all.serving.insert(all.serving.end(), part.serving.begin(), part.serving.end());
      all.AddMemorySince(part.memory_since_unix_us);
    }
    all.forgotten.insert(all.forgotten.end(), part.forgotten.begin(), part.forgotten.end());
    all.takeovers.append_range(part.takeovers);
  }
  all.EndPageAt(part.page_through);
  gathering.parts[node_id] = {.error = part.error, .coverage = part.coverage};
  if (--gathering.missing != 0) return;
  all.error = WhyIncomplete(gathering);
  if (gathering.ups != ups_) {
    // The logs may be stale. A reader that begins now still needs commits to count losses from.
    all = {.error = ErrorCode::kOwnerAway, .committed = std::move(all.committed)};
  }
  // Otherwise readers hear of it when the missing node is back.
  if (all.error == ErrorCode::kOwnerAway && ReachesAll(gathering.placement.replicas)) {
    listings_to_repeat_ = true;
  }
  gathering.done(std::move(all));
}

std::set<uint64_t> SharedLogs::ReplicasToCover(const Gathering& gathering) const {
  std::set<uint64_t> replicas = gathering.placement.replicas;
  if (!core::LacksStore(gathering.all, gathering.checkpoint, /*in_memory=*/false) ||
      !core::ShowsReplacedStore(gathering.all, gathering.checkpoint, core::ExpectedStores::kAll)) {
    return replicas;
  }
  // The missing store may be that of a shard between two leaders, which has lost nothing.
  for (uint32_t group = 1; group <= ShardMap::kGroups; ++group) {
    if (!groups_.ServerOf(group).empty()) replicas.insert(ShardMap::ReplicasOf(group));
  }
  return replicas;
}

ErrorCode SharedLogs::WhyIncomplete(const Gathering& gathering) const {
  const Placement& placement = gathering.placement;
  if (!placement.decided && !placement.replicas.empty()) return ErrorCode::kOwnerAway;
  for (const auto& [place, node_id] : ServersOf(ReplicasToCover(gathering))) {
    const auto found = gathering.parts.find(node_id);
    if (found == gathering.parts.end()) return ErrorCode::kOwnerAway;
    const Listing& part = found->second;
    if (!part.complete()) return part.error;
    if (!part.coverage) continue;
    if (!Agrees(placement, *part.coverage) || (part.coverage->shards & place) == 0) {
      return ErrorCode::kOwnerAway;
    }
  }
  return ErrorCode::kNone;
}

std::vector<std::pair<uint64_t, std::string_view>> SharedLogs::ServersOf(
    const std::set<uint64_t>& replicas) const {
  std::vector<std::pair<uint64_t, std::string_view>> servers;
  for (uint32_t group = 1; group <= ShardMap::kGroups; ++group) {
    if (!replicas.contains(ShardMap::ReplicasOf(group))) continue;
    servers.emplace_back(uint64_t{1} << group, groups_.ServerOf(group));
  }
  if (!replicas.contains(1)) return servers;
  const ShardMap* const homes = homes_.get();
  if (homes == nullptr) return {{1, ""}};
  for (const std::string& home : homes->nodes()) {
    // A rule with one copy that no topic uses may outlive a home.
    if (leaving_.contains(home) && !Answers(home)) continue;
    const bool answers = home == options_.node_id || Answers(home);
    servers.emplace_back(1, answers ? std::string_view(home) : std::string_view());
  }
  return servers;
}

bool SharedLogs::ReachesAll(const std::set<uint64_t>& replicas) const {
  return std::ranges::none_of(ServersOf(replicas),
                              [](const auto& server) { return server.second.empty(); });
}

void SharedLogs::WatchReach(Instant now) {
  if (const uint64_t version = own_.version(); version != all_replicas_.first) {
    all_replicas_ = {version, own_.PlacementOf({FilterKind::kWildcard, ">"}).replicas};
  }
  if (ReachesAll(all_replicas_.second)) {
    unreached_since_.reset();
  } else if (!unreached_since_) {
    unreached_since_ = now;
  }
  uint32_t cut_off_from = 0;
  for (const uint64_t replicas : all_replicas_.second) {
    if (!unreached_since_) break;
    const auto servers = ServersOf({replicas});
    const auto away = static_cast<size_t>(
        std::ranges::count_if(servers, [](const auto& server) { return server.second.empty(); }));
    if (away > (replicas == 1 ? servers.size() / 2 : 0)) cut_off_from |= 1U << replicas;
  }
  cut_off_from_ = cut_off_from;
  node_.partitioned = unreached_since_ && now - *unreached_since_ >= kPartitionedAfter;
}

void SharedLogs::RepeatListings(Instant now) {
  if (!listings_to_repeat_ || now - repeated_at_ < repeat_after_) return;
  listings_to_repeat_ = false;
  const bool goes_on = now - std::exchange(repeated_at_, now) < 2 * repeat_after_;
  repeat_after_ = goes_on ? std::min(2 * repeat_after_, kRepeatListingsMax) : kRepeatListingsMin;
  TellLogsBack(node_, "");
}

void SharedLogs::OnService(std::string_view node_id, const peer::v1::Service& service,
                           Instant now) {
  if (groups_.OnService(node_id, service, now)) ++ups_;
  const uint64_t before = std::exchange(arrivals_[std::string(node_id)], service.arrivals());
  if (before == 0 || before == service.arrivals()) return;
  ++ups_;
  TellLogsBack(node_, std::string(node_id));
}

std::unique_ptr<cluster::LogServer> SharedLogs::ServePeer(core::Broker& broker,
                                                          LogService::Asker& asker) {
  return std::make_unique<LogService>(broker, own_, asker);
}

std::unique_ptr<cluster::LogServer> SharedLogs::ServeSelf(core::Broker& broker, Instant now) {
  auto service = std::make_unique<LogService>(broker, own_, static_cast<LogService::Asker&>(*this));
  OnUp(options_.node_id, service.get(), now);
  return service;
}

void SharedLogs::OnUp(std::string_view node_id, LogsAt at, Instant now) {
  groups_.OnUp(node_id, at, now);
  if (node_id == options_.node_id) here_->requests().OnUp(at);
  RemoteLog* const other = FindOther(node_id);
  if (other == nullptr) return;
  other->requests().OnUp(at);
  {
    const MutexLock lock(mutex_);
    stopped_.erase(other);
  }
  ++ups_;
  TellLogsBack(node_, std::string(node_id));
}

void SharedLogs::OnGoodbye(std::string_view node_id) {
  const RemoteLog* const other = FindOther(node_id);
  const MutexLock lock(mutex_);
  if (other != nullptr) stopped_.insert(other);
}

void SharedLogs::OnDown(std::string_view node_id, Instant now) {
  groups_.OnDown(node_id, now);
  if (RemoteLog* const other = FindOther(node_id)) other->requests().OnDown(now);
}

bool SharedLogs::Answers(std::string_view node_id) const {
  RemoteLog* const other = FindOther(node_id);
  return other != nullptr && other->requests().up();
}

Status SharedLogs::OnAnswer(std::string_view node_id, std::string_view message) {
  peer::v1::LogsAnswer answer;
  if (!answer.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return InvalidArgument("malformed log response from a peer");
  }
  return OnAnswer(node_id, std::move(answer));
}

void SharedLogs::OnAnswer(peer::v1::LogsAnswer answer) {
  BELFRY_CHECK(OnAnswer(options_.node_id, std::move(answer)).ok());
}

Status SharedLogs::OnAnswer(std::string_view node_id, peer::v1::LogsAnswer answer) {
  if (answer.listing().more()) ++long_listing_parts_;
  if (RemoteLog::GroupOf(answer.id()) != 0) return groups_.OnAnswer(std::move(answer));
  RemoteLog* const other = node_id == options_.node_id ? here_.get() : FindOther(node_id);
  if (other == nullptr) return InvalidArgument("log response from a node that stores no logs");
  return other->requests().OnAnswer(std::move(answer));
}

void SharedLogs::EndTurn() {
  MoveOn();
  ForEachOther([](const std::string&, RemoteLog& other) { other.requests().EndTurn(); });
  groups_.EndTurn();
  here_->requests().EndTurn();
}

void SharedLogs::Tick(Instant now) {
  groups_.Tick(now);
  here_->requests().Tick(now);
  WatchReach(now);
  RepeatListings(now);
  std::set<std::string> removed;
  ForEachOther([&](const std::string& node_id, RemoteLog& other) {
    other.requests().Tick(now);
    // It may lead some groups until then.
    if (leaving_.contains(node_id) && !other.requests().up()) removed.insert(node_id);
    if (!other.requests().gone(now)) {
      gone_.erase(node_id);
    } else if (gone_.insert(node_id).second) {
      TellLogsAway(node_, node_id);
    }
  });
  MutexLock lock(mutex_);
  removed_ = std::move(removed);
}

std::vector<std::string> SharedLogs::AbsentHomes() const {
  std::vector<std::string> absent;
  for (const auto& [node_id, other] : others_) {
    if (!other->requests().up()) absent.push_back(node_id);
  }
  return absent;
}

}  // namespace belfry::replicas
