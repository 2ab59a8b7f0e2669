// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/remote/log_requests.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "common/check.h"
#include "common/error_code.h"

namespace belfry::replicas {
namespace {

// As fields of a peer.v1.LogsRequest.
std::string Encoded(const core::ReplayCatalog::Route& route) {
  peer::v1::LogsRequest request;
  request.set_term(route.term);
  request.set_served(route.served);
  request.set_again(route.again);
  return request.SerializeAsString();
}

}  // namespace

void LogRequest::Encode() {
  if (!bytes.empty()) return;
  peer::v1::LogsRequest request;
  request.set_id(id);
  peer::v1::LogAppend& asked = append.idempotency_keys.empty()
                                   ? *request.mutable_append()
                                   : *request.mutable_idempotent_append();
  asked.set_topic(topic->name());
  asked.set_producer_id(append.producer_id);
  asked.set_may_be_resent(append.may_be_resent);
  asked.set_rerouted(append.rerouted);
  asked.set_abandoned_through(append.abandoned_through);
  for (const core::SequenceRun& run : append.sequences) {
    peer::v1::LogSequences& sequences = *asked.add_sequences();
    sequences.set_first(run.first);
    sequences.set_count(run.count);
  }
  for (const Ref<core::Record>& record : append.records) {
    asked.add_records(record->bytes().data(), record->bytes().size());
  }
  for (const core::IdempotencyKey& key : append.idempotency_keys) {
    peer::v1::LogIdempotencyKey& told = *asked.add_idempotency_keys();
    told.set_record(key.record);
    told.set_name(key.name.data(), key.name.size());
    told.set_is_chosen(key.is_chosen);
    if (key.alias) told.set_alias(key.alias->data(), key.alias->size());
    if (key.restored) told.set_restored(key.restored->Encode());
  }
  bytes = request.SerializeAsString();
  append = {};
}

void LogRequests::GiveUp(const Open& open) {
  const bool may_be_done = open.times_sent != 0 && open.request.changes();
  peer::v1::LogsAnswer answer;
  answer.set_id(open.request.id);
  answer.set_error(
      static_cast<uint32_t>(may_be_done ? ErrorCode::kOwnerLost : ErrorCode::kOwnerAway));
  open.request.done(answer);
}

void LogRequests::Doubt(peer::v1::LogsAnswer& answer) {
  constexpr auto kUnknown = static_cast<uint32_t>(ErrorCode::kOwnerLost);
  if (answer.error() != 0) answer.set_error(kUnknown);
  if (!answer.has_settled()) return;
  for (peer::v1::LogSettled::Part& part : *answer.mutable_settled()->mutable_parts()) {
    if (part.error() != 0) part.set_error(kUnknown);
  }
}

// Nothing of it was done there, nor will be.
bool LogRequests::IsAway(const peer::v1::LogsAnswer& answer) {
  constexpr auto kAway = static_cast<uint32_t>(ErrorCode::kOwnerAway);
  const auto& parts = answer.settled().parts();
  return answer.error() == kAway || (!parts.empty() && parts[0].error() == kAway);
}

bool LogRequests::IsLost(const peer::v1::LogsAnswer& answer) {
  constexpr auto kLost = static_cast<uint32_t>(ErrorCode::kOwnerLost);
  const auto& parts = answer.settled().parts();
  return !parts.empty() && parts[0].error() == kLost;
}

void LogRequests::MoveOn() {
  std::vector<LogRequest> moved;
  for (auto each = open_.begin(); each != open_.end();) {
    const auto open = each++;
    if (HasMoved(open->second)) moved.push_back(std::move(open_.extract(open).mapped().request));
  }
  for (LogRequest& request : moved) places_->Move(std::move(request));
}

void LogRequests::Add(LogRequest request, Instant now) {
  if (places_ != nullptr) places_->OnNewRequest();
  const uint64_t id = request.id;
  const auto added = open_.emplace(id, Open{std::move(request)}).first;
  // Who made it may have had the old settings. Those that wait here for the same log go first.
  if (HasMoved(added->second)) return MoveOn();
  if (gone(now)) return GiveUp(open_.extract(added).mapped());
  const auto place =
      std::find_if(unsent_.rbegin(), unsent_.rend(), [id](uint64_t before) { return before < id; });
  unsent_.insert(place.base(), id);
}

void LogRequests::OnUp(LogsAt at, const core::ReplayCatalog::Route& route) {
  at_ = at;
  asks_own_ = std::holds_alternative<LogService*>(at);
  reached_ = true;
  far_ = !asks_own_ && std::get<cluster::PeerConnection*>(at)->far();
  tenure_ = asks_own_ ? route.term + 1 : 0;
  if (route.term != route_.term || route.served != route_.served) ++routes_;
  route_ = route;
  unsent_.clear();
  for (const auto& [id, open] : open_) unsent_.push_back(id);
}

void LogRequests::OnDown(Instant now) {
  if (!up()) return;
  Disconnect(now);
  if (!awaits_until_) GiveUpUnrepeatable();
}

void LogRequests::OnPaused(Instant now) {
  if (!up()) return;
  Disconnect(now);
  if (!awaits_until_) awaits_until_ = now + std::chrono::seconds(2);
}

void LogRequests::StopAwaiting() {
  if (std::exchange(awaits_until_, std::nullopt)) GiveUpUnrepeatable();
}

void LogRequests::Disconnect(Instant now) {
  at_.reset();
  asks_own_ = reached_ = false;
  tenure_ = 0;
  down_since_ = now;
}

void LogRequests::GiveUpUnrepeatable() {
  std::erase_if(open_, [](const auto& each) {
    const Open& open = each.second;
    const bool once = open.request.kind == LogRequest::Kind::kChangeOnce;
    const bool over = open.times_sent >= (once ? 1 : kSendsMax);
    if (over) GiveUp(open);
    return over;
  });
}

Status LogRequests::OnAnswer(std::string_view message) {
  peer::v1::LogsAnswer answer;
  if (!answer.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return InvalidArgument("malformed log response from a peer");
  }
  return OnAnswer(std::move(answer));
}

Status LogRequests::OnAnswer(peer::v1::LogsAnswer answer) {
  const auto found = open_.find(answer.id());
  if (found == open_.end() || found->second.times_sent == 0) {
    // The last leader may answer after the next one.
    if (moves_) return {};
    return InvalidArgument("unsolicited log response from a peer");
  }
  if (IsAway(answer) && found->second.times_sent == 1) {
    found->second.times_sent = 0;
    if (HasMoved(found->second)) {
      places_->Move(std::move(open_.extract(found).mapped().request));
      return {};
    }
  }
  if (moves_ && (IsAway(answer) || IsLost(answer))) {
    found->second.refused = true;
    return {};
  }
  if (answer.listing().more()) {
    const LogRequest& request = found->second.request;
    if (request.kind != LogRequest::Kind::kList) {
      return InvalidArgument(
          "a peer sent a multi-part log response where a single response was expected");
    }
    request.done(answer);
  } else {
    const Open open = std::move(open_.extract(found).mapped());
    if (open.times_sent > 1 && open.request.changes()) Doubt(answer);
    open.request.done(answer);
  }
  return {};
}

bool LogRequests::TakesRequests() const {
  if (!up()) return false;
  if (const auto* const own = std::get_if<LogService*>(&*at_)) return (*own)->takes_requests();
  return std::get<cluster::PeerConnection*>(*at_)->writable(cluster::PeerStream::kLogs);
}

void LogRequests::EndTurn() {
  if (awaits_until_) {
    const auto is_in_flight = [](const auto& each) {
      const Open& open = each.second;
      return open.request.changes() && open.times_sent != 0 && !open.refused;
    };
    if (std::ranges::any_of(open_, is_in_flight)) return;
    StopAwaiting();
  }
  while (!unsent_.empty() && TakesRequests()) {
    const auto found = open_.find(unsent_.front());
    unsent_.pop_front();
    if (found == open_.end()) continue;
    const uint64_t tenure = found->second.request.tenure;
    tenure == 0 || tenure == tenure_ ? Send(found->second) : GiveUp(open_.extract(found).mapped());
  }
}

void LogRequests::Send(Open& open) {
  LogRequest& request = open.request;
  core::ReplayCatalog::Route route = route_;
  route.again = open.times_sent != 0 && open.sent_by != routes_;
  open.sent_by = routes_;
  open.refused = false;
  open.refused_since.reset();
  const bool is_first = open.times_sent++ == 0;
  auto* const own = std::get_if<LogService*>(&*at_);
  if (own != nullptr && is_first && request.bytes.empty()) {
    return (*own)->Append(request.id, request.append, route);
  }
  // Also for this node: a log that was given the records before may still place them.
  request.Encode();
  const std::string fields = Encoded(route);
  if (own != nullptr) {
    // Made by this very process.
    BELFRY_CHECK((*own)->OnRequest(request.bytes + fields).ok());
    return;
  }
  rpc::ByteChain& message = std::get<cluster::PeerConnection*>(*at_)->StartMessage(
      cluster::PeerStream::kLogs, request.bytes.size() + fields.size());
  message.Append(request.bytes);
  message.Append(fields);
}

void LogRequests::Tick(Instant now) {
  if (awaits_until_ && now >= *awaits_until_) StopAwaiting();
  std::vector<Open> refused;
  for (auto each = open_.begin(); each != open_.end();) {
    Open& open = each->second;
    if (open.refused && !open.refused_since) open.refused_since = now;
    if (open.refused && now - *open.refused_since >= patience_) {
      refused.push_back(std::move(open));
      each = open_.erase(each);
    } else {
      ++each;
    }
  }
  for (const Open& open : refused) GiveUp(open);
  if (!gone(now) || open_.empty()) return;
  unsent_.clear();
  for (const auto& [id, open] : std::exchange(open_, {})) GiveUp(open);
}

}  // namespace belfry::replicas
