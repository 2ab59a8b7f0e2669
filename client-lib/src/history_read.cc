// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/history_read.h"

#include <algorithm>
#include <utility>

#include "client-lib/src/gap_convert.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/record.h"
#include "client-lib/src/replay_progress.h"
#include "common/topic/topic.h"

namespace belfry::client {
namespace {

// Returns true if another node may succeed. For other errors, all nodes would give the same answer.
bool TryElsewhere(const FetchResult& result) {
  return result.found &&
         (result.error.code == Error::kConnectionLost || result.error.code == Error::kTimeout ||
          result.error.code == Error::kShuttingDown || result.error.code == Error::kNodeDrained ||
          result.error.code == Error::kNodeJoining);
}

// Handles a batch without messages, which is the answer to a count, or has a run that says that
// nothing is left before it. A batch with a gap precedes the first message. Returns true if the
// batch has a gap.
bool HandleEmptyBatch(const DeliverBatch& batch, const FetchGapVisitor& on_gap,
                      FetchResult& result) {
  v1::MessageBatch wire;
  const std::string_view bytes = batch.frame.bytes;
  if (!wire.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return false;
  for (const v1::Run& run : wire.runs()) result.next = Position{run.epoch(), run.base_offset()};
  if (wire.has_values()) result.messages = wire.values();
  if (wire.has_gap() && on_gap) on_gap(GapFromWire(wire.gap()));
  return wire.has_gap();
}

ReadQuery QueryOf(std::string_view topic, std::chrono::milliseconds patience, std::string first) {
  ReadQuery query;
  query.patience = patience;
  query.first = std::move(first);
  query.request.set_topic(std::string(topic));
  if (const Status valid = ValidateTopic(topic, kTopicBytesMax); !valid.ok()) {
    query.wrong = MakeError(ErrorCode::kBadTopic, MessageOf(valid));
  }
  return query;
}

}  // namespace

ReadRoutes::ReadRoutes(std::vector<std::string> endpoints, std::unique_ptr<Fetcher> fetcher,
                       Endpoints discovered)
    : endpoints_(std::move(endpoints)),
      fetcher_(std::move(fetcher)),
      discovered_(std::move(discovered)) {}

std::vector<std::string> ReadRoutes::EndpointsFrom(const std::string& first) const {
  std::vector<std::string> order;
  if (!first.empty()) order.push_back(first);
  for (const std::string& endpoint : endpoints_) {
    if (endpoint != first) order.push_back(endpoint);
  }
  if (!discovered_) return order;
  for (std::string& endpoint : discovered_()) {
    if (std::ranges::count(order, endpoint) == 0) order.push_back(std::move(endpoint));
  }
  return order;
}

bool ReadRoutes::Enter(const std::shared_ptr<FetchCall>& call) {
  MutexLock lock(mutex_);
  if (closed_) return false;
  running_.insert(call);
  return true;
}

void ReadRoutes::Leave(const std::shared_ptr<FetchCall>& call) {
  MutexLock lock(mutex_);
  running_.erase(call);
}

void ReadRoutes::Close() {
  MutexLock lock(mutex_);
  closed_ = true;
  for (const auto& call : running_) call->Cancel();
  fetcher_->Close();
}

bool ReadRoutes::closed() const {
  MutexLock lock(mutex_);
  return closed_;
}

ReadQuery ReadQuery::OfFetch(std::string_view topic, const FetchOptions& options,
                             std::string first) {
  ReadQuery query = QueryOf(topic, options.timeout, std::move(first));
  if (options.start.kind() == Start::Kind::kResume) {
    query.wrong = MakeError(ErrorCode::kBadStart, "a fetch cannot start at a Resume position");
    return query;
  }
  v1::FetchRequest& request = query.request;
  *request.mutable_from() = ReplayProgress(options.start).NextStart();
  request.set_to_offset(options.to_offset);
  request.set_max_messages(options.max_messages);
  request.set_max_bytes(options.max_bytes);
  for (const std::string& key : options.keys) request.add_keys(key);
  if (options.before) {
    request.mutable_before()->set_epoch(options.before->epoch);
    request.mutable_before()->set_offset(options.before->offset);
  }
  return query;
}

ReadQuery ReadQuery::OfCount(std::string_view topic, std::chrono::milliseconds patience,
                             std::string first) {
  ReadQuery query = QueryOf(topic, patience, std::move(first));
  query.request.set_count_values(true);
  query.request.mutable_from()->set_state(true);
  return query;
}

HistoryRead::HistoryRead(ReadRoutes& routes, ReadQuery query, Fetcher::Reader reader,
                         Visitors visitors)
    : routes_(routes), query_(std::move(query)), reader_(reader), visitors_(visitors) {}

HistoryRead::~HistoryRead() {
  if (call_ == nullptr) return;
  call_->Cancel();
  routes_.Leave(call_);
}

bool HistoryRead::Begin() {
  result_.error = query_.wrong;
  if (query_.wrong) return false;
  endpoints_ = routes_.EndpointsFrom(query_.first);
  return CallNextNode();
}

bool HistoryRead::CallNextNode() {
  for (; next_endpoint_ < endpoints_.size(); ++next_endpoint_) {
    result_ = FetchResult();
    const auto connection = std::exchange(connection_, Fetcher::Connection::kIdleOrNew);
    auto call = routes_.fetcher().Create(endpoints_[next_endpoint_], query_.request, connection,
                                         reader_, &result_.error);
    if (call == nullptr) continue;
    if (!routes_.Enter(call)) {
      result_.error = MakeError(ErrorCode::kClientClosed);
      return false;
    }
    call_ = std::move(call);
    return true;
  }
  return false;
}

bool HistoryRead::Take(FetchCall::Answer answer) {
  if (answer.batch) {
    if (Visit(*std::move(answer.batch))) return true;
    call_->Cancel();
  } else {
    result_.found = !answer.no_log;
    if (!answer.no_log) result_.error = std::move(answer.error);
  }
  const bool reused = call_->reused();
  routes_.Leave(std::exchange(call_, nullptr));
  // A node that stops may close the connection between a key's entry and the end of the call.
  const bool has_entry =
      has_visited_ && query_.request.keys_size() == 1 && query_.request.from().state();
  if (has_entry && result_.error.code == Error::kConnectionLost) result_.error = Error();
  if (has_visited_ || has_gap_ || !TryElsewhere(result_)) return false;
  if (reused && result_.error.code == Error::kConnectionLost) {
    // The node may be healthy, and only the reused connection broken.
    connection_ = Fetcher::Connection::kNew;
  } else {
    ++next_endpoint_;
  }
  return CallNextNode();
}

bool HistoryRead::Visit(FrameBytes bytes) {
  const auto batch = ParseMessageBatch(std::move(bytes));
  if (batch == nullptr) {
    result_.error = MakeError(ErrorCode::kProtocolError,
                              "the broker sent a batch that this client cannot read");
    return false;
  }
  if (batch->records.empty())
    has_gap_ = HandleEmptyBatch(*batch, visitors_.on_gap, result_) || has_gap_;
  for (uint32_t i = 0; i < batch->records.size(); ++i) {
    const Record& record = batch->records[i];
    ++result_.messages;
    if (record.position) result_.next = {record.position->epoch, record.position->offset + 1};
    has_visited_ = true;
    if (!visitors_.on_message(Message(RecordOf(batch, i)))) return false;
  }
  return true;
}

FetchResult HistoryRead::TakeResult() {
  if (!result_.ok() && !query_.wrong && routes_.closed()) {
    result_.error = MakeError(ErrorCode::kClientClosed);
  }
  return std::move(result_);
}

}  // namespace belfry::client
