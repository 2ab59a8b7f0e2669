// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/remote_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <limits>
#include <memory>
#include <utility>
#include <vector>

#include "broker/core/broker.h"
#include "common/check.h"

namespace belfry::replicas {
namespace {

using core::ReplayTopic;
using peer::v1::LogsAnswer;
using peer::v1::LogsRequest;

ErrorCode ErrorOf(const LogsAnswer& answer) { return static_cast<ErrorCode>(answer.error()); }

// The same for all messages of an append.
std::vector<core::AppendPart> PartsOf(const std::vector<core::SequenceRun>& sequences,
                                      ErrorCode error) {
  std::vector<core::AppendPart> parts;
  for (const core::SequenceRun& run : sequences) parts.push_back({run.first, run.count, error});
  return parts;
}

// Whether they tell of each message of the append, once and in order.
bool Cover(const std::vector<core::AppendPart>& parts,
           const std::vector<core::SequenceRun>& sequences) {
  auto part = parts.begin();
  for (const core::SequenceRun& run : sequences) {
    uint64_t next = run.first;
    for (uint64_t left = run.count; left != 0; left -= part->count, next += part->count, ++part) {
      const bool fits = part != parts.end() && part->first_sequence == next && part->count != 0 &&
                        part->count <= left;
      if (!fits) return false;
    }
  }
  return part == parts.end();
}

core::Removed RemovedOf(const peer::v1::LogRemoved& from) {
  return {.first = {from.first_commit(), from.first_time()},
          .last = {from.last_commit(), from.last_time()},
          .since = from.since()};
}

core::SettledAppend SettledOf(const peer::v1::LogSettled& from) {
  core::SettledAppend settled{.epoch = from.epoch(),
                              .stored = from.stored(),
                              .replicated = from.replicated(),
                              .subscribers = from.subscribers(),
                              .nodes = from.nodes()};
  for (const peer::v1::LogSettled::Part& part : from.parts()) {
    settled.parts.push_back(
        {part.first_sequence(), part.count(), static_cast<ErrorCode>(part.error()), part.base()});
    if (part.has_sum()) settled.parts.back().sum = part.sum();
    if (part.idempotent()) {
      settled.parts.back().idempotency =
          part.duplicate() ? core::Idempotency::kDuplicate : core::Idempotency::kFirst;
    }
  }
  return settled;
}

}  // namespace

uint64_t RemoteLog::IdOf(uint64_t number) const {
  return uint64_t{group_} << kGroupShift | (number & ((uint64_t{1} << kGroupShift) - 1));
}

uint64_t RemoteLog::NextId() {
  return IdOf(node_.log_requests.fetch_add(1, std::memory_order_relaxed) + 1);
}

void RemoteLog::Add(LogRequest request) {
  const auto shared = std::make_shared<LogRequest>(std::move(request));
  node_.control(0,
                [this, shared](core::Broker&) { requests_.Add(std::move(*shared), clock_.Now()); });
}

void RemoteLog::Ask(LogRequest::Kind kind, LogsRequest request,
                    std::function<void(const LogsAnswer&)> done, Ref<const ReplayTopic> topic) {
  const uint64_t id = NextId();
  request.set_id(id);
  Add({id, kind, request.SerializeAsString(), std::move(done), std::move(topic)});
}

void RemoteLog::TakeOver(LogRequest request) {
  // The request keeps its number, and so its place among the others.
  request.id = IdOf(request.id);
  request.append.rerouted = true;
  if (!request.bytes.empty()) {
    LogsRequest asked;
    BELFRY_CHECK(asked.ParseFromString(request.bytes));
    asked.set_id(request.id);
    if (asked.has_append()) asked.mutable_append()->set_rerouted(true);
    if (asked.has_idempotent_append()) asked.mutable_idempotent_append()->set_rerouted(true);
    request.bytes = asked.SerializeAsString();
  }
  requests_.Add(std::move(request), clock_.Now());
}

// ---- appends

Ref<const ReplayTopic> RemoteLog::HandleOf(std::string_view topic) {
  return Ref<const ReplayTopic>::Adopt(new ReplayTopic(*this, std::string(topic), 0, 0));
}

void RemoteLog::Settle(const core::AppendOwner& owner, core::SettledAppend settled) {
  settled.waiter = owner.waiter;
  settled.bytes = owner.bytes;
  node_.control(owner.reactor, [settled = std::move(settled)](core::Broker& broker) {
    broker.OnSettled(settled);
  });
}

void RemoteLog::Append(core::Append append) {
  const size_t bytes = append.bytes();
  if (append_bytes_.fetch_add(bytes) > kAppendBytesMax) {
    append_bytes_.fetch_sub(bytes);
    return Settle(append.owner, {.parts = PartsOf(append.sequences, ErrorCode::kStoreBusy),
                                 .topic = append.topic});
  }
  LogRequest request;
  request.id = NextId();
  // The log knows a producer's messages again, and no others.
  request.kind =
      append.producer_id.empty() ? LogRequest::Kind::kChangeOnce : LogRequest::Kind::kChange;
  request.done = [this, bytes, owner = append.owner, topic = append.topic,
                  sequences = append.sequences](const LogsAnswer& answer) {
    append_bytes_.fetch_sub(bytes);
    ErrorCode error = ErrorOf(answer);
    if (error == ErrorCode::kNone) {
      core::SettledAppend settled = SettledOf(answer.settled());
      settled.topic = topic;
      if (Cover(settled.parts, sequences)) return Settle(owner, std::move(settled));
      error = ErrorCode::kOwnerLost;
    }
    Settle(owner, {.parts = PartsOf(sequences, error), .topic = topic});
  };
  request.topic = append.topic;
  request.tenure = append.tenure;
  request.append = std::move(append);
  // On this thread, for reactor 0 has more to do.
  if (!requests_.asks_own()) request.Encode();
  Add(std::move(request));
}

// ---- reading

void RemoteLog::Read(core::ReadRequest request, std::function<void(core::ReadAnswer)> done) {
  // Only the leader has the table of recent values.
  if (copies_ != nullptr && !request.values) {
    const auto on_read = [this, request, done](std::optional<core::ReadAnswer> found) {
      if (found) return done(*std::move(found));
      ReadThere(request, done);
    };
    if (copies_->ReadCopy(group_, request, on_read)) return;
  }
  ReadThere(std::move(request), std::move(done));
}

void RemoteLog::ReadThere(core::ReadRequest request, std::function<void(core::ReadAnswer)> done) {
  LogsRequest asked;
  peer::v1::LogRead& read = *asked.mutable_read();
  read.set_topic(request.topic->name());
  read.set_epoch(request.topic->epoch());
  read.set_from(request.from);
  read.set_to(request.to);
  read.set_bytes_max(static_cast<uint32_t>(request.bytes_max));
  read.set_skip_damaged(request.skip_damaged);
  read.set_values(request.values);
  for (const std::string& key : request.keys) read.add_keys(key);
  const Ref<const ReplayTopic> topic = request.topic;
  Ask(
      LogRequest::Kind::kQuestion, std::move(asked),
      [this, request = std::move(request), done = std::move(done)](const LogsAnswer& answer) {
        const ErrorCode error = ErrorOf(answer);
        done(error == ErrorCode::kNone ? ReadOf(request, answer.chunk())
                                       : core::ReadAnswer{.error = error});
      },
      topic);
}

core::ReadAnswer RemoteLog::ReadOf(const core::ReadRequest& request,
                                   const peer::v1::LogChunk& chunk) const {
  const ReplayTopic& topic = *request.topic;
  if (chunk.gone()) topic.Die();
  if (chunk.gone() && request.values) return {.error = ErrorCode::kNoKeys};
  topic.RaiseFloor(std::max(topic.floor(), chunk.floor()));
  topic.Commit(std::max(topic.head(), chunk.head()), topic.last_commit());
  core::ReadAnswer answer{
      .damaged_to = chunk.damaged_to(), .floor = topic.floor(), .head = topic.head()};
  answer.through = chunk.through();
  if (chunk.count() == 0) return answer;
  const std::string& bytes = chunk.messages();
  const uint64_t due = std::max({request.from, chunk.floor(), chunk.damaged_to()});
  const bool begins =
      request.values ? std::cmp_equal(chunk.offsets_size(), chunk.count()) : chunk.base() == due;
  const bool fits = begins && core::FramedBytesOf(bytes, chunk.count()) == bytes.size();
  if (!fits) return {.error = ErrorCode::kStoreDamaged};
  const Ref<core::RecordBatch> batch = core::RecordBatch::Make(
      request.topic, chunk.base(), chunk.count(), bytes.size(), &node_.memory);
  std::memcpy(batch->data(), bytes.data(), bytes.size());
  answer.floor = chunk.floor();
  answer.chunk = batch;
  answer.offsets.assign(chunk.offsets().begin(), chunk.offsets().end());
  return answer;
}

void RemoteLog::Locate(Ref<const ReplayTopic> topic, core::Landmark landmark,
                       std::function<void(ErrorCode, core::Offset)> done) {
  LogsRequest request;
  peer::v1::LogLocate& locate = *request.mutable_locate();
  locate.set_topic(topic->name());
  locate.set_epoch(topic->epoch());
  switch (landmark.kind) {
    case core::Landmark::Kind::kTime:
      locate.set_time(landmark.value);
      break;
    case core::Landmark::Kind::kCommit:
      locate.set_commit(landmark.value);
      break;
    case core::Landmark::Kind::kCommitBefore:
      locate.set_commit_before(landmark.value);
      break;
  }
  Ask(
      LogRequest::Kind::kQuestion, std::move(request),
      [topic, done = std::move(done)](const LogsAnswer& answer) {
        const peer::v1::LogPlace& place = answer.place();
        if (place.floor() > topic->floor()) {
          topic->RaiseFloor(place.floor(), RemovedOf(place.removed()));
        }
        done(ErrorOf(answer), answer.place().offset());
      },
      topic);
}

Ref<const ReplayTopic> RemoteLog::HandleOf(const peer::v1::LogListing::Log& log) {
  auto handle = Ref<const ReplayTopic>::Adopt(new ReplayTopic(
      *this, log.topic(), log.epoch(), log.store(), log.begin()));
  handle->SetMoved({log.moved().store(), log.moved().end(), log.moved().commit()});
  std::vector<core::PastEpoch> past;
  for (const auto& earlier : log.past()) past.push_back({earlier.epoch(), earlier.end()});
  handle->SetPast(past);
  if (log.floor() != 0) handle->RaiseFloor(log.floor(), RemovedOf(log.removed()));
  handle->Commit(log.head(), log.last_commit());
  handle->SetBytes(log.bytes());
  handle->SetValues(log.values());
  handle->SetValueBytes(log.value_bytes());
  if (log.forgotten()) handle->Forget();
  return handle;
}

Ref<const ReplayTopic> RemoteLog::Adopt(const ReplayTopic& topic) {
  auto handle = Ref<const ReplayTopic>::Adopt(new ReplayTopic(
      *this, topic.name(), topic.epoch(), topic.log().StoreOf(topic), topic.begin()));
  if (topic.forgotten()) handle->Forget();
  handle->SetMoved(topic.moved());
  handle->SetPast(topic.past());
  // In this order: see ReplayTopic.
  if (const core::Offset floor = topic.floor(); floor != 0) {
    handle->RaiseFloor(floor, topic.removed());
  }
  const core::Offset head = topic.head();
  handle->Commit(head, topic.last_commit());
  handle->SetBytes(topic.bytes());
  handle->SetValues(topic.values());
  handle->SetValueBytes(topic.value_bytes());
  return handle;
}

void RemoteLog::List(FilterView filter, const core::ReplayCatalog::Query& query,
                     std::function<void(core::ReplayCatalog::Listing)> done) {
  LogsRequest request;
  peer::v1::LogList& list = *request.mutable_list();
  list.set_kind(static_cast<uint32_t>(filter.kind));
  list.set_text(std::string(filter.text));
  list.set_positions_only(query.want == core::ReplayCatalog::Want::kPositions);
  list.set_for_reader(query.want == core::ReplayCatalog::Want::kForReader);
  if (query.page) {
    list.set_page_logs(query.page->logs);
    list.set_page_after(query.page->after);
  }
  for (const core::StorePosition& position : query.after) {
    peer::v1::LogListing::Store& store = *list.add_after();
    store.set_id(position.store);
    store.set_committed(position.sequence);
  }
  Ask(
      LogRequest::Kind::kList, std::move(request),
      [this, all = std::make_shared<core::ReplayCatalog::Listing>(),
       done = std::move(done)](const LogsAnswer& answer) {
        const peer::v1::LogListing& part = answer.listing();
        // Asked anew after a break, it begins anew.
        if (part.part() == 0) *all = {.error = ErrorOf(answer)};
        all->EndPageAt(part.page_through());
        if (part.has_coverage()) {
          all->coverage = {part.coverage().shards(), part.coverage().placement()};
        }
        all->AddMemorySince(part.memory_since_unix_us());
        for (const peer::v1::LogListing::Store& store : part.stores()) {
          all->committed.push_back({store.id(), store.committed()});
          if (store.serves()) all->serving.push_back(store.id());
        }
        for (const peer::v1::LogListing::Forgotten& one : part.forgotten()) {
          all->forgotten.push_back({one.store(), {one.commit(), one.time_unix_us()}, one.since()});
        }
        for (const peer::v1::LogListing::Takeover& one : part.takeovers()) {
          all->takeovers.push_back({one.store(), one.commit(), one.from()});
        }
        for (const peer::v1::LogListing::Log& log : part.logs()) {
          all->topics.push_back(HandleOf(log));
        }
        if (part.more()) return;
        done(std::move(*all));
      },
      // With its topic, the request ends as soon as the log moves to another place.
      filter.kind == FilterKind::kLiteral ? HandleOf(filter.text) : Ref<const ReplayTopic>());
}

void RemoteLog::Delete(std::string_view topic, std::function<void(Status)> done) {
  using core::ReplayCatalog;
  const auto ended = [](ErrorCode error) {
    return error == ErrorCode::kNone ? Status() : Unavailable(std::string(ErrorCodeText(error)));
  };
  // Which log is meant, so that it can be asked for again: the next one stays.
  List({FilterKind::kLiteral, topic}, ReplayCatalog::Want::kForReader,
       [this, ended, name = std::string(topic),
        done = std::move(done)](const ReplayCatalog::Listing& found) {
         if (found.error != ErrorCode::kNone) return done(ended(found.error));
         if (found.topics.empty()) {
           return done(
               NotFound(fmt::format("topic {} has no log; there is nothing to delete", name)));
         }
         LogsRequest request;
         request.mutable_deletion()->set_topic(name);
         request.mutable_deletion()->set_epoch(found.topics.front()->epoch());
         Ask(LogRequest::Kind::kChange, std::move(request),
             [ended, done](const LogsAnswer& answer) {
               if (Status status = ended(ErrorOf(answer)); !status.ok()) return done(status);
               const std::string& refusal = answer.deleted().refusal();
               done(refusal.empty() ? Status() : FailedPrecondition(refusal));
             });
       });
}

}  // namespace belfry::replicas
