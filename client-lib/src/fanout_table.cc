// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/fanout_table.h"

#include <iterator>
#include <span>
#include <unordered_map>
#include <utility>

#include "client-lib/src/filter_convert.h"
#include "client-lib/src/gap_merge.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/verdict_convert.h"
#include "common/check.h"

namespace belfry::client {
namespace {

// How many matches are gathered before they are handed over: bounds memory when one frame of many
// messages meets thousands of local subscriptions.
constexpr size_t kGatherMax = 16'384;
// Of groups, and of the runs of each, between two frames.
constexpr size_t kKeptMax = 16;
// Below it a lane has the number of its policy, and is live.
constexpr uint32_t kReplayLanesBegin = 4;

std::vector<StorePosition> AsOf(const v1::SubscribeResult& result) {
  std::vector<StorePosition> as_of;
  for (const v1::StorePosition& wire : result.as_of()) {
    as_of.push_back({wire.store(), wire.sequence()});
  }
  return as_of;
}

}  // namespace

std::optional<uint32_t> FanoutTable::Add(const std::shared_ptr<LocalSubscription>& local,
                                         bool* closed) {
  bool confirm = false;
  std::optional<uint32_t> made;
  {
    MutexLock lock(mutex_);
    *closed = closed_;
    if (closed_) return std::nullopt;
    bool inserted = false;
    Entry* const slot = FindOrMake(*local, &inserted);
    if (inserted) made = slot->id;
    FanoutSeat& seat = local->seat();
    seat.broker_id = slot->id;
    seat.index = slot->locals.size();
    seat.confirmed = confirm = slot->confirmed && !broken_;
    seat.since = session_;
    slot->locals.push_back(local);
    ++local_size_;
  }
  if (confirm) local->Confirm();
  return made;
}

FanoutTable::Entry* FanoutTable::FindOrMake(const LocalSubscription& local, bool* inserted) {
  Entry** slot = nullptr;
  *inserted = local.replay();
  if (!local.replay()) {
    slot = IndexOf(local).FindOrInsert(ViewOf(local.filter()), inserted);
    if (!*inserted) return *slot;
  }
  auto made = std::make_unique<Entry>();
  Entry* const entry = made.get();
  entry->id = ++last_id_;
  entry->replay = local.replay();
  if (slot != nullptr) *slot = entry;
  if (local.replay()) {
    PatternsOf(local).FindOrInsert(ViewOf(local.filter()))->push_back(entry);
  }
  entries_.emplace(entry->id, std::move(made));
  return entry;
}

void FanoutTable::Unindex(Entry& entry) {
  const LocalSubscription& local = *entry.locals.front();
  const FilterView filter = ViewOf(local.filter());
  if (!entry.replay) {
    IndexOf(local).Erase(filter);
    return;
  }
  LeaveLane(entry);
  Patterns& patterns = PatternsOf(local);
  std::vector<Entry*>& same = *patterns.Find(filter);
  std::erase(same, &entry);
  if (same.empty()) patterns.Erase(filter);
}

void FanoutTable::LeaveLane(Entry& entry) {
  const auto lane = replay_lanes_.find(entry.lane);
  if (lane != replay_lanes_.end() && lane->second == &entry) replay_lanes_.erase(lane);
  entry.lane = 0;
}

std::optional<uint32_t> FanoutTable::Remove(const std::shared_ptr<LocalSubscription>& local) {
  MutexLock lock(mutex_);
  FanoutSeat& seat = local->seat();
  const uint32_t id = std::exchange(seat.broker_id, 0);
  if (id == 0) return std::nullopt;
  auto found = entries_.find(id);
  BELFRY_CHECK(found != entries_.end());
  Entry& entry = *found->second;
  --local_size_;
  if (entry.locals.size() > 1) {
    std::swap(entry.locals[seat.index], entry.locals.back());
    entry.locals[seat.index]->seat().index = seat.index;
    entry.locals.pop_back();
    return std::nullopt;
  }
  Unindex(entry);
  entries_.erase(found);
  return id;
}

std::vector<std::shared_ptr<LocalSubscription>> FanoutTable::All() const {
  MutexLock lock(mutex_);
  Locals all;
  for (const auto& [id, entry] : entries_) {
    all.insert(all.end(), entry->locals.begin(), entry->locals.end());
  }
  return all;
}

void FanoutTable::Close() {
  Entries entries;
  {
    MutexLock lock(mutex_);
    closed_ = true;
    entries.swap(entries_);
    for (auto& [id, entry] : entries) {
      Unindex(*entry);
      for (const auto& local : entry->locals) local->seat().broker_id = 0;
    }
    local_size_ = 0;
  }
  for (auto& [id, entry] : entries) {
    for (const auto& local : entry->locals) local->Silence();
  }
}

template <class Visit>
void FanoutTable::MatchInLane(std::string_view topic, uint32_t lane, bool live, Visit visit) {
  for (const auto& index : indices_) {
    if (index == nullptr) continue;
    index->Match(topic, [&](Entry* entry) {
      if (entry->lane == lane) visit(entry);
    });
  }
  // What has a position comes to them in their own lanes.
  if (!live || lane >= patterns_.size() || patterns_[lane] == nullptr) return;
  patterns_[lane]->Match(topic, [&](std::vector<Entry*>& entries) {
    for (Entry* entry : entries) visit(entry);
  });
}

std::shared_ptr<LocalSubscription> FanoutTable::ReplayInLane(uint32_t lane) const {
  MutexLock lock(mutex_);
  const auto found = replay_lanes_.find(lane);
  return found == replay_lanes_.end() ? nullptr : found->second->locals.front();
}

std::shared_ptr<LocalSubscription> FanoutTable::Deliver(
    const std::shared_ptr<const DeliverBatch>& batch) {
  if (batch->lane >= kReplayLanesBegin) {
    auto local = ReplayInLane(batch->lane);
    return local == nullptr || local->PushReplay(batch) ? nullptr : local;
  }
  for (size_t next = 0; next < batch->records.size();) {
    next = MatchSome(*batch, next);
    PushGroups(batch);
  }
  return nullptr;
}

void FanoutTable::PushGroups(const std::shared_ptr<const DeliverBatch>& batch) {
  for (Group& group : std::span(groups_).first(std::exchange(groups_used_, 0))) {
    std::exchange(group.local, nullptr)->PushMessages(batch, group.runs);
    group.runs.clear();
    if (group.runs.capacity() > kKeptMax) group.runs = std::vector<TopicRun>();
  }
  if (groups_.size() > kKeptMax) groups_ = std::vector<Group>();
}

std::shared_ptr<LocalSubscription> FanoutTable::OnAttached(uint32_t lane, TopicAttached attached) {
  auto local = ReplayInLane(lane);
  return local == nullptr || local->PushAttached(std::move(attached)) ? nullptr : local;
}

void FanoutTable::OnPassed(uint32_t lane, std::string_view topic, const Position& next) {
  if (const auto local = ReplayInLane(lane)) local->OnPassed(topic, next);
}

void FanoutTable::OnLaneNews(const v1::TopicAttached& news) {
  if (const auto local = ReplayInLane(news.lane())) local->OnLaneNews(news);
}

void FanoutTable::OnValuesSent(uint32_t lane, TopicAttached sent) {
  if (const auto local = ReplayInLane(lane)) local->OnValuesSent(std::move(sent));
}

std::optional<FanoutTable::Ids> FanoutTable::GiveUpLane(
    const std::shared_ptr<LocalSubscription>& local) {
  MutexLock lock(mutex_);
  FanoutSeat& seat = local->seat();
  if (seat.broker_id == 0) return std::nullopt;
  auto node = entries_.extract(seat.broker_id);
  Entry& entry = *node.mapped();
  LeaveLane(entry);
  entry.confirmed = false;
  const Ids ids{entry.id, ++last_id_};
  node.key() = entry.id = seat.broker_id = ids.next;
  entries_.insert(std::move(node));
  return ids;
}

uint32_t FanoutTable::IdOf(const std::shared_ptr<LocalSubscription>& local) const {
  MutexLock lock(mutex_);
  return local->seat().broker_id;
}

size_t FanoutTable::MatchSome(const DeliverBatch& batch, size_t begin) {
  MutexLock lock(mutex_);
  ++last_batch_;
  const std::vector<Record>& records = batch.records;
  size_t gathered = 0;
  size_t next = begin;
  while (next < records.size() && gathered < kGatherMax) {
    const Record& first = records[next];
    TopicRun run{static_cast<uint32_t>(next), static_cast<uint32_t>(next + 1)};
    while (run.end < records.size() && records[run.end].view.topic == first.view.topic &&
           records[run.end].position.has_value() == first.position.has_value()) {
      ++run.end;
    }
    matched_.clear();
    MatchInLane(first.view.topic, batch.lane, !first.position,
                [this](Entry* entry) { matched_.push_back(entry); });
    for (Entry* const entry : matched_) {
      if (entry->confirmed) Gather(*entry, run, &gathered);
    }
    next = run.end;
  }
  return next;
}

void FanoutTable::Gather(Entry& entry, TopicRun run, size_t* gathered) {
  for (const auto& local : entry.locals) {
    FanoutSeat& seat = local->seat();
    if (seat.batch != last_batch_) {
      seat.batch = last_batch_;
      seat.group = groups_used_++;
      if (seat.group == groups_.size()) groups_.emplace_back();
      groups_[seat.group].local = local;
    }
    groups_[seat.group].runs.push_back(run);
  }
  *gathered += entry.locals.size();
}

void FanoutTable::OnGap(uint32_t lane, const Gap& gap, const std::vector<uint32_t>& named) {
  if (lane >= kReplayLanesBegin) {
    if (const auto local = ReplayInLane(lane)) {
      Gap own = gap;
      own.shared = false;
      local->PushReplayGap(std::move(own));
    }
    return;
  }
  std::vector<Notice> notices;
  {
    MutexLock lock(mutex_);
    if (!named.empty()) {
      for (const uint32_t id : named) {
        const auto found = entries_.find(id);
        if (found != entries_.end()) GapFor(*found->second, gap, &notices);
      }
    } else if (gap.topics.empty()) {
      for (auto& [id, entry] : entries_) {
        if (!entry->replay && entry->lane == lane) GapFor(*entry, gap, &notices);
      }
      if (lane < patterns_.size() && patterns_[lane] != nullptr) {
        std::vector<Entry*> of_patterns;
        patterns_[lane]->ForEach([&of_patterns](FilterView, std::vector<Entry*>& entries) {
          of_patterns.insert(of_patterns.end(), entries.begin(), entries.end());
        });
        for (Entry* entry : of_patterns) GapFor(*entry, gap, &notices);
      }
    } else {
      std::unordered_map<Entry*, Gap> matched;
      for (const TopicGap& topic : gap.topics) {
        MatchInLane(topic.topic, lane, topic.epoch == 0, [&](Entry* entry) {
          Gap& part = matched.try_emplace(entry, Gap{gap.cause, {}, 0}).first->second;
          part.topics.push_back(topic);
          *part.count += topic.count;
        });
      }
      for (auto& [entry, part] : matched) GapFor(*entry, part, &notices);
    }
  }
  Tell(notices);
}

// Whoever has all from the log has lost nothing.
bool FanoutTable::MissesNothing(const Entry& entry, const Gap& gap) {
  return entry.replay && gap.topics.empty() && !entry.locals.front()->live_too();
}

void FanoutTable::GapFor(Entry& entry, const Gap& gap, std::vector<Notice>* notices) {
  if (!entry.confirmed) {
    if (entry.pending_gap) {
      MergeGap(*entry.pending_gap, gap);
    } else {
      entry.pending_gap = gap;
    }
    return;
  }
  if (MissesNothing(entry, gap)) return;
  for (const auto& local : entry.locals) {
    // A break that came before its first confirmation does not concern a subscription.
    if (gap.cause == GapCause::kReconnect && local->seat().since == session_) continue;
    notices->push_back(Notice{local, false, gap});
  }
}

void FanoutTable::OnResult(const v1::SubscribeResult& result) {
  std::vector<Notice> notices;
  Locals refused;
  std::shared_ptr<LocalSubscription> replay;
  {
    MutexLock lock(mutex_);
    auto found = entries_.find(result.id());
    if (found == entries_.end()) return;
    Entry& entry = *found->second;
    if (result.verdict() == v1::VERDICT_REFUSED) {
      TakeOut(found, &refused);
    } else {
      entry.confirmed = true;
      if (entry.replay) {
        LeaveLane(entry);
        replay = entry.locals.front();
        if (result.live_too()) replay->NoteLiveToo();
        if (result.lane() >= kReplayLanesBegin) replay_lanes_[result.lane()] = &entry;
      }
      entry.lane = result.lane();
      std::optional<Gap> gap = std::exchange(entry.pending_gap, std::nullopt);
      if (gap && MissesNothing(entry, *gap)) gap.reset();
      // A loss from before its first confirmation does not concern a subscription.
      for (const auto& local : entry.locals) {
        if (gap && local->seat().confirmed) notices.push_back(Notice{local, false, gap});
      }
      ConfirmNew(entry, &notices);
    }
  }
  for (const auto& local : refused) local->Refuse(ReasonFromWire(result.error()));
  if (replay != nullptr) {
    replay->OnReplayResult({.verdict = VerdictFromWire(result.verdict()),
                            .as_of = AsOf(result),
                            .nothing_left_out = result.nothing_left_out(),
                            .topics_with_values = result.topics_with_values()});
  }
  Tell(notices);
}

void FanoutTable::TakeOut(Entries::iterator entry, Locals* out) {
  Locals& locals = entry->second->locals;
  Unindex(*entry->second);
  for (const auto& local : locals) local->seat().broker_id = 0;
  local_size_ -= locals.size();
  std::move(locals.begin(), locals.end(), std::back_inserter(*out));
  entries_.erase(entry);
}

std::vector<uint32_t> FanoutTable::RefuseAll(OverflowPolicy policy, const Error& error) {
  std::vector<uint32_t> ended;
  Locals refused;
  {
    MutexLock lock(mutex_);
    for (auto next = entries_.begin(); next != entries_.end();) {
      const auto entry = next++;
      const LocalSubscription& local = *entry->second->locals.front();
      // The log does not mind how slowly it is read.
      if (local.overflow() != policy || (local.replay() && !local.had_live())) continue;
      ended.push_back(entry->first);
      TakeOut(entry, &refused);
    }
  }
  for (const auto& local : refused) local->Refuse(error);
  return ended;
}

void FanoutTable::Refuse(uint32_t id, const Error& error) {
  Locals refused;
  {
    MutexLock lock(mutex_);
    const auto found = entries_.find(id);
    if (found == entries_.end()) return;
    TakeOut(found, &refused);
  }
  for (const auto& local : refused) local->Refuse(error);
}

void FanoutTable::ConfirmNew(Entry& entry, std::vector<Notice>* notices) {
  for (const auto& local : entry.locals) {
    if (std::exchange(local->seat().confirmed, true)) continue;
    local->seat().since = session_;
    // A replay subscription hears it with its verdict.
    if (!entry.replay) notices->push_back(Notice{local, true, std::nullopt});
  }
}

void FanoutTable::OnBreak() {
  MutexLock lock(mutex_);
  broken_ = true;
}

void FanoutTable::OnSession(bool resumed) {
  std::vector<Notice> notices;
  Locals replays;
  {
    MutexLock lock(mutex_);
    broken_ = false;
    if (!resumed) ++session_;
    for (auto& [id, entry] : entries_) {
      if (!resumed) {
        entry->confirmed = false;
        if (!entry->replay) continue;
        LeaveLane(*entry);
        replays.push_back(entry->locals.front());
      } else if (entry->confirmed) {
        ConfirmNew(*entry, &notices);
      }
    }
  }
  for (const auto& local : replays) local->OnNewSession();
  Tell(notices);
}

void FanoutTable::Tell(std::vector<Notice>& notices) {
  for (Notice& notice : notices) {
    if (notice.confirm) notice.local->Confirm();
    if (notice.gap) notice.local->PushGap(std::move(*notice.gap));
  }
}

size_t FanoutTable::local_size() const {
  MutexLock lock(mutex_);
  return local_size_;
}

size_t FanoutTable::broker_size() const {
  MutexLock lock(mutex_);
  return entries_.size();
}

}  // namespace belfry::client
