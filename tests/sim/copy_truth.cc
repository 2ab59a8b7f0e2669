// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/copy_truth.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "broker/store/rocks/store_format.h"
#include "broker/store/rocks/store_seal.h"
#include "common/wire/message_view.h"

namespace belfry::sim {
namespace {

using replicas::MemberId;
using replicas::Term;
using store::ViewOf;

template <class Visit>
void ForEachRow(store::RocksStore& store, rocksdb::ColumnFamilyHandle* family, const Visit& visit) {
  const std::unique_ptr<rocksdb::Iterator> row(store.db().NewIterator({}, family));
  for (row->SeekToFirst(); row->Valid(); row->Next())
    visit(ViewOf(row->key()), ViewOf(row->value()));
}

uint64_t HashOf(store::RocksStore& store) {
  uint64_t hash = 0;
  for (rocksdb::ColumnFamilyHandle* family :
       {store.batches(), store.topics(), store.producers(), store.state()}) {
    ForEachRow(store, family, [&](std::string_view key, std::string_view value) {
      hash = store::SealHash(value, store::SealHash(key, hash));
    });
  }
  return hash;
}

}  // namespace

void CopyTruth::NoteAcknowledged(Term term, const Progress& now, Place place, std::string payload) {
  last_acknowledged_[term] = std::max(last_acknowledged_[term], now);
  const bool is_given_up = now.recovery != 0 && now.recovery < recovery_;
  const auto [first, is_new] =
      acknowledged_.try_emplace(place, Acknowledged{now, term, payload, is_given_up});
  if (is_new || first->second.payload == payload) return;
  Fail(fmt::format("{} and {} were both acknowledged at {} of {}", first->second.payload, payload,
                   place.offset, place.topic));
}

void CopyTruth::NoteRecovered(uint64_t recovery) {
  recovery_ = recovery;
  for (auto& [place, acknowledged] : acknowledged_) {
    // A log that ends there, or later, has it: raft gives no vote to others.
    const std::pair end(acknowledged.term, acknowledged.at.applied);
    if (end > left_) acknowledged.may_be_lost = true;
  }
  last_acknowledged_.clear();
}

void CopyTruth::LookAtMessage(MemberId member, std::string_view message) {
  // raftpb.Message begins with its type, to, from and term.
  constexpr uint64_t kAppend = 3;
  constexpr uint64_t kHeartbeat = 8;
  uint64_t head[4] = {};
  wire::WireReader fields(message);
  for (uint32_t field = 0; uint64_t & value : head) {
    const uint32_t last = field;
    wire::WireType type{};
    if (!fields.ReadTag(&field, &type) || field != last + 1 || !fields.ReadVarint(&value)) return;
  }
  if (head[0] != kAppend && head[0] != kHeartbeat) return;
  const MemberId first = leaders_.try_emplace(head[3], member).first->second;
  if (first == member) return;
  Fail(fmt::format("members {} and {} lead in term {}", first, member, head[3]));
}

void CopyTruth::LookAtLeader(Term term, MemberId member, const Progress& now) {
  for (const auto& [earlier, acknowledged] : last_acknowledged_) {
    if (earlier >= term || now >= acknowledged) continue;
    Fail(fmt::format("member {} leads with {} entries, and {} were acknowledged", member,
                     now.applied, acknowledged.applied));
  }
}

void CopyTruth::LookAtCopy(MemberId member, const Progress& now, store::RocksStore& store) {
  if (now.recovery > recovery_) NoteRecovered(now.recovery);
  const uint64_t hash = HashOf(store);
  hash_ = hash_ * 31 + hash + member;
  const auto [state, is_new] = states_.try_emplace(now, State{hash, member});
  if (state->second.hash != hash) {
    Fail(fmt::format("the copies of members {} and {} differ after entry {}", state->second.first,
                     member, now.applied));
  }
  if (is_new) LookAtRows(member, now, store);
}

void CopyTruth::LookAtRows(MemberId member, const Progress& now, store::RocksStore& store) {
  const auto fail = [&](std::string_view what) {
    Fail(fmt::format("the copy of member {} after entry {}: {}", member, now.applied, what));
  };
  struct Topic {
    store::TopicRow row{};
    core::Offset next = 0;
  };
  std::map<uint64_t, Topic> topics;
  ForEachRow(store, store.topics(), [&](std::string_view key, std::string_view value) {
    const auto id = store::DecodeTopicKey(key);
    if (!id) return;
    if (auto row = store::DecodeTopic(key, value)) return void(topics[*id].row = *std::move(row));
    fail("the row of a topic is damaged");
  });
  std::map<std::pair<std::string_view, core::Offset>, std::string> messages;
  // Payloads name their producer and sequence.
  std::set<std::string_view> once;
  ForEachRow(store, store.batches(), [&](std::string_view key, std::string_view value) {
    const auto batch = store::DecodeBatch(key, value);
    if (!batch) return fail("a batch is damaged");
    Topic& topic = topics[batch->head.topic];
    if (batch->head.base != topic.next) {
      fail(fmt::format("{} goes on at {} after {}", topic.row.name, batch->head.base, topic.next));
    }
    topic.next = batch->head.end();
    core::Offset offset = batch->head.base;
    wire::WireReader records(batch->records);
    uint32_t field = 0;
    wire::WireType type{};
    std::string_view bytes;
    wire::MessageView message;
    while (!records.done() && records.ReadTag(&field, &type) && records.ReadBytes(&bytes) &&
           wire::MessageView::Parse(bytes, &message)) {
      const auto place =
          messages.try_emplace({topic.row.name, offset++}, std::string(message.payload)).first;
      if (!once.insert(place->second).second) {
        fail(fmt::format("{} is there twice", message.payload));
      }
    }
    if (offset != topic.next) fail("a batch has another number of messages than it says");
  });
  std::set<std::pair<std::string_view, core::Epoch>> epochs;
  for (const auto& [id, topic] : topics) {
    epochs.emplace(topic.row.name, topic.row.epoch);
    for (const store::PastEpoch& past : topic.row.past) epochs.emplace(topic.row.name, past.epoch);
    const std::string key = store::EndKey(id);
    std::string value;
    const bool found = store.db().Get({}, store.topics(), key, &value).ok();
    const auto end = found ? store::DecodeEnd(key, value) : store::EndRow{};
    if (end && end->head == topic.next) continue;
    fail(fmt::format("{} does not end at {}", topic.row.name, topic.next));
  }
  for (const auto& [place, acknowledged] : acknowledged_) {
    if (acknowledged.at > now || acknowledged.may_be_lost) continue;
    const auto found = messages.find({place.topic, place.offset});
    const bool is_there = found != messages.end() && found->second == acknowledged.payload;
    if (is_there && epochs.contains({place.topic, place.epoch})) continue;
    fail(fmt::format("{} was acknowledged at {} of {}, and there is {}", acknowledged.payload,
                     place.offset, place.topic,
                     found == messages.end() ? "nothing" : found->second));
  }
}

}  // namespace belfry::sim
