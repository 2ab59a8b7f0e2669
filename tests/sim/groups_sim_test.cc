// SPDX-License-Identifier: Apache-2.0
//
// The real Dispatcher and Progress of a group, with models of its topics, its store, its workers
// and the network. Workers fail, die, freeze and leave; requests and replies are late or lost; the
// group restarts from what it has stored; an operator redelivers and gives up messages.
//
//   G1  In the end each message is done, or is a dead letter.
//   G2  A message is sent again only for a reason: its try has failed or passed the deadline, its
//       worker has left or was absent, or the group has restarted before it stored the result.
//   G3  By key, a message is sent only when those before it are done.
//   G4  A message that kills its workers takes no other one to the dead letters.
//   G5  In the end each gap has reached a worker, or was sent five times.
//   G6  The list of pending messages has every message, and none that is done.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/node/mutant.h"
#include "broker/groups/dispatcher.h"
#include "broker/groups/gap_encoding.h"
#include "broker/groups/settings.h"
#include "tests/sim/seed_count.h"

namespace belfry::sim {
namespace {

using core::Mutant;
using std::chrono::milliseconds;
using Request = v1::GroupRequest;

constexpr size_t kGroupTopics = 3;
constexpr size_t kGroupKeys = 4;
constexpr milliseconds kGroupDeadline{2000};

// What workers do with a gap.
enum class OnGap : uint8_t { kAcknowledges, kKnowsNoReceipts, kHangs, kExits };

class GroupWorld final : private groups::Mailboxes {
 public:
  explicit GroupWorld(uint64_t seed, OnGap on_gap = OnGap::kAcknowledges)
      : random_(seed), only_poison_(seed % 4 == 0), on_gap_(on_gap) {
    settings_.set_deadline_ms(kGroupDeadline.count());
    settings_.set_backoff_ms(Below(300));
    settings_.set_tries(static_cast<uint32_t>(only_poison_ ? 4 : Below(5)));
    settings_.set_order_by_key(Below(2) == 0);
    Restart();
    for (uint64_t left = 1 + Below(4); left > 0; --left) workers_.push_back(NewWorker());
  }

  // The first violation; empty: none.
  std::string Run() {
    for (int step = 0; step < 400 && violation_.empty(); ++step) {
      for (uint64_t left = Below(3); left > 0; --left) Publish();
      if (!only_poison_) Disturb();
      Step();
    }
    healed_ = true;
    for (int step = 0; step < 20'000 && violation_.empty(); ++step) {
      if (IsFinished() && !progress_->has_gaps() && replies_.empty()) break;
      Step();
    }
    if (!IsFinished()) Violate("G1: a message is neither done nor a dead letter");
    if (!unreported_gaps_.empty()) Violate("G5: a gap has reached no worker");
    if (progress_->has_gaps()) Violate("G5: a gap is repeated without end");
    return violation_;
  }

 private:
  struct Message {
    size_t key = 0;
    bool is_poison = false;
    // A handler has done it, or it is a dead letter.
    bool finished = false;
    // The running dispatcher knows that.
    bool reported = false;
    // It has had a result, perhaps a late one that it ignores by key.
    bool may_be_reported = false;
    // Of its last delivery. Empty: there is a reason for another one.
    std::string holder{};
    uint64_t receipt = 0;
    Instant sent_at{};
  };
  struct Topic {
    std::vector<Message> log;
    size_t read = 0;
  };
  struct Stored {
    v1::StoredPosition position;
    // As it was then.
    std::vector<Message> log;
  };
  struct Worker {
    std::string mailbox;
    uint32_t window = 1;
    std::deque<uint64_t> queue{};
    uint64_t gaps_receipt = 0;
    Instant frozen_until{};
    Instant cut_until{};
    Instant sent_at{};
  };
  template <class Content>
  using Wire = std::deque<std::pair<Instant, Content>>;

  uint64_t Below(uint64_t end) { return random_() % end; }
  bool Happens(uint64_t one_in) { return !healed_ && !only_poison_ && Below(one_in) == 0; }
  void Violate(const std::string& what) {
    if (violation_.empty()) violation_ = what;
  }
  static std::string NameOf(size_t topic) { return std::to_string(topic); }
  Message& MessageOf(uint64_t id) {
    const auto [topic, offset] = sent_.at(id);
    return topics_[topic].log[offset];
  }
  Worker* WorkerAt(const std::string& mailbox) {
    for (Worker& worker : workers_) {
      if (worker.mailbox == mailbox) return &worker;
    }
    return nullptr;
  }
  Worker NewWorker() {
    return {fmt::format("worker {}", workers_made_++), static_cast<uint32_t>(1 + Below(20))};
  }
  bool IsFinished() const {
    for (const Topic& topic : topics_) {
      for (const Message& message : topic.log) {
        if (!message.finished) return false;
      }
    }
    return true;
  }

  void Publish() {
    topics_[Below(kGroupTopics)].log.push_back(
        {.key = Below(kGroupKeys), .is_poison = only_poison_ && Below(100) == 0});
  }

  void Disturb() {
    Worker& worker = workers_[Below(workers_.size())];
    if (Happens(80)) worker.frozen_until = now_ + milliseconds(Below(5000));
    if (Happens(80)) worker.cut_until = now_ + milliseconds(Below(2000));
    if (Happens(100)) {
      Post(requests_, RequestOf(worker, Request::KIND_LEAVE));
      worker = NewWorker();
    }
    if (Happens(100)) worker = NewWorker();
    if (Happens(100)) Restart();
    if (Happens(100)) {
      settings_.set_order_by_key(!settings_.order_by_key());
      dispatcher_->ApplyOrdering();
    }
    if (Happens(10)) Operate();
  }

  void Operate() {
    v1::ListPendingMessagesRequest request;
    request.set_limit(1000);
    const v1::PendingMessages pending = dispatcher_->ListPending(request, now_);
    if (static_cast<size_t>(pending.messages_size()) != dispatcher_->messages()) {
      Violate("G6: a pending message is not listed");
    }
    if (pending.messages().empty()) return;
    const v1::PendingMessage& one = pending.messages(static_cast<int>(Below(pending.total())));
    if (topics_[one.id().epoch() - 1].log[one.id().offset()].reported) {
      Violate("G6: a message that is done is listed");
    }
    const bool gives_up = Below(2) == 0;
    const bool is_changed =
        gives_up ? dispatcher_->GiveUp(one.id()).ok() : dispatcher_->Redeliver(one.id()).ok();
    if (is_changed != (gives_up || one.state() == "backoff" || one.state() == "ready")) {
      Violate("G6: a message is not in its listed state");
    }
  }

  // ---- the group

  void Restart() {
    dispatcher_.reset();
    progress_.emplace();
    for (const core::Gap& gap : stored_gaps_) progress_->KeepGap(gap);
    for (size_t number = 0; number < kGroupTopics; ++number) {
      Topic& topic = topics_[number];
      const Stored& stored = stored_[number];
      if (stored.position.epoch() != 0 && !progress_->Load(NameOf(number), stored.position)) {
        Violate("G1: a stored position cannot be read");
      }
      topic.read = 0;
      for (size_t offset = 0; offset < topic.log.size(); ++offset) {
        const Message then = offset < stored.log.size() ? stored.log[offset] : Message();
        topic.log[offset].reported = then.reported;
        topic.log[offset].may_be_reported = then.may_be_reported;
        topic.log[offset].holder.clear();
      }
    }
    for (const auto& resume : progress_->Resume()) {
      topics_[std::stoul(resume.topic)].read = resume.next.offset;
    }
    first_id_ += uint64_t{1} << 24;
    dispatcher_.emplace(static_cast<groups::Mailboxes&>(*this), *progress_, settings_, totals_,
                        first_id_);
  }

  void Read() {
    for (size_t number = 0; number < kGroupTopics; ++number) {
      Topic& topic = topics_[number];
      for (uint64_t left = Below(10); left > 0 && topic.read < topic.log.size(); --left) {
        const std::string name = NameOf(number);
        const std::string key = std::to_string(topic.log[topic.read].key);
        Ref<core::Record> record =
            core::Record::Encode({.topic = name, .payload = "", .key = key, .headers = {}}, {});
        record->Place({number + 1, topic.read++});
        dispatcher_->Add(std::move(record));
      }
    }
  }

  // Each gap has a topic of its own, which identifies it after a merge.
  void LoseMessage() {
    core::Gap gap{.cause = Below(2) == 0 ? core::GapCause::kRetention : core::GapCause::kMemory};
    gap.Add(fmt::format("lost {}", gaps_made_++), 1);
    unreported_gaps_[gap.topics.front().topic] = 0;
    dispatcher_->AddGap(gap);
  }

  void Receive(const Request& request) {
    for (const uint64_t id : request.done()) {
      if (id < first_id_ || !sent_.contains(id)) continue;
      Message& message = MessageOf(id);
      message.may_be_reported = true;
      if (!settings_.order_by_key() || message.receipt == id) message.reported = true;
    }
    uint64_t failed_max = totals_.failed();
    for (const Request::Failure& failure : request.failed()) {
      Message& message = MessageOf(failure.id());
      if (failure.id() < first_id_ || message.receipt != failure.id()) continue;
      message.holder.clear();
      ++failed_max;
    }
    if (request.kind() == Request::KIND_LEAVE) absent_at_[request.mailbox()] = now_;
    dispatcher_->OnRequest(request, now_);
    if (totals_.failed() > failed_max) {
      Violate("G2: the failure of an earlier attempt ends the current one");
    }
  }

  void StoreDeadLetters() {
    for (const groups::Dispatcher::DeadLetter& letter : dispatcher_->DeadLetters()) {
      if (!healed_ && Below(20) != 0) return;
      const core::Position position = letter.record->position();
      Message& message = topics_[position.epoch - 1].log[position.offset];
      if (only_poison_ && !message.is_poison) Violate("G4: a harmless message is a dead letter");
      message.finished = message.reported = message.may_be_reported = true;
      dispatcher_->OnDeadLetterStored(letter.id);
    }
  }

  // A write may arrive after the group has restarted.
  void Save() {
    if (progress_->TakeChangeOfGaps()) stored_gaps_ = progress_->gaps();
    for (groups::Progress::Change& change : progress_->TakeChanges(1 + Below(kGroupTopics))) {
      const size_t number = std::stoul(change.topic);
      Post(writes_, std::pair(number, Stored{change.position.value_or(v1::StoredPosition()),
                                             topics_[number].log}));
    }
  }

  bool IsConnected(const std::string& mailbox) override {
    const Worker* const worker = WorkerAt(mailbox);
    if (worker != nullptr && worker->cut_until <= now_) return true;
    absent_at_[mailbox] = now_;
    return false;
  }

  void Send(const std::string& mailbox, std::string_view bytes) override {
    v1::GroupReply reply;
    if (!reply.ParseFromString(std::string(bytes))) return Violate("G1: a reply cannot be read");
    for (const v1::GroupDelivery& delivery : reply.deliveries()) {
      sent_[delivery.id()] = {delivery.epoch() - 1, delivery.offset()};
      Check(topics_[delivery.epoch() - 1].log, delivery.offset());
      MessageOf(delivery.id()).holder = mailbox;
      MessageOf(delivery.id()).receipt = delivery.id();
      MessageOf(delivery.id()).sent_at = now_;
    }
    for (const std::string& name : GapNames(reply)) {
      const auto gap = unreported_gaps_.find(name);
      if (gap != unreported_gaps_.end() && ++gap->second == 5) unreported_gaps_.erase(gap);
    }
    Post(replies_, std::pair(mailbox, std::move(reply)));
  }

  static std::vector<std::string> GapNames(const v1::GroupReply& reply) {
    std::vector<std::string> names;
    for (const std::string& encoded : reply.gaps()) {
      const core::Gap gap = groups::DecodeGap(encoded).value_or(core::Gap());
      for (const core::TopicGap& lost : gap.topics) names.push_back(lost.topic);
    }
    return names;
  }

  void Check(const std::vector<Message>& log, size_t offset) {
    const Message& message = log[offset];
    if (message.reported) Violate("G2: a message that is done is sent again");
    if (!message.holder.empty() && now_ - message.sent_at < kGroupDeadline &&
        absent_at_[message.holder] < message.sent_at) {
      Violate("G2: a message is sent while another worker has it");
    }
    for (size_t before = 0; before < offset && settings_.order_by_key(); ++before) {
      if (log[before].key == message.key && !log[before].may_be_reported) {
        Violate("G3: a message overtakes one with its key");
      }
    }
  }

  // ---- workers

  Request RequestOf(Worker& worker, Request::Kind kind) {
    worker.sent_at = now_;
    Request request;
    request.set_kind(kind);
    request.set_mailbox(worker.mailbox);
    request.set_window(worker.window);
    request.set_parallel(1 + worker.window % 3);
    request.set_held(static_cast<uint32_t>(worker.queue.size()));
    request.set_acknowledges_gaps(on_gap_ != OnGap::kKnowsNoReceipts);
    return request;
  }

  void TakeReply(Worker& worker, const v1::GroupReply& reply) {
    for (const auto& delivery : reply.deliveries()) worker.queue.push_back(delivery.id());
    for (const std::string& name : GapNames(reply)) unreported_gaps_.erase(name);
    if (reply.gaps().empty()) return;
    if (on_gap_ == OnGap::kAcknowledges) worker.gaps_receipt = reply.gaps_receipt();
    if (on_gap_ == OnGap::kExits) worker = NewWorker();
  }

  void Work(Worker& worker) {
    if (now_ < worker.frozen_until) return;
    Request results;
    if (worker.gaps_receipt != 0) results.add_done(std::exchange(worker.gaps_receipt, 0));
    for (uint64_t left = only_poison_ ? 20 : Below(4); left > 0 && !worker.queue.empty(); --left) {
      const uint64_t id = worker.queue.front();
      worker.queue.pop_front();
      if (MessageOf(id).is_poison) {
        worker = NewWorker();
        return;
      }
      if (Happens(10)) {
        results.add_failed()->set_id(id);
      } else {
        MessageOf(id).finished = true;
        results.add_done(id);
      }
    }
    if (results.ByteSizeLong() == 0 && now_ - worker.sent_at < milliseconds(1000)) return;
    results.MergeFrom(RequestOf(worker, Request::KIND_WORK));
    if (worker.cut_until <= now_) Post(requests_, std::move(results));
  }

  // ---- the network

  template <class Content>
  void Post(Wire<Content>& wire, Content content) {
    if (!Happens(40)) wire.emplace_back(now_ + milliseconds(Below(60)), std::move(content));
  }
  template <class Content, class Take>
  void Arrive(Wire<Content>& wire, const Take& take) {
    for (; !wire.empty() && wire.front().first <= now_; wire.pop_front()) take(wire.front().second);
  }

  void Step() {
    now_ += milliseconds(1 + Below(50));
    Arrive(writes_, [&](const auto& write) { stored_[write.first] = write.second; });
    Arrive(requests_, [&](const Request& request) { Receive(request); });
    Arrive(replies_, [&](const auto& reply) {
      Worker* const worker = WorkerAt(reply.first);
      if (worker != nullptr && now_ >= worker->cut_until) TakeReply(*worker, reply.second);
    });
    for (Worker& worker : workers_) Work(worker);
    Read();
    if (Happens(40)) LoseMessage();
    dispatcher_->Tick(now_);
    dispatcher_->Dispatch(now_, /*more_coming=*/false);
    StoreDeadLetters();
    Save();
  }

  std::mt19937_64 random_;
  // No fault but messages that kill their workers.
  const bool only_poison_;
  const OnGap on_gap_;
  bool healed_ = false;
  std::string violation_;
  Instant now_ = Instant() + std::chrono::hours(1);

  std::vector<Topic> topics_{kGroupTopics};
  std::vector<Stored> stored_{kGroupTopics};
  std::vector<core::Gap> stored_gaps_;
  int gaps_made_ = 0;
  // By the names of their topics: how often they were sent.
  std::map<std::string, int> unreported_gaps_;
  v1::GroupSettings settings_ = groups::DefaultSettings("g");
  v1::GroupStatus totals_;
  std::optional<groups::Progress> progress_;
  std::optional<groups::Dispatcher> dispatcher_;
  uint64_t first_id_ = 0;
  // By id: the topic and the offset.
  std::map<uint64_t, std::pair<size_t, size_t>> sent_;

  std::vector<Worker> workers_;
  int workers_made_ = 0;
  // By mailbox: when the dispatcher last found that its worker was not there.
  std::map<std::string, Instant> absent_at_;
  Wire<Request> requests_;
  Wire<std::pair<std::string, v1::GroupReply>> replies_;
  Wire<std::pair<size_t, Stored>> writes_;
};

TEST(GroupSimulation, KeepsItsPromises) {
  const uint64_t seeds = SeedCount(BELFRY_SIM_SEEDS);
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    ASSERT_EQ(GroupWorld(seed).Run(), "") << "seed " << seed;
  }
}

TEST(GroupSimulation, GivesUpOnGapsThatNoWorkerAcknowledges) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    ASSERT_EQ(GroupWorld(seed, OnGap::kHangs).Run(), "") << "seed " << seed;
    ASSERT_EQ(GroupWorld(seed, OnGap::kExits).Run(), "") << "seed " << seed;
  }
}

TEST(GroupSimulation, FindsTheGapsThatOlderWorkersLose) {
  std::string violation;
  for (uint64_t seed = 1; seed <= 1000 && violation.empty(); ++seed) {
    violation = GroupWorld(seed, OnGap::kKnowsNoReceipts).Run();
  }
  EXPECT_EQ(violation, "G5: a gap has reached no worker");
}

#ifdef BELFRY_MUTANTS
TEST(GroupSimulation, FindsEachPlantedBug) {
  const std::pair<Mutant, const char*> bugs[] = {
      {Mutant::kUndoneNotStored, "G"},       {Mutant::kDoneReadAgain, "G2"},
      {Mutant::kKeyReleasedOnFailure, "G3"}, {Mutant::kDeadlineIgnored, "G1"},
      {Mutant::kDoneBeforeDeadLetter, "G"},  {Mutant::kStaleFailureCounted, "G2"},
      {Mutant::kSuspectsPrefetched, "G4"}};
  for (const auto& [mutant, invariant] : bugs) {
    core::planted_mutant = mutant;
    std::string violation;
    for (uint64_t seed = 1; seed <= 1000 && violation.empty(); ++seed) {
      violation = GroupWorld(seed).Run();
    }
    EXPECT_THAT(violation, testing::StartsWith(invariant)) << static_cast<int>(mutant);
  }
  core::planted_mutant = Mutant::kNone;
}
#endif

}  // namespace
}  // namespace belfry::sim
