// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/moves/move_node.h"

#include <fmt/format.h>

#include <filesystem>
#include <future>
#include <utility>

#include "broker/store/log/memory_log.h"

namespace belfry::sim {

struct MoveNode::Process {
  explicit Process(MoveNode& node)
      : around(node.around_),
        memory(around.listener, around.clock,
               {.dispatcher = test::RunAtOnce, .readers = test::RunAtOnce}),
        catalog({.memory = &memory, .open_disk = [this](const auto&) { return OpenDisk(); }}),
        // Small, so that each log moves in several parts.
        leaving(node, catalog, {.part_bytes = 1500, .ahead_bytes = 400}),
        arriving(node, catalog, around.clock, around.log),
        topics(node, catalog, arriving, around.listener, around.clock, around.log) {}

  StatusOr<store::TopicStore*> OpenDisk() {
    // Only the home has logs of its own.
    if (around.number != 0) return &memory;
    auto opened = store::DiskLog::Open({.directory = around.folder + "/own",
                                        .free_min = 1 << 20,
                                        .ballast = 0,
                                        .readers = 1,
                                        // Small, so that values are recent and in rows.
                                        .recent_values_bytes = 3000,
                                        .random = [this] { return around.random.Next() | 1; }},
                                       around.listener, around.clock, around.log);
    if (!opened.ok()) return opened.status();
    disk = *std::move(opened);
    return disk.get();
  }

  const Around& around;
  store::MemoryLog memory;
  std::unique_ptr<store::DiskLog> disk;
  store::TopicCatalog catalog;
  replicas::LeavingLogs leaving;
  replicas::ArrivingLogs arriving;
  replicas::LedTopics topics;
};

MoveNode::MoveNode(Around around, Settings settings)
    : around_(std::move(around)), settings_(std::move(settings)) {
  std::filesystem::create_directories(around_.folder);
  for (auto& [group, agreed] : around_.groups) {
    copies_[group] = std::make_unique<GroupCopy>(
        agreed, group, fmt::format("{}/group-{}", around_.folder, group), around_.listener,
        around_.clock, around_.log, around_.random);
  }
}

MoveNode::~MoveNode() { Kill(); }

store::TopicCatalog& MoveNode::catalog() const { return process_->catalog; }
replicas::LedTopics& MoveNode::topics() const { return process_->topics; }
replicas::ArrivingLogs& MoveNode::arriving() const { return process_->arriving; }
replicas::LeavingLogs& MoveNode::leaving() const { return process_->leaving; }

// ---- the process

void MoveNode::Start() {
  if (runs()) return;
  process_ = std::make_unique<Process>(*this);
  BELFRY_CHECK(catalog().Start(settings_.rules, /*disk_exists=*/true).ok());
  conformed_ = settings_.version;
  agreed_ = 0;
  if (number() == 0) arriving().Lead(kOneCopy);
}

void MoveNode::Kill() {
  if (!runs()) return;
  // The tasks run to their end, but reach no group and no other node any more.
  ending_ = true;
  for (const auto& [group, copy] : copies_) Depose(group);
  for (const auto& question : std::exchange(questions_, {})) {
    question->state = Question::State::kLost;
  }
  while (handing_over_.busy()) handing_over_.Resume();
  while (fetching_.busy()) fetching_.Resume();
  process_.reset();
  ending_ = false;
}

void MoveNode::AwaitOwnStore() const {
  if (runs() && process_->disk != nullptr) BELFRY_CHECK(process_->disk->Keep("idle", 1).ok());
}

// ---- settings and leadership

void MoveNode::Adopt(const Settings& settings) {
  settings_ = settings;
  std::promise<Status> adopted;
  catalog().SetConfiguration(settings.rules, [&](const Status& how) { adopted.set_value(how); });
  BELFRY_CHECK(adopted.get_future().get().ok());
}

void MoveNode::Tick(bool agreed) {
  if (std::exchange(conformed_, settings_.version) != settings_.version) {
    for (const auto& [group, copy] : copies_)
      topics().Conform(group, store::TopicScope::All(), /*may_end=*/true);
    arriving().OnNewSettings();
  }
  agreed_ = agreed ? settings_.version : 0;
  topics().RetryWaiting();
  AwaitOwnStore();
}

void MoveNode::Lead(uint32_t group) {
  Depose(group);
  copy(group).Lead();
  topics().Conform(group, store::TopicScope::All(), /*may_end=*/false);
  arriving().Lead(group);
}

void MoveNode::Depose(uint32_t group) {
  if (!copy(group).log().leads()) return;
  copy(group).Depose(around_.random.OneIn(2));
  arriving().Depose(group);
}

// ---- the movers

void MoveNode::Fetch() {
  if (!fetching_.busy()) fetching_.Begin([this] { arriving().Turn(); });
  fetching_.Resume();
  AwaitOwnStore();
}

void MoveNode::HandOver() {
  if (!handing_over_.busy()) {
    if (questions_.empty()) return;
    handing_over_.Begin([this, question = questions_.front()] {
      question->answer = leaving().Answer(question->asked);
      if (ending_) return;
      question->state = Question::State::kAnswered;
      questions_.pop_front();
    });
  }
  handing_over_.Resume();
  AwaitOwnStore();
}

replicas::ReplicaStore* MoveNode::FindReplica(uint32_t group) const {
  const auto found = copies_.find(group);
  return found == copies_.end() ? nullptr : &found->second->log();
}

bool MoveNode::agreed() const {
  Task::Pause();
  return agreed_ == settings_.version;
}

void MoveNode::Ask(uint32_t place, const peer::v1::LookLeaving& asked, const Answered& done) {
  MoveNode* const server = ending_ ? nullptr : around_.network.ServerOf(*this, place);
  if (server == nullptr) return done(nullptr);
  const auto question = std::make_shared<Question>(Question{.asked = asked});
  server->questions_.push_back(question);
  // When the link breaks, the question stays with the other node, which may act on it much later.
  const auto is_linked = [&] { return around_.network.Reaches(*this, *server); };
  while (question->state == Question::State::kOpen && is_linked()) Task::Pause();
  done(question->state == Question::State::kAnswered && is_linked() ? &question->answer : nullptr);
}

void MoveNode::OnServed(uint32_t place) {
  if (replicas::ShardMap::IsHome(place)) topics().OnArrived();
  Task::Pause();
}

}  // namespace belfry::sim
