// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/history_reader.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <utility>

#include "client-lib/src/gap_convert.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/record.h"
#include "client-lib/src/replay_progress.h"
#include "common/topic/topic.h"

namespace belfry::client {
namespace {

// Another node may answer; of what this one says, no other would say otherwise.
bool TryElsewhere(const FetchResult& result) {
  return result.messages == 0 && !result.next && result.found &&
         (result.error.code == Error::kConnectionLost || result.error.code == Error::kTimeout ||
          result.error.code == Error::kShuttingDown || result.error.code == Error::kNodeDrained ||
          result.error.code == Error::kNodeJoining);
}

// A run without messages: nothing is left before it. With a gap it stands before the first message.
// Or the answer to a count.
void NoteRemoved(const DeliverBatch& batch, const FetchGapVisitor& on_gap, FetchResult& result) {
  v1::MessageBatch wire;
  const std::string_view bytes = batch.frame.bytes;
  if (!wire.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  for (const v1::Run& run : wire.runs()) result.next = Position{run.epoch(), run.base_offset()};
  if (wire.has_values()) result.messages = wire.values();
  if (wire.has_gap() && on_gap) on_gap(GapFromWire(wire.gap()));
}

}  // namespace

HistoryReader::HistoryReader(std::vector<std::string> endpoints, std::unique_ptr<Fetcher> fetcher,
                             Endpoints discovered)
    : endpoints_(std::move(endpoints)),
      fetcher_(std::move(fetcher)),
      discovered_(std::move(discovered)) {}

FetchResult HistoryReader::Fetch(std::string_view topic, const std::vector<std::string>& keys,
                                 const FetchOptions& options, const Visitors& visitors,
                                 const std::string& first, const std::optional<Position>& before) {
  FetchResult result;
  if (options.start.kind() == Start::Kind::kResume) {
    result.error = MakeError(ErrorCode::kBadStart, "a fetch cannot start at a Resume position");
    return result;
  }
  v1::FetchRequest request;
  request.set_topic(std::string(topic));
  *request.mutable_from() = ReplayProgress(options.start).NextStart();
  request.set_to_offset(options.to_offset);
  request.set_max_messages(options.max_messages);
  request.set_max_bytes(options.max_bytes);
  for (const std::string& key : keys) request.add_keys(key);
  if (before) {
    request.mutable_before()->set_epoch(before->epoch);
    request.mutable_before()->set_offset(before->offset);
  }
  return Ask(request, options.patience, visitors, first);
}

FetchResult HistoryReader::Count(std::string_view topic, std::chrono::milliseconds patience,
                                 const std::string& first) {
  v1::FetchRequest request;
  request.set_topic(std::string(topic));
  request.set_count_values(true);
  // Brokers that cannot count either refuse this start, or send the values, which are counted here.
  request.mutable_from()->set_state(true);
  return Ask(request, patience, {[](const Message&) { return true; }, nullptr}, first);
}

FetchResult HistoryReader::Ask(const v1::FetchRequest& request, std::chrono::milliseconds patience,
                               const Visitors& visitors, const std::string& first) {
  FetchResult result;
  if (const Status valid = ValidateTopic(request.topic(), kTopicBytesMax); !valid.ok()) {
    result.error = MakeError(ErrorCode::kBadTopic, MessageOf(valid));
    return result;
  }
  for (const std::string& endpoint : EndpointsFrom(first)) {
    bool is_final = false;
    for (const auto connection : {Fetcher::Connection::kIdleOrNew, Fetcher::Connection::kNew}) {
      result = FetchResult();
      const auto call = fetcher_->Create(endpoint, request, connection, &result.error);
      if (call == nullptr) break;
      if (!Enter(call)) {
        result.error = MakeError(ErrorCode::kClientClosed);
        return result;
      }
      // A visitor may throw.
      absl::Cleanup abandon = [&] {
        call->Cancel();
        Leave(call);
      };
      result = Read(*call, patience, visitors);
      std::move(abandon).Cancel();
      Leave(call);
      is_final = !TryElsewhere(result);
      // Otherwise the node may be well, and only the old connection dead.
      if (is_final || !call->reused() || result.error.code != Error::kConnectionLost) break;
    }
    if (is_final) break;
  }
  MutexLock lock(mutex_);
  if (closed_ && !result.ok()) result.error = MakeError(ErrorCode::kClientClosed);
  return result;
}

std::vector<std::string> HistoryReader::EndpointsFrom(const std::string& first) const {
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

Error HistoryReader::Call(std::string_view method, const std::string& request,
                          std::chrono::milliseconds patience, const std::string& first) {
  Error error;
  for (const std::string& endpoint : EndpointsFrom(first)) {
    const auto call = fetcher_->CreateOther(endpoint, method, request, &error);
    if (call == nullptr) continue;
    if (!Enter(call)) return MakeError(ErrorCode::kClientClosed);
    FetchCall::Answer answer = call->Next(patience);
    Leave(call);
    error = std::move(answer.error);
    if (error.code != Error::kConnectionLost) break;
  }
  return error;
}

FetchResult HistoryReader::Read(FetchCall& call, std::chrono::milliseconds patience,
                                const Visitors& visitors) {
  FetchResult result;
  while (true) {
    FetchCall::Answer answer = call.Next(patience);
    if (!answer.batch) {
      result.error = std::move(answer.error);
      result.found = !answer.no_log;
      if (answer.no_log) result.error = Error();
      return result;
    }
    const auto batch = ParseMessageBatch(*std::move(answer.batch));
    if (batch == nullptr) {
      call.Cancel();
      result.error = MakeError(ErrorCode::kProtocolError,
                               "the broker sent a batch that this client cannot read");
      return result;
    }
    if (batch->records.empty()) NoteRemoved(*batch, visitors.on_gap, result);
    for (uint32_t i = 0; i < batch->records.size(); ++i) {
      const std::optional<Position>& position = batch->records[i].position;
      ++result.messages;
      if (position) result.next = Position{position->epoch, position->offset + 1};
      if (visitors.on_message(Message(RecordOf(batch, i)))) continue;
      call.Cancel();
      return result;
    }
  }
}

bool HistoryReader::Enter(const std::shared_ptr<FetchCall>& call) {
  MutexLock lock(mutex_);
  if (closed_) return false;
  running_.insert(call);
  return true;
}

void HistoryReader::Leave(const std::shared_ptr<FetchCall>& call) {
  MutexLock lock(mutex_);
  running_.erase(call);
}

void HistoryReader::Close() {
  MutexLock lock(mutex_);
  closed_ = true;
  for (const auto& call : running_) call->Cancel();
  fetcher_->Close();
}

}  // namespace belfry::client
