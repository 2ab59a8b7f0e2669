// SPDX-License-Identifier: Apache-2.0
#include "broker/core/publishing/ingress.h"

#include <utility>

#include "broker/core/message/value_change.h"
#include "broker/core/node/group_requests.h"
#include "broker/core/node/mutant.h"
#include "broker/core/publishing/identity_headers.h"
#include "common/check.h"
#include "common/topic/client_topics.h"
#include "common/topic/group_topics.h"
#include "common/topic/topic.h"

namespace belfry::core {
namespace {

// As belfry.v1.AckLevel: what is more than ACCEPTED needs a log.
constexpr uint32_t kAckAccepted = 1;
constexpr uint32_t kAckStored = 2;
constexpr uint32_t kAckReplicated = 3;
// The broker may add headers to a message that has as many as a client may send.
constexpr size_t kOwnHeadersBytesMax = 12 << 10;

bool RequiresIdempotency(const wire::PublishView& publish) {
  return publish.has_idempotency_key() && !publish.idempotency_optional;
}

// `topic` is null for a live message.
bool HonoursIdempotencyKeys(const ReplayCatalog::Entry* topic) {
  return topic != nullptr && !topic->in_memory;
}

// A request that was stored could run after its requester has given up.
bool IsLiveRequest(const wire::PublishView& publish, const ReplayCatalog::Entry& topic = {}) {
  if (publish.headers.empty() || publish.ack >= kAckStored || topic.keeps_values) return false;
  if (RequiresIdempotency(publish)) return false;
  bool is_request = false;
  publish.headers.ForEach([&](const wire::HeaderView& header) {
    is_request = is_request || header.key == kReplyToHeader;
  });
  return is_request;
}

uint32_t AckMax(const ReplayCatalog::Entry* topic) {
  if (topic == nullptr || !topic->replay) return kAckAccepted;
  return topic->replicas == 1 || topic->in_memory ? kAckStored : kAckReplicated;
}

}  // namespace

ErrorCode Ingress::CheckPublish(const wire::PublishView& publish, const Publisher& publisher,
                                const ReplayCatalog::Entry* topic) const {
  if (publish.payload.size() > context_.limits.payload_bytes_max)
    return ErrorCode::kPayloadTooLarge;
  // What the topic supports may be unknown.
  if (topic != nullptr && topic->error != ErrorCode::kNone) return topic->error;
  if (publish.has_idempotency_key()) {
    if (!HonoursIdempotencyKeys(topic)) {
      if (RequiresIdempotency(publish)) return ErrorCode::kNoIdempotency;
    } else if (!IdempotencyKey::IsValid(publish)) {
      return ErrorCode::kBadIdempotencyKey;
    }
  }
  if (publish.ack > AckMax(topic)) return ErrorCode::kNoReplay;
  const bool may_lack_memory = publish.payload.size() > kSmallPayloadBytesMax ||
                               context_.memory_level == MemoryLevel::kRefusePublishes;
  if (may_lack_memory && LacksMemoryFor(publish, topic)) return ErrorCode::kNodeMemory;
  const size_t extra = publisher.guard == nullptr ? kOwnHeadersBytesMax : 0;
  if (publish.key.size() + publish.headers.bytes() > context_.limits.attributes_bytes_max + extra) {
    return ErrorCode::kBadHeader;
  }
  bool headers_ok = true;
  bool changes_value = false;
  // A header key that is not UTF-8 would make every receiver refuse the whole frame.
  publish.headers.ForEach([&](const wire::HeaderView& header) {
    headers_ok = headers_ok && !header.key.empty() && IsPlainText(header.key);
    changes_value = changes_value || ChangesValue(header.key);
    // A request would be stored as a value, and look like a member that never leaves.
    if (topic != nullptr && topic->keeps_values && header.key == kReplyToHeader) headers_ok = false;
  });
  if (headers_ok && changes_value) {
    if (topic == nullptr || !topic->keeps_values) return ErrorCode::kNoKeys;
    const std::optional<ValueChange> change = ValueChange::Of(publish.headers);
    headers_ok = change.has_value();
    if (change && change->hold && publish.payload.size() > Hold::kPayloadBytesMax) {
      return ErrorCode::kPayloadTooLarge;
    }
  }
  return headers_ok ? ErrorCode::kNone : ErrorCode::kBadHeader;
}

bool Ingress::LacksMemoryFor(const wire::PublishView& publish,
                             const ReplayCatalog::Entry* topic) const {
  if (publish.payload.size() <= kSmallPayloadBytesMax) {
    return topic == nullptr || !topic->keeps_values || !IsRemoval(publish.payload, publish.headers);
  }
  // Not the level of the last turn: large messages can fill the node within one.
  const MemoryLevel level = context_.node.memory.level();
  // A log copies a message several times before it is stored.
  const bool has_backlog = topic != nullptr && pending_bytes() > 4 * context_.pools.pending_appends;
  return level >= (has_backlog ? MemoryLevel::kShed : MemoryLevel::kRefuseLargePublishes);
}

bool Ingress::HasManyPending(uint64_t waiter) const {
  constexpr size_t kFewBytes = 64 << 10;
  const auto found = waiters_.find(waiter);
  return found != waiters_.end() && found->second.pending_bytes > kFewBytes;
}

void Ingress::TurnTo(std::string_view topic) {
  NoteLast();
  last_.topic = topic;
  last_.hash = TopicHash(topic);
  last_.checked = false;
  last_.watched = publishers_.Watched(topic);
  topics_.Prefetch(last_.hash);
}

const PublisherLedger::WatchedTopic& Ingress::WatchPublishers(std::string_view topic) {
  const PublisherLedger::WatchedTopic& watched = publishers_.Watch(topic, context_.now());
  last_.watched = publishers_.Watched(last_.topic);
  return watched;
}

inline void Ingress::Count(const wire::PublishView& publish, const Publisher& publisher) {
  context_.counters.messages_in.Add();
  ++last_.messages;
  if (publisher.tally == nullptr) return;
  publisher.tally->counts.Add(publish.payload.size());
  if (last_.watched != nullptr) last_.watched->Add(*publisher.tally, publish.payload.size());
}

PublishOutcome Ingress::Refuse(const wire::PublishView& publish, const Publisher& publisher,
                               ErrorCode error) {
  context_.counters.publishes_refused.Add();
  if (publisher.tally != nullptr)
    publisher.tally->NoteRefusal(publish.topic, error, context_.now());
  PublishOutcome outcome;
  outcome.error = error;
  return outcome;
}

void Ingress::NoteLast() {
  const uint32_t messages = std::exchange(last_.messages, 0);
  if (messages == 0) return;
  const TopicLedger::Place place = topics_.Locate(last_.hash);
  if (!topics_.Note(place, last_.topic, last_.hash, messages)) {
    context_.counters.messages_untracked.Add(messages);
  }
}

PublishOutcome Ingress::Publish(const wire::PublishView& publish, const Publisher& publisher,
                                uint64_t sequence) {
  if (!last_.checked || publish.topic != last_.topic) {
    if (!IsTopic(publish.topic)) return PublishToClient(publish, publisher);
    TurnTo(publish.topic);
    last_.checked = true;
  }
  return Take(publish, publisher, sequence);
}

PublishOutcome Ingress::PublishToClient(const wire::PublishView& publish,
                                        const Publisher& publisher) {
  const std::optional<ClientTopic> to = ClientTopic::Parse(publish.topic);
  PublishOutcome outcome;
  // Acknowledgements free memory, so a node that is short of it still takes them.
  if (publish.topic == kGroupRequestsTopic && context_.node.groups != nullptr) {
    outcome.error =
        publisher.MaySend(publish.payload.size(), context_.clock)
            ? context_.node.groups->Submit(publish.payload, publisher.principal, publisher.guard)
            : ErrorCode::kRateLimited;
    return outcome;
  }
  if (!to || to->kind == ClientTopic::Kind::kHolder) {
    outcome.error = ErrorCode::kBadTopic;
  } else if (to->kind == ClientTopic::Kind::kKey &&
             !publisher.MayPublish(to->owner, TopicHash(to->owner))) {
    outcome.error = ErrorCode::kPermissionDenied;
  } else {
    outcome.error = CheckPublish(publish, publisher, nullptr);
  }
  if (outcome.ok() && !publisher.MaySend(publish.payload.size(), context_.clock)) {
    outcome.error = ErrorCode::kRateLimited;
  }
  if (!outcome.ok()) return Refuse(publish, publisher, outcome.error);
  // The ledger is left out: these topics would fill `belfry topics` and limits.topics.
  context_.counters.messages_in.Add();
  if (publisher.tally != nullptr) publisher.tally->counts.Add(publish.payload.size());
  const InterestTable::Match& match =
      router_.Publish(publish, TopicHash(publish.topic), publisher.principal);
  outcome.subscribers = match.subscribers;
  outcome.nodes = match.nodes;
  if (match.destinations.empty()) context_.counters.messages_without_interest.Add();
  return outcome;
}

PublishOutcome Ingress::PublishNamed(const wire::PublishView& publish, const Publisher& publisher,
                                     uint64_t sequence) {
  if (publish.topic != last_.topic) TurnTo(publish.topic);
  return Take(publish, publisher, sequence);
}

PublishOutcome Ingress::Take(const wire::PublishView& publish, const Publisher& publisher,
                             uint64_t sequence) {
  PublishOutcome outcome;
  // First: a refusal tells nothing of the topic.
  if (!publisher.MayPublish(publish.topic, last_.hash)) {
    return Refuse(publish, publisher, ErrorCode::kPermissionDenied);
  }
  context_.node.NotePublish();
  const bool may_replay = context_.node.replay != nullptr && context_.node.replay->version() != 0;
  const ReplayCatalog::Entry* const entry =
      may_replay && !IsHidden(publish.topic)
          ? &replay_topics_.Open(*context_.node.replay, publish.topic)
          : nullptr;
  const bool replay = entry != nullptr && entry->replay && !IsLiveRequest(publish, *entry);
  outcome.error = CheckPublish(publish, publisher, replay ? entry : nullptr);
  const bool may_have_log = !replay && MayHaveLog(publish);
  if (may_have_log &&
      (outcome.error == ErrorCode::kNoReplay || outcome.error == ErrorCode::kNoKeys ||
       outcome.error == ErrorCode::kNoIdempotency)) {
    outcome.error = ErrorCode::kOwnerAway;
  }
  // Workers have the right to publish to their group's state, but only through their requests. A
  // restored key may be another user's.
  const bool needs_administer =
      replay && (!publish.restored_key.empty() ||
                 (entry->keeps_values && publish.topic.starts_with(kGroupStatePrefix)));
  if (needs_administer && publisher.guard != nullptr &&
      !publisher.guard->Authorize(Right::kAdminister, {FilterKind::kLiteral, publish.topic})) {
    outcome.error = ErrorCode::kPermissionDenied;
  }
  if (outcome.ok() && !publisher.MaySend(publish.payload.size(), context_.clock)) {
    outcome.error = ErrorCode::kRateLimited;
  }
  if (!outcome.ok()) return Refuse(publish, publisher, outcome.error);
  if (replay) return TakeForLog(publish, publisher, sequence, *entry);
  Count(publish, publisher);
  const InterestTable::Match& match = router_.Publish(publish, last_.hash, publisher.principal);
  outcome.subscribers = match.subscribers;
  outcome.nodes = match.nodes;
  if (match.destinations.empty()) context_.counters.messages_without_interest.Add();
  if (may_have_log) {
    outcome.error = ErrorCode::kOwnerLost;
    outcome.unknown = true;
  }
  return outcome;
}

bool Ingress::MayHaveLog(const wire::PublishView& publish) {
  const Node& node = context_.node;
  // Consumer groups give their topics replay without waiting for all nodes.
  const bool is_of_groups =
      node.knows_storage_nodes.load(std::memory_order_relaxed) && IsGroupTopic(publish.topic);
  if (!is_of_groups && context_.IsInformed()) return false;
  if (IsHidden(publish.topic) || IsLiveRequest(publish)) return false;
  return is_of_groups || !node.replay->IsDeclaredLive(publish.topic);
}

void Ingress::PublishInternal(std::string_view topic, std::string_view payload) {
  context_.node.NotePublish();
  router_.Publish({.topic = topic, .payload = payload, .key = {}, .headers = {}}, TopicHash(topic),
                  {});
}

PublishOutcome Ingress::PassOn(const Record& record) {
  wire::MessageView message;
  BELFRY_CHECK(wire::MessageView::Parse(record.bytes(), &message));
  if (message.topic != last_.topic) TurnTo(message.topic);
  const wire::PublishView publish{.topic = message.topic,
                                  .payload = message.payload,
                                  .key = message.key,
                                  .headers = message.headers};
  const InterestTable::Match& match = router_.Publish(publish, last_.hash, message.publisher);
  PublishOutcome outcome;
  outcome.subscribers = match.subscribers;
  outcome.nodes = match.nodes;
  return outcome;
}

// ---- logs

PublishOutcome Ingress::TakeForLog(const wire::PublishView& publish, const Publisher& publisher,
                                   uint64_t sequence, const ReplayCatalog::Entry& topic) {
  const std::optional<StoredHeaders> stored =
      publisher.guard == nullptr ? std::nullopt : HeadersToStore(publish);
  if (!stored) return Gather(publish, publisher, sequence, topic);
  // A retry delivers a dead letter as a message of that topic, with a uid of that topic.
  if (const auto retried = stored->retried_topic;
      retried && !publisher.MayPublish(*retried, TopicHash(*retried))) {
    return Refuse(publish, publisher, ErrorCode::kPermissionDenied);
  }
  wire::PublishView changed = publish;
  changed.headers = stored->headers.view();
  return Gather(changed, publisher, sequence, topic);
}

PublishOutcome Ingress::Gather(const wire::PublishView& publish, const Publisher& publisher,
                               uint64_t sequence, const ReplayCatalog::Entry& topic) {
  Count(publish, publisher);
  gathered_by_ = publisher.tally;
  const std::string_view principal = publisher.principal;
  // What is sent together came together.
  Ref<const DeliveryTimer> timer;
  if (appends_.empty()) {
    gathered_unix_us_ = context_.clock.WallUnixMicros();
    timer = context_.sampler.Next(gathered_unix_us_);
  }
  Record::Stamp stamp;
  stamp.timer = timer.get();
  stamp.time_unix_us = gathered_unix_us_;
  stamp.publisher = principal;
  stamp.budget = &context_.node.memory;
  Append& append = AppendFor(topic.topic);
  if (publish.has_idempotency_key() && HonoursIdempotencyKeys(&topic)) {
    const std::string_view user = Mutated(Mutant::kIdempotencyKeyWithoutUser) ? "" : principal;
    IdempotencyKey& key = append.idempotency_keys.emplace_back(IdempotencyKey::Of(user, publish));
    key.record = static_cast<uint32_t>(append.records.size());
    if (key.alias && !key.is_chosen && context_.node.numbers_series.load(std::memory_order_relaxed)) {
      std::swap(key.name, *key.alias);
    }
  }
  append.records.push_back(Record::Encode(publish, stamp));
  std::vector<SequenceRun>& runs = append.sequences;
  if (!runs.empty() && runs.back().first + runs.back().count == sequence) {
    ++runs.back().count;
  } else {
    runs.push_back({sequence, 1});
  }
  PublishOutcome outcome;
  outcome.pending = true;
  return outcome;
}

Append& Ingress::AppendFor(const Ref<const ReplayTopic>& topic) {
  // Batches of one topic are the rule.
  if (!appends_.empty() && appends_.back().topic.get() == topic.get()) return appends_.back();
  const auto [place, is_new] = append_places_.emplace(topic.get(), appends_.size());
  if (is_new) appends_.push_back({.topic = topic});
  return appends_[place->second];
}

void Ingress::SendAppends(uint64_t waiter, std::string_view producer_id, uint64_t tenure,
                          bool may_be_resent, uint64_t abandoned_through) {
  size_t bytes = 0;
  for (Append& append : appends_) {
    append.owner = {context_.self, waiter, append.bytes()};
    bytes += append.owner.bytes;
  }
  context_.node.pending_append_bytes.fetch_add(bytes, std::memory_order_relaxed);
  if (const auto found = waiters_.find(waiter); found != waiters_.end()) {
    found->second.pending_bytes += bytes;
    if (gathered_by_ != nullptr && gathered_by_ != found->second.tally.get()) {
      found->second.tally = gathered_by_->shared_from_this();
    }
  }
  gathered_by_ = nullptr;
  for (Append& append : appends_) {
    append.tenure = tenure;
    append.may_be_resent = may_be_resent;
    append.abandoned_through = abandoned_through;
    append.producer_id = producer_id;
    MessageLog& log = append.topic->log();
    log.Append(std::move(append));
  }
  appends_.clear();
  append_places_.clear();
}

uint64_t Ingress::AddWaiter(AppendWaiter& waiter) {
  waiters_.emplace(next_waiter_, Waiting{&waiter});
  return next_waiter_++;
}

void Ingress::OnSettled(const SettledAppend& settled) {
  context_.node.pending_append_bytes.fetch_sub(settled.bytes, std::memory_order_relaxed);
  const auto found = waiters_.find(settled.waiter);
  if (found == waiters_.end()) return;
  found->second.pending_bytes -= settled.bytes;
  for (const AppendPart& part : settled.parts) {
    // A failed condition is an answer, and after kOwnerLost the message may be stored.
    const bool is_refused = part.error != ErrorCode::kNone &&
                            part.error != ErrorCode::kConditionFailed &&
                            part.error != ErrorCode::kOwnerLost;
    if (is_refused && settled.topic && found->second.tally != nullptr) {
      found->second.tally->NoteRefusal(settled.topic->name(), part.error, context_.now(),
                                       part.count);
    }
  }
  found->second.waiter->OnSettled(settled);
}

}  // namespace belfry::core
