// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/replica_reader.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/store/rocks/store_format.h"

namespace belfry::replicas {

using core::ReplayTopic;

void ReplicaReader::LearnNames() {
  constexpr int64_t kRowsPerLookup = 64;
  rows_until_reload_ -= kRowsPerLookup;
  const bool reloads = rows_until_reload_ <= 0;
  if (reloads) {
    ids_.clear();
    next_id_ = 0;
  }
  const std::unique_ptr<rocksdb::Iterator> row(
      store_.db().NewIterator(rocksdb::ReadOptions(), store_.topics()));
  for (row->Seek(store::SliceOf(store::TopicKey(next_id_))); row->Valid(); row->Next()) {
    const std::string_view key = store::ViewOf(row->key());
    const auto id = store::DecodeTopicKey(key);
    if (!id) break;
    if (auto topic = store::DecodeTopic(key, store::ViewOf(row->value()))) {
      ids_.insert_or_assign(std::move(topic->name), *id);
    }
    next_id_ = *id + 1;
    --rows_until_reload_;
  }
  if (reloads) rows_until_reload_ = std::ssize(ids_);
}

Ref<store::DiskTopic> ReplicaReader::Find(const ReplayTopic& topic) {
  const auto id = ids_.find(topic.name());
  if (id == ids_.end()) return {};
  const auto get = [&](const std::string& key) {
    std::string row;
    const rocksdb::Status got = store_.db().Get(rocksdb::ReadOptions(), store_.topics(), key, &row);
    return got.ok() ? std::optional(std::move(row)) : std::nullopt;
  };
  const std::string key = store::TopicKey(id->second);
  const std::string end_key = store::EndKey(id->second);
  // Read the end row first, so that all messages up to its head are readable.
  const auto end_row = get(end_key);
  const auto row = get(key);
  if (!row || !end_row) return {};
  const std::optional<store::TopicRow> log = store::DecodeTopic(key, *row);
  const std::optional<store::EndRow> end = store::DecodeEnd(end_key, *end_row);
  const bool same = log && end && log->name == topic.name() && log->epoch == topic.epoch() &&
                    log->settings.replay != core::ReplayKind::kNone;
  if (!same) return {};
  const core::Offset begin = log->past.empty() ? 0 : log->past.back().end;
  auto handle = Ref<const ReplayTopic>::Adopt(
      new ReplayTopic(face_, log->name, log->epoch, id->second, begin));
  // The reader does not report gaps in a dead topic as damage. Messages missing here may still be
  // on the leader.
  handle->Die();
  auto found = Ref<store::DiskTopic>::Adopt(new store::DiskTopic(handle, {}, log->past));
  handle->RaiseFloor(std::max(log->floor, topic.floor()));
  handle->Commit(end->head, end->commit);
  return found;
}

std::optional<core::ReadAnswer> ReplicaReader::Read(const core::ReadRequest& request) {
  Ref<store::DiskTopic> topic = Find(*request.topic);
  if (!topic) {
    LearnNames();
    topic = Find(*request.topic);
  }
  if (!topic || topic->handle->head() <= request.from) return std::nullopt;
  // Let the leader answer for messages that retention has removed.
  if (topic->handle->floor() > request.from) return std::nullopt;
  core::ReadRequest here = request;
  here.topic = topic->handle;
  topics_.FindOrAdd(topic->handle->name(), {}, [&] { return topic; });
  core::ReadAnswer answer = reader_.Read(here);
  topics_.Remove(topic->handle->name());
  if (answer.error != ErrorCode::kNone || !answer.chunk) return std::nullopt;
  answer.head = std::max(answer.head, request.topic->head());
  return answer;
}

}  // namespace belfry::replicas
