// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/replay_values.h"

#include <chrono>
#include <limits>

#include "broker/core/message/framed_messages.h"
#include "common/check.h"
#include "common/fnv1a.h"

namespace belfry::sim {
namespace {

constexpr size_t kWholeLog = std::numeric_limits<uint32_t>::max();

// visit(const wire::MessageView&)
template <class Visit>
void ForEachMessageOf(const core::ReadAnswer& answer, const Visit& visit) {
  if (!answer.chunk) return;
  core::ForEachFramedRecord(answer.chunk->bytes(), [&](std::string_view bytes) {
    wire::MessageView message;
    BELFRY_CHECK(wire::MessageView::Parse(bytes, &message));
    visit(message);
    return true;
  });
}

}  // namespace

ReplayValues::ReplayValues(test::ReplayNode& node, ReplayTruth& truth, Prng& prng)
    : node_(node),
      truth_(truth),
      with_sums_(!prng.OneIn(3)),
      with_removals_(!prng.OneIn(3)),
      with_expiry_(!prng.OneIn(3)) {}

ReplayValues::Change ReplayValues::ChangeOf(const std::string& label) const {
  Prng dice(Fnv1a(label.substr(0, label.find(".."))));
  if (with_removals_ && dice.OneIn(5)) return {.removes = true};
  Change change;
  // The key "0" is the counter.
  if (with_sums_ && ReplayTruth::KeyOf(label) == "0") {
    change.add = static_cast<int64_t>(dice.Between(1, 1000));
  }
  if (with_expiry_ && dice.OneIn(3)) change.ttl = std::chrono::milliseconds(dice.Between(1, 30));
  return change;
}

core::ReadAnswer ReplayValues::ReadAtOnce(core::ReadRequest request) {
  // The reads of the run keep waiting.
  test::HandQueue waiting = std::exchange(node_.reads, {});
  core::ReadAnswer answer;
  node_.log().Read(std::move(request), [&](core::ReadAnswer read) { answer = std::move(read); });
  node_.reads.RunOne();
  node_.reads = std::move(waiting);
  return answer;
}

void ReplayValues::Follow(const std::string& name, bool trimmed) {
  const Ref<const core::ReplayTopic> topic = node_.log().Find(name);
  if (!topic) return;
  Log& log = logs_[topic->epoch()];
  const auto next = [&log] { return log.tables.size() - 1; };
  const Instant now = node_.node().clock.Now();
  if (std::exchange(log.compared_at, now) == now && next() == topic->head() && !trimmed) return;
  BELFRY_CHECK(topic->floor() <= next());
  while (next() < topic->head()) {
    ForEachMessageOf(ReadAtOnce({.topic = topic, .from = next()}),
                     [&](const wire::MessageView& message) {
                       Apply(log, message, {topic->epoch(), next()});
                     });
  }
  Compare(topic, log.tables.back(), trimmed);
}

void ReplayValues::Apply(Log& log, const wire::MessageView& message, const core::Position& at) {
  const std::string where = ReplayTruth::Name(std::string(message.topic), at);
  const std::string key(message.key);
  const std::string label = ReplayTruth::LabelOf(message, at);
  Table table = log.tables.back();
  const auto before = table.extract(key);
  const bool had_value = before && !HasExpired(before.mapped());
  if (label.starts_with(ReplayTruth::kExpiryLabel)) {
    ++expiries_;
    if (had_value) truth_.Fail("V2: " + where + " removes a value that has not expired");
  } else if (const Change change = ChangeOf(label); !change.removes) {
    Value& value = table[key] = {.offset = at.offset};
    if (change.ttl != Duration(0)) value.expires = node_.node().clock.Now() + change.ttl;
    if (change.add != 0) {
      ++additions_;
      log.sums[at.offset] = value.sum = (had_value ? before.mapped().sum : 0) + change.add;
      if (!log.counted.insert(label).second) truth_.Fail("V1: " + where + " repeats " + label);
      if (message.payload != std::to_string(value.sum)) {
        truth_.Fail("V1: the sum at " + where + " is " + std::string(message.payload) +
                    " instead of " + std::to_string(value.sum));
      }
    }
  }
  log.tables.push_back(std::move(table));
}

void ReplayValues::Compare(const Ref<const core::ReplayTopic>& topic, const Table& table,
                           bool trimmed) {
  std::set<std::string> unread;
  for (const auto& [key, value] : table) {
    if (!HasExpired(value)) {
      unread.insert(key);
    } else if (trimmed) {
      truth_.Fail("V2: the expiry of key " + key + " of " + topic->name() + " was not published");
    }
  }
  ForEachMessageOf(ReadAtOnce({.topic = topic, .bytes_max = kWholeLog, .values = true}),
                   [&](const wire::MessageView& message) {
                     const std::string key(message.key);
                     if (unread.erase(key) != 0) return;
                     truth_.Fail("V2: key " + key + " of " + topic->name() + " has a value again");
                   });
  for (const std::string& key : unread) {
    truth_.Fail("V2: key " + key + " of " + topic->name() + " has lost its value");
  }
}

void ReplayValues::CheckOutcome(const std::string& topic, const core::Position& at,
                                std::optional<int64_t> sum) {
  const auto& sums = logs_[at.epoch].sums;
  const auto stored = sums.find(at.offset);
  if (stored == sums.end() ? !sum : sum == stored->second) return;
  truth_.Fail("V1: the outcome of " + ReplayTruth::Name(topic, at) + " has a wrong sum");
}

const ReplayValues::Table* ReplayValues::TableAt(const std::string& topic,
                                                 const core::Position& at) const {
  const Ref<const core::ReplayTopic> current = node_.log().Find(topic);
  if (!current || current->epoch() != at.epoch) return nullptr;
  return &logs_.at(at.epoch).tables.at(at.offset);
}

}  // namespace belfry::sim
