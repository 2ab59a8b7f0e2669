// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/held_values.h"

#include <algorithm>
#include <utility>

#include "client-lib/src/client_core.h"
#include "client-lib/src/make_error.h"
#include "common/headers.h"
#include "common/message_id.h"

namespace belfry::client {
namespace {

constexpr Duration kWriteRetryDelay = std::chrono::milliseconds(250);
// How often to check the contact with the topics' leaders, with leases and with members only.
constexpr Duration kWatchLeasesEvery = std::chrono::milliseconds(100);
constexpr Duration kWatchMembersEvery = std::chrono::milliseconds(500);
// After this time, the client's own write has arrived in its subscription, unless the log was lost.
constexpr Duration kCheckEpochAfter = std::chrono::seconds(1);
constexpr size_t kDataBytesMax = 16 << 10;

// Replaces empty data, because an empty payload would release the key.
std::string NonEmptyData(std::string data) { return data.empty() ? "{}" : std::move(data); }

Error CheckClaim(const Claim::Wanted& wanted, std::string_view data) {
  if (const Status valid = ValidateTopic(wanted.topic, kTopicBytesMax); !valid.ok()) {
    return MakeError(ErrorCode::kBadTopic, MessageOf(valid));
  }
  const auto leave_after = wanted.options.leave_after;
  if (leave_after < std::chrono::seconds(1) || leave_after > std::chrono::hours(1)) {
    return MakeError(ErrorCode::kInvalidOption, "leave_after: must be 1 s to 1 h");
  }
  if (data.size() <= kDataBytesMax) return Error();
  return MakeError(ErrorCode::kPayloadTooLarge,
                   "the data of a member or lease must be at most 16 KiB");
}

// Returns true if a retry may succeed.
bool IsTransient(const PublishResult& outcome) {
  return outcome.kind == PublishResult::Kind::kUnknown || outcome.error.retryable ||
         outcome.error.code == Error::kTimeout;
}

}  // namespace

// ---- claims

void HeldValues::Add(ClaimPointer claim, std::string data) {
  Run([this, claim = std::move(claim), data = NonEmptyData(std::move(data))] {
    const Claim::Wanted& wanted = claim->wanted();
    const Name name{wanted.topic, wanted.key};
    if (draining_) return claim->OnEnded(MakeError(ErrorCode::kClientClosed));
    if (const Error wrong = CheckClaim(wanted, data)) return claim->OnEnded(wrong);
    if (!topics_.contains(name.topic)) {
      core_.WatchTopic(name.topic);
      Follow(name.topic, std::vector{name.key});
    }
    Topic& topic = topics_.at(name.topic);
    if (topic.selection != nullptr) core_.ChangeKey(topic.selection, name.key, /*selects=*/true);
    const auto [place, is_new] = topic.keys.try_emplace(name.key, Key{wanted.kind});
    Key& key = place->second;
    if (key.kind != wanted.kind) {
      return claim->OnEnded(
          MakeError(ErrorCode::kConditionFailed, "a key cannot be both a member and a lease"));
    }
    if (is_new && key.kind == Claim::Kind::kLease) ++leases_;
    const bool has_other_data = key.claimants.empty() || key.claimants.back().data != data;
    key.claimants.push_back({claim, data});
    if (key.kind == Claim::Kind::kMember && has_other_data) {
      // This write also replaces a release that has not been sent yet.
      key.stage = Key::Stage::kToWrite;
      key.changed_at = ++key.version;
    }
    WatchContact();
    Reconcile(name);
  });
}

void HeldValues::Update(ClaimPointer claim, std::string data) {
  Run([this, claim = std::move(claim), data = NonEmptyData(std::move(data))] {
    const Name name{claim->wanted().topic, claim->wanted().key};
    Key* const key = Find(name);
    if (key == nullptr) return;
    auto& all = key->claimants;
    const auto own = std::find_if(all.begin(), all.end(),
                                  [&](const Claimant& each) { return each.claim == claim; });
    if (own == all.end()) return;
    if (const Error wrong = CheckClaim(claim->wanted(), data)) {
      claim->OnEnded(wrong);
      return Remove(claim);
    }
    own->data = data;
    if (key->kind == Claim::Kind::kMember) all.splice(all.end(), all, own);
    MarkStale(*key);
    key->changed_at = key->version;
    Reconcile(name);
  });
}

void HeldValues::Remove(ClaimPointer claim) {
  Run([this, claim = std::move(claim)] {
    const Name name{claim->wanted().topic, claim->wanted().key};
    Key* const key = Find(name);
    if (key == nullptr || key->claimants.empty()) return;
    // This client's next claimant gets a lease with a new fencing token.
    const bool ends_lease =
        key->kind == Claim::Kind::kLease && key->claimants.front().claim == claim;
    key->claimants.remove_if([&](Claimant& each) {
      if (each.claim == claim) StopServing(each);
      return each.claim == claim;
    });
    if (ends_lease || key->claimants.empty()) key->stage = Key::Stage::kToRelease;
    Reconcile(name);
  });
}

void HeldValues::OnDanger(std::string topic, Duration danger) {
  Run([this, topic = std::move(topic), danger] { GiveUpLeases(topic, danger); });
}

void HeldValues::EndLeases(std::function<void(std::vector<ClaimPointer>)> done) {
  Run([this, done = std::move(done)] {
    draining_ = true;
    std::vector<ClaimPointer> holders;
    for (auto& [topic_name, topic] : topics_) {
      for (auto& [name, key] : topic.keys) {
        if (key.kind != Claim::Kind::kLease || key.claimants.empty()) continue;
        key.stopping = holders.emplace_back(key.claimants.front().claim);
        EndClaims(key, MakeError(ErrorCode::kClientClosed));
      }
    }
    done(std::move(holders));
  });
}

void HeldValues::Drain(HandOver hand_over, std::function<void()> done) {
  Run([this, hand_over, done = std::move(done)] {
    draining_ = true;
    if (topics_.empty()) return done();
    drained_.push_back(done);
    std::vector<std::string> names;
    for (const auto& [name, topic] : topics_) names.push_back(name);
    for (const std::string& topic : names) {
      ReconcileAll(topic, [&](Key& key) {
        const bool stays = hand_over == HandOver::kYes && key.kind == Claim::Kind::kMember;
        if (stays && !key.claimants.empty()) key.written = false;
        if (key.kind == Claim::Kind::kLease && !key.claimants.empty()) {
          key.stopping = key.claimants.front().claim;
        }
        EndClaims(key, MakeError(ErrorCode::kClientClosed));
        const ClaimPointer holder = std::exchange(key.stopping, nullptr);
        if (holder != nullptr && !holder->AwaitLoss(Instant())) key.written = false;
      });
    }
  });
}

void HeldValues::EndClaims(Key& key, const Error& why) {
  for (Claimant& claimant : std::exchange(key.claimants, {})) {
    StopServing(claimant);
    claimant.claim->OnEnded(why);
  }
  key.stage = Key::Stage::kToRelease;
}

void HeldValues::OnOpen() {
  std::vector<std::string> names;
  for (const auto& [name, topic] : topics_) names.push_back(name);
  for (const std::string& topic : names) ReconcileAll(topic);
}

void HeldValues::OnFailed(const Error& error) {
  // Without the holder's subscription the broker removes the values by itself.
  for (auto& [name, topic] : std::exchange(topics_, {})) {
    for (auto& [key_name, key] : topic.keys) EndClaims(key, error);
    core_.ForgetTopic(name);
  }
  leases_ = 0;
  for (const auto& done : std::exchange(drained_, {})) done();
}

// ---- the log of a topic

void HeldValues::Follow(const std::string& topic, std::optional<std::vector<std::string>> keys) {
  SubscribeOptions options;
  options.start.emplace(Start::Now());
  options.on_confirmed = Queued([this, topic] {
    // The confirmation may belong to an earlier subscription.
    const auto found = topics_.find(topic);
    if (found == topics_.end() || !found->second.log.confirmed()) return;
    found->second.confirmed = true;
    ReconcileAll(topic);
  });
  const auto mark_all_stale = [this, topic] {
    if (const auto found = topics_.find(topic); found != topics_.end()) found->second.epoch = 0;
    ReconcileAll(topic, MarkStale);
  };
  options.on_gap = Queued([mark_all_stale](const Gap&) { mark_all_stale(); });
  // After a reconnect to a broker that has lost the log, the gap comes only with a new message.
  options.on_verdict = Queued([mark_all_stale](Verdict verdict) {
    if (verdict == Verdict::kReset) mark_all_stale();
  });
  options.on_attached = Queued(
      [this, topic](const TopicAttached& attached) { NoteEpoch(topic, attached.next.epoch); });
  options.on_refused = Queued([this, topic](const Error& error) { OnFollowRefused(topic, error); });
  const bool selects = keys.has_value();
  options.keys = std::move(keys);
  const auto log = core_.SubscribeInPlace(
      topic, Queued([this](const Message& message) { OnMessage(message); }), std::move(options));
  Topic& followed = topics_[topic];
  followed.log = Subscription(log);
  followed.selection = selects ? log : nullptr;
  followed.confirmed = false;
}

void HeldValues::OnFollowRefused(const std::string& topic, const Error& error) {
  const auto found = topics_.find(topic);
  // The refusal may belong to an earlier subscription.
  if (found == topics_.end() || found->second.log.error().ok()) return;
  const bool has_too_many =
      error.code == Error::kResumeTooLarge || error.code == Error::kTooManySubscriptions;
  if (has_too_many && found->second.selection != nullptr) {
    Follow(topic, std::nullopt);
    return ReconcileAll(topic, MarkStale);
  }
  const Error why = error.code == Error::kNoReplay ? MakeError(ErrorCode::kNoKeys) : error;
  ReconcileAll(topic, [&](Key& key) { EndClaims(key, why); });
}

void HeldValues::NoteEpoch(const std::string& topic, uint64_t epoch) {
  const auto found = topics_.find(topic);
  if (found != topics_.end() && std::exchange(found->second.epoch, epoch) != epoch) {
    CheckEpochLater(topic);
  }
}

void HeldValues::OnMessage(const Message& message) {
  const auto topic = topics_.find(message.topic());
  if (topic == topics_.end() || !message.position()) return;
  const Position position = *message.position();
  NoteEpoch(topic->first, position.epoch);
  const auto key = topic->second.keys.find(message.key());
  if (key == topic->second.keys.end()) return;
  Key::Seen seen{position, !message.payload().empty()};
  message.ForEachHeader([&](std::string_view name, std::string_view value) {
    if (name == kHoldHeader && value.substr(value.find(' ') + 1) == own_topic())
      seen.is_mine = true;
    if (name == kNextHeader) seen.wait = WaiterDelay(value);
  });
  key->second.seen = seen;
  Reconcile({topic->first, key->first});
}

void HeldValues::CheckEpochLater(const std::string& topic) {
  if (std::exchange(topics_.at(topic).epoch_check_due, true)) return;
  core_.SetAlarm(kCheckEpochAfter, Queued([this, topic] { CheckEpoch(topic); }));
}

// Detects a replaced log, which causes no gap if the subscription has seen none of its messages.
void HeldValues::CheckEpoch(const std::string& topic) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return;
  found->second.epoch_check_due = false;
  ReconcileAll(topic, [epoch = found->second.epoch](Key& key) {
    if (key.write == 0 && key.as_of.epoch != epoch) MarkStale(key);
  });
}

// ---- one key

HeldValues::Key* HeldValues::Find(const Name& name) {
  const auto topic = topics_.find(name.topic);
  if (topic == topics_.end()) return nullptr;
  const auto key = topic->second.keys.find(name.key);
  return key == topic->second.keys.end() ? nullptr : &key->second;
}

void HeldValues::ReconcileAll(const std::string& topic, const std::function<void(Key&)>& change) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return;
  std::vector<Name> names;
  for (auto& [name, key] : found->second.keys) {
    if (change) change(key);
    names.push_back({topic, name});
  }
  for (const Name& name : names) Reconcile(name);
}

void HeldValues::MarkStale(Key& key) {
  ++key.version;
  if (key.stage != Key::Stage::kToRelease) key.stage = Key::Stage::kToWrite;
}

void HeldValues::Lose(Key& key, std::string_view why) {
  if (key.kind != Claim::Kind::kLease || key.claimants.empty()) return;
  StopServing(key.claimants.front());
  key.claimants.front().claim->OnLost(MakeError(ErrorCode::kLeaseLost, why));
}

Duration HeldValues::WaiterDelay(std::string_view next) const {
  constexpr Duration kTurn = std::chrono::milliseconds(100);
  const std::string_view before = next.substr(0, next.find(own_topic()));
  const Duration turns = kTurn * std::count(before.begin(), before.end(), ' ');
  if (before.size() != next.size()) return turns;
  // Waiters that the header does not list add jitter and still try, in case the listed ones have
  // left.
  const auto spread = std::chrono::milliseconds(std::hash<std::string>()(own_topic()) % 400);
  return turns + kTurn + spread;
}

void HeldValues::ApplySeen(const Name& name, Key& key) {
  const std::optional<Key::Seen> seen = std::exchange(key.seen, std::nullopt);
  // Messages of other logs are left to CheckEpoch.
  if (!seen || seen->position.epoch != key.as_of.epoch) return;
  if (seen->position.offset <= key.as_of.offset) return;
  if (key.stage == Key::Stage::kHeld && !seen->is_mine) {
    Lose(key, "the broker removed the lease or granted it to another client");
    MarkStale(key);
  }
  key.freed_at.reset();
  if (key.stage != Key::Stage::kTaken || (seen->has_value && !seen->is_mine)) return;
  if (seen->wait == Duration(0)) return MarkStale(key);
  key.freed_at = seen->position;
  core_.SetAlarm(seen->wait, Queued([this, name, freed_at = key.freed_at] {
                   Key* const later = Find(name);
                   if (later == nullptr || later->stage != Key::Stage::kTaken) return;
                   if (later->freed_at == freed_at) MarkStale(*later);
                   Reconcile(name);
                 }));
}

void HeldValues::Reconcile(const Name& name) {
  Key* const key = Find(name);
  if (key == nullptr || key->write != 0 || key->stopping != nullptr) return;
  ApplySeen(name, *key);
  if (key->stage == Key::Stage::kToRelease && !key->written) {
    if (key->claimants.empty()) return Forget(name);
    key->stage = Key::Stage::kToWrite;
  }
  switch (key->stage) {
    case Key::Stage::kToRelease:
      return Write(name, *key);
    case Key::Stage::kToWrite: {
      bool ready = Open() && topics_.at(name.topic).confirmed;
      // Subscribe to requests first, so that clients can send one as soon as they see the member.
      if (ready && key->kind == Claim::Kind::kMember) {
        for (Claimant& claimant : key->claimants) ready = Serve(name, claimant) && ready;
      }
      if (ready) Write(name, *key);
      return;
    }
    case Key::Stage::kHeld:
      for (Claimant& claimant : key->claimants) {
        if (Serve(name, claimant)) claimant.claim->OnHeld(key->fencing_token);
        if (key->kind == Claim::Kind::kLease) return;
      }
      return;
    case Key::Stage::kTaken:
      return;
  }
}

void HeldValues::Write(const Name& name, Key& key) {
  const bool releases = key.stage == Key::Stage::kToRelease;
  const bool is_lease = key.kind == Claim::Kind::kLease;
  const Claimant* const by = releases   ? nullptr
                             : is_lease ? &key.claimants.front()
                                        : &key.claimants.back();
  // The broker matches a release by its holder alone, so leave_after does not matter.
  const auto leave_after = (releases ? HoldOptions() : by->claim->wanted().options).leave_after;
  PublishOptions options;
  options.ack = AckLevel::kStored;
  options.key = name.key;
  options.headers.emplace_back(kHoldHeader,
                               std::to_string(leave_after.count()) + "ms " + own_topic());
  if (is_lease && !releases) options.headers.emplace_back(kLeaseHeader, "new");
  // A renewal must not overwrite the data of another client's later join.
  if (!is_lease && !releases && key.stored_at >= key.changed_at) {
    options.headers.emplace_back(kRenewHeader, MessageId(key.as_of));
  }
  key.written = true;
  key.write = ++writes_;
  const auto on_outcome = [this, name, releases, write = key.write,
                           version = key.version](const AddResult& outcome) {
    Key* const now = Find(name);
    if (now == nullptr || now->write != write) return;
    if (!outcome.ok() && IsTransient(outcome) && outcome.error.code != Error::kClientClosed) {
      const bool from_broker = outcome.error && outcome.error.code < Error::kClientClosed;
      if (from_broker && std::exchange(reported_code_, outcome.error.code) != outcome.error.code) {
        core_.TellNotice(outcome.error);
      }
      core_.SetAlarm(kWriteRetryDelay, Queued([this, name, write] {
                       Key* const later = Find(name);
                       if (later != nullptr && later->write == write) later->write = 0;
                       Reconcile(name);
                     }));
      return;
    }
    now->write = 0;
    reported_code_ = 0;
    // Do not repeat a refused release, because it would be refused again.
    if (releases) now->written = false;
    if (!releases) OnWritten(name, *now, version, outcome);
    Reconcile(name);
  };
  core_.PublishInPlace(name.topic, releases ? "" : std::string_view(by->data), options,
                       Queued(on_outcome));
}

void HeldValues::OnWritten(const Name& name, Key& key, uint64_t version, const AddResult& outcome) {
  const bool is_taken =
      key.kind == Claim::Kind::kLease && outcome.error.code == Error::kConditionFailed;
  if (!outcome.ok() && !is_taken) return EndClaims(key, outcome.error);
  core_.ConfirmTopic(name.topic);
  key.as_of = outcome.position.value_or(Position());
  key.stored_at = version;
  if (is_taken) key.written = false;
  const auto number = static_cast<uint64_t>(outcome.sum.value_or(0));
  if (std::exchange(key.fencing_token, number) != number) {
    Lose(key, "the broker removed the lease or granted it to another client");
  }
  // A waiter may see no message for a long time, so only this client's successful writes are
  // expected in the subscription.
  Topic& topic = topics_.at(name.topic);
  if (is_taken && topic.epoch == 0) topic.epoch = key.as_of.epoch;
  if (key.as_of.epoch != topic.epoch) CheckEpochLater(name.topic);
  if (key.stage == Key::Stage::kToWrite && key.version == version) {
    key.stage = is_taken ? Key::Stage::kTaken : Key::Stage::kHeld;
  }
}

void HeldValues::Forget(const Name& name) {
  const auto topic = topics_.find(name.topic);
  if (topic->second.keys.extract(name.key).mapped().kind == Claim::Kind::kLease) --leases_;
  if (topic->second.keys.empty()) {
    core_.ForgetTopic(name.topic);
    topics_.erase(topic);
  } else if (topic->second.selection != nullptr) {
    core_.ChangeKey(topic->second.selection, name.key, /*selects=*/false);
  }
  if (!topics_.empty()) return;
  for (const auto& done : std::exchange(drained_, {})) done();
}

// ---- requests for a key

bool HeldValues::Serve(const Name& name, Claimant& claimant) {
  if (!claimant.claim->wanted().options.on_request) return true;
  if (claimant.requests == nullptr) {
    SubscribeOptions options;
    options.on_confirmed = Queued([this, name] { Reconcile(name); });
    options.on_refused = Queued([this, claim = claimant.claim](const Error& error) {
      claim->OnEnded(error);
      Remove(claim);
    });
    claimant.requests = std::make_shared<Subscription>(
        core_.ServeClientTopic(ClientTopic{ClientTopic::Kind::kKey, name.topic}.Name(name.key),
                               claimant.claim->MakeServer(core_), std::move(options)));
  }
  return claimant.requests->confirmed();
}

void HeldValues::StopServing(Claimant& claimant) {
  if (claimant.requests == nullptr) return;
  // Unsubscribe on the executor, because on any other thread Unsubscribe waits for the handler.
  core_.CallInOrder([requests = std::move(claimant.requests)] { requests->Unsubscribe(); });
}

// ---- contact with the topics' leaders

void HeldValues::WatchContact() {
  if (topics_.empty() || std::exchange(watches_contact_, true)) return;
  core_.SetAlarm(leases_ != 0 ? kWatchLeasesEvery : kWatchMembersEvery, Queued([this] {
                   watches_contact_ = false;
                   WatchContact();
                   for (const auto& [topic, lasts] : core_.CheckContact())
                     GiveUpLeases(topic, lasts);
                 }));
}

void HeldValues::GiveUpLeases(const std::string& topic, Duration danger) {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || leases_ == 0) return;
  for (auto& [name, key] : found->second.keys) {
    if (key.claimants.empty() || !key.claimants.front().claim->IsOverdue(danger)) continue;
    Lose(key, "the client has not reached the topic's leader for almost leave_after");
    MarkStale(key);
    Reconcile({topic, name});
  }
}

}  // namespace belfry::client
