// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/moves/leaving_logs.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>

#include "broker/core/node/mutant.h"
#include "broker/replicas/moves/arriving_logs.h"
#include "broker/store/files/pending_changes.h"

namespace belfry::replicas {
namespace {

// The key that a shard's leader writes before it reports that no log is left. The write needs a
// quorum, which proves that the report comes from the current leader.
constexpr std::string_view kGivenName = "given";

void CompareRestored(const peer::v1::LookLeaving& question, const store::TopicRules& next,
                     const store::TopicStore& shard, peer::v1::LeavingLogs& answer) {
  for (const peer::v1::LeavingLog& old : question.restored()) {
    const TopicSettings settings = next.For(old.topic()).settings;
    const Ref<const core::ReplayTopic> log = shard.Find(old.topic());
    if (!log || settings.replay != ReplayKind::kDisk ||
        ShardMap::PlaceOf(old.topic(), settings.replicas) != question.group()) {
      continue;
    }
    const uint64_t end =
        log->epoch() == old.epoch() ? log->head() : log->EndOf(old.epoch()).value_or(0);
    if (end < old.next()) {
      return answer.set_refusal(fmt::format(
          "topic {} would move to a node that has another log of it, as after a restore; keep its "
          "replicas, or delete the topic",
          old.topic()));
    }
    answer.add_superseded(old.topic());
  }
}

}  // namespace

void LeavingLogs::Prepare(PlacementCache::Rules next) {
  MutexLock lock(mutex_);
  next_ = std::move(next);
}

std::vector<std::string> LeavingLogs::Of(uint32_t place, const store::TopicRules& rules,
                                         store::TopicStore& store) {
  std::vector<std::string> names;
  store.ForEach([&](const Ref<const core::ReplayTopic>& log, const TopicSettings&) {
    const TopicSettings settings = rules.For(log->name()).settings;
    const bool leaves = settings.replay == ReplayKind::kDisk &&
                        ShardMap::PlaceOf(log->name(), settings.replicas) == place;
    if (leaves) names.push_back(log->name());
  });
  std::sort(names.begin(), names.end());
  return names;
}

peer::v1::LeavingLogs LeavingLogs::Answer(const peer::v1::LookLeaving& question) {
  peer::v1::LeavingLogs answer;
  const bool ahead = question.ahead();
  PlacementCache::Rules rules = topics_.rules();
  if (ahead) {
    MutexLock lock(mutex_);
    if (next_) rules = next_;
  }
  const uint32_t place = question.group();
  const uint32_t group = question.from();
  const std::shared_ptr<store::TopicStore> led = cluster_.LedLog(group);
  store::TopicStore* const store = group == 0 ? topics_.disk() : led.get();
  // A shard gives no log away while it is marked complete for other settings: its next leader might
  // trust that mark.
  const auto may_give = [&] {
    const uint64_t settled = store->Kept(SettledName(group));
    return settled == 0 || settled == question.rules();
  };
  const bool wait = copies_.Of(rules)->places.at(place) != question.rules() ||
                    (group != 0 && (store == nullptr || !(ahead || may_give())));
  if (wait) {
    answer.set_wait(true);
    return answer;
  }
  if (store == nullptr) {
    // An offline store may hold logs, so refuse rather than report none.
    answer.set_refusal(topics_.offline().value_or(""));
    return answer;
  }
  // A shard that is not settled may still fetch the node's logs.
  const uint64_t now = group == 0 ? 0 : copies_.Of(topics_.rules())->places.at(group);
  if (group != 0 && store->Kept(SettledName(group)) == now) {
    CompareRestored(question, *rules, *store, answer);
    if (!answer.refusal().empty()) return answer;
  }
  store::PendingChanges pending;
  for (const peer::v1::LeavingLog& moved : question.moved()) {
    const Ref<const core::ReplayTopic> log = store->Find(moved.topic());
    // Keep a log that has changed since it was fetched: its new messages exist nowhere else.
    if (!log || log->epoch() != moved.epoch() || log->head() > moved.next()) continue;
    pending.Await([&](const auto& done) { return store->Delete(moved.topic(), done); });
  }
  const std::vector<std::string> names = Of(place, *rules, *store);
  for (const std::string& name : names) {
    const Ref<const core::ReplayTopic> log = store->Find(name);
    if (ahead || !log || log->moved_away()) continue;
    pending.Await([&](const auto& done) { return store->Seal(name, done); });
  }
  pending.Wait();
  // Another node may lead by now, and still have logs to hand over.
  const bool needs_majority = group != 0 && !core::Mutated(core::Mutant::kOldLeaderHasNoLogs);
  if (names.empty() && needs_majority && !store->Keep(kGivenName, question.rules()).ok()) {
    answer.set_wait(true);
    return answer;
  }
  answer.set_left(names.size());
  std::map<std::string_view, const peer::v1::LeavingLog*> begun;
  for (const peer::v1::LeavingLog& one : question.begun()) begun[one.topic()] = &one;
  std::string rows;
  for (const std::string& name : names) {
    const Ref<const core::ReplayTopic> log = store->Find(name);
    if (ahead && (!log || log->moved_away() || log->bytes() < sizes_.ahead_bytes)) continue;
    store::MovingPlace place;
    const auto one = begun.find(name);
    if (one != begun.end() && log && one->second->epoch() == log->epoch()) {
      place = {.next = one->second->next(),
               .producer = one->second->producer(),
               .value = one->second->value()};
    }
    const Status status = store->Export(name, sizes_.part_bytes, place, rows);
    if (!status.ok()) {
      answer.set_refusal(MessageOf(status));
      return answer;
    }
    if (ahead && rows.size() < sizes_.ahead_bytes) rows.clear();
    if (ahead && !rows.empty()) break;
    if (rows.size() < sizes_.part_bytes) continue;
    answer.mutable_last()->set_topic(name);
    answer.mutable_last()->set_producer(place.producer);
    answer.mutable_last()->set_value(place.value);
    break;
  }
  answer.set_rows(std::move(rows));
  return answer;
}

}  // namespace belfry::replicas
