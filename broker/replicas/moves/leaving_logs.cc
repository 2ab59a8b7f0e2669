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
// About the size of an idempotency key's row.
constexpr uint64_t kKeyBytes = 64;

bool BelongsIn(uint32_t place, std::string_view topic, const TopicSettings& settings) {
  return settings.replay == ReplayKind::kDisk &&
         ShardMap::PlaceOf(topic, settings.replicas) == place;
}

void CompareRestored(const peer::v1::LookLeaving& question, const store::TopicRules& next,
                     const store::TopicStore& shard, peer::v1::LeavingLogs& answer) {
  for (const peer::v1::LeavingLog& old : question.restored()) {
    const TopicSettings settings = next.For(old.topic()).settings;
    const Ref<const core::ReplayTopic> log = shard.Find(old.topic());
    if (!log || !BelongsIn(question.group(), old.topic(), settings)) continue;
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

// The result refers to `rules`.
store::ForgottenSearch SearchFor(uint32_t place, const store::TopicRules& rules) {
  store::ForgottenSearch search;
  const uint64_t replicas = ShardMap::IsHome(place) ? 1 : ShardMap::ReplicasOf(place);
  for (const auto* filters : {&rules.filters(), &rules.layers().tables()}) {
    for (const auto& [match, settings] : *filters) {
      if (settings.replay != ReplayKind::kDisk || settings.replicas != replicas) continue;
      search.prefixes.emplace_back(PrefixOf(RuleFilter::Of(match).widest()));
    }
  }
  rules.topics().ForEach("", [&](const std::string& topic, const TopicSettings& settings) {
    if (BelongsIn(place, topic, settings)) search.prefixes.push_back(topic);
  });
  search.settings_if_leaving = [=, &rules](std::string_view topic) -> std::optional<TopicSettings> {
    // This is quicker than the rules.
    if (ShardMap::PlaceOf(topic, replicas) != place) return std::nullopt;
    const TopicSettings settings = rules.For(topic).settings;
    return BelongsIn(place, topic, settings) ? std::optional(settings) : std::nullopt;
  };
  return search;
}

void GiveForgotten(const peer::v1::LookLeaving& question, const store::TopicRules& rules,
                   store::TopicStore& store, size_t bytes_max, peer::v1::LeavingLogs& answer) {
  std::string after = question.forgotten_after();
  std::string rows;
  const Status status =
      store.ExportForgotten(SearchFor(question.group(), rules), bytes_max, after, rows);
  if (!status.ok()) return answer.set_refusal(MessageOf(status));
  if (question.all_rows()) {
    answer.set_rows(std::move(rows));
    answer.set_forgotten_after(std::move(after));
  } else if (!after.empty()) {
    // These topics go on without their rows.
    store.EndEra();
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
    if (BelongsIn(place, log->name(), rules.For(log->name()).settings))
      names.push_back(log->name());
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
  std::vector<std::string> forgotten;
  for (const peer::v1::LeavingLog& moved : question.moved()) {
    const Ref<const core::ReplayTopic> log = store->Find(moved.topic());
    if (!log) forgotten.push_back(moved.topic());
    // Keep a log that has changed since it was fetched: its new messages exist nowhere else.
    if (!log || log->epoch() != moved.epoch() || log->head() > moved.next()) continue;
    pending.Await([&](const auto& done) { return store->Delete(moved.topic(), done); });
  }
  if (!forgotten.empty()) {
    pending.Await([&](const auto& done) {
      store->DropForgotten(std::move(forgotten), done);
      return true;
    });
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
  if (names.empty() && !ahead && store->has_forgotten()) {
    GiveForgotten(question, *rules, *store, sizes_.part_bytes, answer);
    return answer;
  }
  std::map<std::string_view, const peer::v1::LeavingLog*> begun;
  for (const peer::v1::LeavingLog& one : question.begun()) begun[one.topic()] = &one;
  std::string rows;
  for (const std::string& name : names) {
    const Ref<const core::ReplayTopic> log = store->Find(name);
    // Idempotency keys outlive their messages.
    const bool is_large =
        log && std::max(log->bytes(), log->head() * kKeyBytes) >= sizes_.ahead_bytes;
    if (ahead && (!is_large || log->moved_away())) continue;
    store::MovingPlace place;
    const auto one = begun.find(name);
    if (one != begun.end() && log && one->second->epoch() == log->epoch()) {
      place = {.next = one->second->next(),
               .producer = one->second->producer(),
               .copied_keys = one->second->copied_keys(),
               .value = one->second->value()};
    }
    place.all_rows = question.all_rows();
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
