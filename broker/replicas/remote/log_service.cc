// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/log_service.h"

#include <algorithm>

#include "broker/core/message/record.h"
#include "broker/replicas/remote/remote_log.h"
#include "common/topic/filter.h"

namespace belfry::replicas {
namespace {

using core::ReplayCatalog;
using peer::v1::LogsAnswer;

// Enough to keep the disk busy while the last chunk is on the wire.
constexpr size_t kReadsAtOnce = 4;
// Of a listing, and of one turn: some 500 KiB with long names.
constexpr size_t kLogsPerPart = 1024;

// `topic`: its floor was read before.
void SetRemoved(const core::ReplayTopic& topic, peer::v1::LogRemoved& out) {
  const core::Removed removed = topic.removed();
  out.set_first_commit(removed.first.commit);
  out.set_first_time(removed.first.time_unix_us);
  out.set_last_commit(removed.last.commit);
  out.set_last_time(removed.last.time_unix_us);
  out.set_since(removed.since);
}

Status Malformed() { return InvalidArgument("malformed log request from a peer"); }

}  // namespace

class LogService::Appending final : public core::AppendWaiter {
 public:
  Appending(LogService& service, uint64_t request, bool replicated)
      : service_(service),
        request_(request),
        replicated_(replicated),
        key_(service.broker_.AddWaiter(*this)) {}
  ~Appending() override { service_.broker_.RemoveWaiter(key_); }

  uint64_t key() const { return key_; }
  // What is stored has copies.
  bool replicated() const { return replicated_; }
  // The last thing that happens to it.
  void OnSettled(const core::SettledAppend& settled) override {
    service_.OnSettled(request_, settled);
  }

 private:
  LogService& service_;
  const uint64_t request_;
  const bool replicated_;
  const uint64_t key_;
};

LogService::LogService(core::Broker& broker, core::ReplayCatalog& own, Asker& asker)
    : broker_(broker), own_(own), asker_(asker) {}

LogService::~LogService() = default;

template <class Function>
auto LogService::AtHome(Function function) {
  return [&node = broker_.node(), reactor = broker_.self(), self = std::weak_ptr(self_),
          function = std::move(function)](auto... answer) {
    node.control(reactor, [self, function, ... answer = std::move(answer)](core::Broker&) {
      if (const auto service = self.lock()) function(**service, answer...);
    });
  };
}

Status LogService::OnRequest(std::string_view message) {
  peer::v1::LogsRequest request;
  if (!request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return Malformed();
  }
  const uint64_t id = request.id();
  switch (request.request_case()) {
    case peer::v1::LogsRequest::kAppend:
    case peer::v1::LogsRequest::kIdempotentAppend:
      return OnAppend(request);
    case peer::v1::LogsRequest::kRead:
      reads_.emplace_back(id, std::move(*request.mutable_read()));
      return {};
    case peer::v1::LogsRequest::kLocate:
      Locate(id, request.locate());
      return {};
    case peer::v1::LogsRequest::kList:
      return List(id, request.list());
    case peer::v1::LogsRequest::kDeletion:
      Delete(id, request.deletion());
      return {};
    case peer::v1::LogsRequest::REQUEST_NOT_SET:
      Refuse(id, ErrorCode::kUnsupported);
      return {};
  }
  return {};
}

// ---- answers

void LogService::Answer(uint64_t id, LogsAnswer& answer) {
  answer.set_id(id);
  answers_.push_back(std::move(answer));
}

void LogService::Refuse(uint64_t id, ErrorCode error) {
  LogsAnswer answer;
  answer.set_error(static_cast<uint32_t>(error));
  Answer(id, answer);
}

void LogService::EndTurn() {
  size_t listed = 0;
  const auto may_list = [&] { return !lists_.empty() && listed < kLogsPerPart; };
  while (asker_.takes_answers() && (!answers_.empty() || may_list())) {
    // In turn: an outcome does not wait for the end of a long list, nor that for all outcomes.
    if (!answers_.empty()) {
      LogsAnswer answer = std::move(answers_.front());
      answers_.pop_front();
      asker_.OnAnswer(std::move(answer));
    }
    if (!may_list()) continue;
    LogsAnswer part = NextPart();
    listed += static_cast<size_t>(part.listing().logs_size());
    asker_.OnAnswer(std::move(part));
  }
  // The rest follows in another turn.
  if (!lists_.empty() && !may_list()) broker_.node().control(broker_.self(), [](core::Broker&) {});
  while (answers_.empty() && reading_ < kReadsAtOnce && !reads_.empty()) {
    const auto [id, read] = std::move(reads_.front());
    reads_.pop_front();
    Read(id, read);
  }
}

// ---- appends

Status LogService::OnAppend(const peer::v1::LogsRequest& request) {
  const peer::v1::LogAppend& append =
      request.has_append() ? request.append() : request.idempotent_append();
  core::Append wanted;
  wanted.producer_id = append.producer_id();
  wanted.may_be_resent = append.may_be_resent();
  wanted.rerouted = append.rerouted();
  wanted.abandoned_through = append.abandoned_through();
  uint64_t count = 0;
  for (const peer::v1::LogSequences& run : append.sequences()) {
    wanted.sequences.push_back({run.first(), run.count()});
    count += run.count();
  }
  if (count != static_cast<uint64_t>(append.records_size()) || count == 0) return Malformed();
  std::vector<core::IdempotencyKey>& keys = wanted.idempotency_keys;
  for (const peer::v1::LogIdempotencyKey& told : append.idempotency_keys()) {
    core::IdempotencyKey key{.record = told.record(),
                             .is_chosen = told.is_chosen(),
                             .restored = wire::RestoredKey::Decode(told.restored())};
    const bool is_in_order =
        key.record < count && (keys.empty() || key.record > keys.back().record);
    if (!is_in_order || told.name().size() != key.name.size()) return Malformed();
    std::ranges::copy(told.name(), key.name.begin());
    if (told.alias().size() == key.name.size()) {
      std::ranges::copy(told.alias(), key.alias.emplace().begin());
    }
    keys.push_back(key);
  }
  const auto is_large = [](const std::string& bytes) {
    return bytes.size() > core::kSmallPayloadBytesMax;
  };
  if (broker_.memory_level() >= core::MemoryLevel::kRefuseLargePublishes &&
      std::ranges::any_of(append.records(), is_large)) {
    Refuse(request.id(), ErrorCode::kNodeMemory);
    return {};
  }
  for (const std::string& bytes : append.records()) {
    Ref<core::Record> record = core::Record::Copy(bytes, {.budget = &broker_.node().memory});
    if (!record || record->topic() != append.topic()) return Malformed();
    wanted.records.push_back(std::move(record));
  }
  Append(request.id(), std::move(wanted),
         {.term = request.term(), .served = request.served(), .again = request.again()});
  return {};
}

void LogService::Append(uint64_t id, core::Append append, ReplayCatalog::Route route) {
  broker_.node().NotePublish();
  route.copies = RemoteLog::GroupOf(id) != 0;
  const ReplayCatalog::Entry entry = own_.OpenFor(append.records.front()->topic(), route);
  if (entry.error != ErrorCode::kNone) return Refuse(id, entry.error);
  if (!entry.topic && !append.idempotency_keys.empty()) {
    return Refuse(id, ErrorCode::kNoIdempotency);
  }
  if (!entry.topic) return PassOn(id, append);
  // One that is there is of a log that has moved away and come back meanwhile: the log knows the
  // messages again.
  std::unique_ptr<Appending>& waiter = appending_[id];
  waiter = std::make_unique<Appending>(*this, id, route.copies && !entry.in_memory);
  append.topic = entry.topic;
  // A former home forwards it to the leader.
  if (!route.copies && entry.replicas != 1) append.rerouted = true;
  append.owner = {broker_.self(), waiter->key()};
  entry.topic->log().Append(std::move(append));
}

void LogService::PassOn(uint64_t id, const core::Append& append) {
  LogsAnswer answer;
  peer::v1::LogSettled& told = *answer.mutable_settled();
  for (const Ref<core::Record>& record : append.records) {
    const core::PublishOutcome outcome = broker_.PassOn(*record);
    told.set_subscribers(outcome.subscribers);
    told.set_nodes(outcome.nodes);
  }
  for (const core::SequenceRun& run : append.sequences) {
    peer::v1::LogSettled::Part& part = *told.add_parts();
    part.set_first_sequence(run.first);
    part.set_count(run.count);
  }
  Answer(id, answer);
}

void LogService::OnSettled(uint64_t id, const core::SettledAppend& settled) {
  LogsAnswer answer;
  peer::v1::LogSettled& told = *answer.mutable_settled();
  told.set_epoch(settled.epoch);
  told.set_stored(settled.stored);
  told.set_subscribers(settled.subscribers);
  told.set_nodes(settled.nodes);
  told.set_replicated(appending_.at(id)->replicated());
  for (const core::AppendPart& part : settled.parts) {
    peer::v1::LogSettled::Part& one = *told.add_parts();
    one.set_first_sequence(part.first_sequence);
    one.set_count(part.count);
    one.set_error(static_cast<uint32_t>(part.error));
    one.set_base(part.base);
    if (part.sum) one.set_sum(*part.sum);
    one.set_idempotent(part.idempotency != core::Idempotency::kNone);
    one.set_duplicate(part.idempotency == core::Idempotency::kDuplicate);
  }
  Answer(id, answer);
  appending_.erase(id);
}

// ---- reading

ReplayCatalog::Entry LogService::Find(uint64_t id, const std::string& topic) const {
  ReplayCatalog::Entry entry = own_.Find(topic);
  const bool as_asked = (entry.replicas != 1) == (RemoteLog::GroupOf(id) != 0);
  return as_asked || !entry.replay ? entry : ReplayCatalog::Entry{.error = ErrorCode::kOwnerAway};
}

ReplayCatalog::Entry LogService::Find(uint64_t id, const std::string& topic,
                                      core::Epoch epoch) const {
  ReplayCatalog::Entry entry = Find(id, topic);
  if (entry.topic && entry.topic->epoch() != epoch) entry.topic = {};
  return entry;
}

void LogService::Read(uint64_t id, const peer::v1::LogRead& read) {
  const ReplayCatalog::Entry entry = Find(id, read.topic(), read.epoch());
  if (entry.error != ErrorCode::kNone) return Refuse(id, ErrorCode::kOwnerAway);
  const Ref<const core::ReplayTopic>& topic = entry.topic;
  if (!topic) {
    LogsAnswer answer;
    answer.mutable_chunk()->set_gone(true);
    return Answer(id, answer);
  }
  ++reading_;
  topic->log().Read({.topic = topic,
                     .from = read.from(),
                     .to = read.to(),
                     .bytes_max = read.bytes_max(),
                     .skip_damaged = read.skip_damaged(),
                     .values = read.values(),
                     .keys = {read.keys().begin(), read.keys().end()}},
                    AtHome([id](LogService& service, const core::ReadAnswer& found) {
                      --service.reading_;
                      if (found.error != ErrorCode::kNone) return service.Refuse(id, found.error);
                      LogsAnswer answer;
                      peer::v1::LogChunk& chunk = *answer.mutable_chunk();
                      chunk.set_floor(found.floor);
                      chunk.set_head(found.head);
                      chunk.set_damaged_to(found.damaged_to);
                      chunk.set_through(found.through);
                      chunk.mutable_offsets()->Add(found.offsets.begin(), found.offsets.end());
                      if (found.chunk) {
                        const std::string_view bytes = found.chunk->bytes();
                        chunk.set_base(found.chunk->base());
                        chunk.set_count(found.chunk->count());
                        chunk.set_messages(bytes.data(), bytes.size());
                      }
                      service.Answer(id, answer);
                    }));
}

void LogService::Locate(uint64_t id, const peer::v1::LogLocate& locate) {
  const Ref<const core::ReplayTopic> topic = Find(id, locate.topic(), locate.epoch()).topic;
  // It begins anew, in the log that is there now.
  if (!topic) return Refuse(id, ErrorCode::kOwnerAway);
  core::Landmark landmark{core::Landmark::Kind::kCommit, locate.commit()};
  if (locate.has_time()) landmark = {core::Landmark::Kind::kTime, locate.time()};
  if (locate.has_commit_before()) {
    landmark = {core::Landmark::Kind::kCommitBefore, locate.commit_before()};
  }
  topic->log().Locate(
      topic, landmark,
      AtHome([id, topic](LogService& service, ErrorCode error, core::Offset offset) {
        if (error != ErrorCode::kNone) return service.Refuse(id, error);
        LogsAnswer answer;
        answer.mutable_place()->set_offset(offset);
        answer.mutable_place()->set_floor(topic->floor());
        SetRemoved(*topic, *answer.mutable_place()->mutable_removed());
        service.Answer(id, answer);
      }));
}

ErrorCode LogService::WhyNotListed(uint64_t id, const Filter& filter) const {
  // A store that is offline has logs nevertheless.
  return filter.kind == FilterKind::kLiteral ? Find(id, filter.text).error : own_.health();
}

Status LogService::List(uint64_t id, const peer::v1::LogList& list) {
  const Filter filter(static_cast<FilterKind>(list.kind()), list.text());
  if (list.kind() > static_cast<uint32_t>(kLastFilterKind)) return Malformed();
  if (const ErrorCode error = WhyNotListed(id, filter); error != ErrorCode::kNone) {
    Refuse(id, error);
    return {};
  }
  using Want = ReplayCatalog::Want;
  ReplayCatalog::Query query(list.for_reader() ? Want::kForReader : Want::kLogs);
  if (list.positions_only()) query.want = Want::kPositions;
  for (const auto& store : list.after()) query.after.push_back({store.id(), store.committed()});
  if (list.page_logs() != 0) query.page = {list.page_after(), list.page_logs()};
  own_.List(filter, std::move(query),
            AtHome([id, filter](LogService& service, const ReplayCatalog::Listing& listing) {
              service.OnListed(id, filter, listing);
            }));
  return {};
}

void LogService::Delete(uint64_t id, const peer::v1::LogDeletion& deletion) {
  const ReplayCatalog::Entry entry = Find(id, deletion.topic());
  if (entry.error != ErrorCode::kNone) return Refuse(id, entry.error);
  // It is gone already, and another one is there. A topic without a log may have been forgotten.
  if (entry.topic ? entry.topic->epoch() != deletion.epoch() : entry.in_memory || !entry.replay) {
    LogsAnswer answer;
    answer.mutable_deleted();
    return Answer(id, answer);
  }
  own_.Delete(deletion.topic(), AtHome([id](LogService& service, const Status& status) {
                LogsAnswer answer;
                const bool is_gone = status.ok() || status.code() == StatusCode::kNotFound;
                answer.mutable_deleted()->set_refusal(is_gone ? "" : MessageOf(status));
                service.Answer(id, answer);
              }));
}

void LogService::OnListed(uint64_t id, const Filter& filter,
                          const ReplayCatalog::Listing& listing) {
  // A log that has moved away since the request would look like a topic without one.
  const ErrorCode error =
      listing.error != ErrorCode::kNone ? listing.error : WhyNotListed(id, filter);
  if (error != ErrorCode::kNone) return Refuse(id, error);
  lists_.push_back({.id = id, .listing = listing});
}

LogsAnswer LogService::NextPart() {
  Listed& listed = lists_.front();
  LogsAnswer answer;
  answer.set_id(listed.id);
  peer::v1::LogListing& told = *answer.mutable_listing();
  told.set_part(listed.parts_told++);
  told.set_memory_since_unix_us(listed.listing.memory_since_unix_us);
  told.set_page_through(std::exchange(listed.listing.page_through, {}));
  for (const core::StorePosition& committed : std::exchange(listed.listing.committed, {})) {
    peer::v1::LogListing::Store& store = *told.add_stores();
    store.set_id(committed.store);
    store.set_committed(committed.sequence);
    store.set_serves(std::ranges::count(listed.listing.serving, committed.store) != 0);
  }
  for (const core::Forgotten& forgotten : std::exchange(listed.listing.forgotten, {})) {
    peer::v1::LogListing::Forgotten& one = *told.add_forgotten();
    one.set_store(forgotten.store);
    one.set_commit(forgotten.last.commit);
    one.set_time_unix_us(forgotten.last.time_unix_us);
    one.set_since(forgotten.since);
  }
  for (const core::Takeover& takeover : std::exchange(listed.listing.takeovers, {})) {
    peer::v1::LogListing::Takeover& one = *told.add_takeovers();
    one.set_store(takeover.store);
    one.set_commit(takeover.commit);
    one.set_from(takeover.from);
  }
  if (const auto coverage = std::exchange(listed.listing.coverage, std::nullopt)) {
    told.mutable_coverage()->set_shards(coverage->shards);
    told.mutable_coverage()->set_placement(coverage->placement);
  }
  const auto& topics = listed.listing.topics;
  const size_t end = std::min(listed.topics_told + kLogsPerPart, topics.size());
  for (size_t& next = listed.topics_told; next < end; ++next) {
    const core::ReplayTopic& topic = *topics[next];
    peer::v1::LogListing::Log& log = *told.add_logs();
    log.set_topic(topic.name());
    log.set_epoch(topic.epoch());
    log.set_store(topic.log().StoreOf(topic));
    // In this order: see ReplayTopic.
    log.set_forgotten(topic.forgotten());
    log.set_floor(topic.floor());
    log.set_head(topic.head());
    log.set_last_commit(topic.last_commit());
    log.set_bytes(topic.bytes());
    log.set_values(topic.values());
    log.set_value_bytes(topic.value_bytes());
    log.set_begin(topic.begin());
    SetRemoved(topic, *log.mutable_removed());
    for (const core::PastEpoch& earlier : topic.past()) {
      peer::v1::LogListing::Past& past = *log.add_past();
      past.set_epoch(earlier.epoch);
      past.set_end(earlier.end);
    }
    if (const core::Moved& moved = topic.moved(); moved.store != 0) {
      log.mutable_moved()->set_store(moved.store);
      log.mutable_moved()->set_end(moved.end);
      log.mutable_moved()->set_commit(moved.commit);
    }
  }
  told.set_more(end < topics.size());
  if (!told.more()) lists_.pop_front();
  return answer;
}

}  // namespace belfry::replicas
