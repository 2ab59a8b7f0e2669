// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/copies.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "broker/replicas/raft/raft_library.h"
#include "common/check.h"
#include "tests/sim/copy_node.h"
#include "tests/sim/folder.h"
#include "tests/sim/node_questions.h"

namespace belfry::sim {
namespace {

using replicas::GroupId;
using replicas::MemberId;
using replicas::RaftHost;

// One producer on one topic.
struct Stream {
  std::string producer;
  std::string topic;
  GroupId group = 0;
  uint64_t last = 0;
  // Not acknowledged yet.
  std::set<uint64_t> open{};
  // That has an append of it.
  std::optional<NodeLife> at{};

  bool IsAt(const CopyNode& node) const { return at && &at->node() == &node && !at->is_over(); }
  std::string PayloadOf(uint64_t sequence) const {
    return fmt::format("{} {} {}", producer, topic, sequence);
  }
};

class Cluster final : private CopyNode::Network {
 public:
  struct Conditions {
    size_t nodes = 3;
    // So many more, which keep nothing at first.
    size_t spare = 0;
    // A majority may lose its disks.
    bool loses_majority = false;
    // All lose their disks, and the node on which a recovery has restarted a shard is cut off.
    bool strands_recovery = false;
  };
  Cluster(const Conditions& conditions, uint64_t seed) : conditions_(conditions), random_(seed) {
    const size_t nodes = conditions.nodes;
    const auto library = replicas::RaftLibrary::Load();
    BELFRY_CHECK(library.ok());
    (*library)->seed(static_cast<int64_t>(seed));
    while (nodes_.size() < nodes + conditions.spare) {
      const std::string name = fmt::format("n{}", nodes_.size());
      nodes_.push_back(std::make_unique<CopyNode>(
          CopyNode::Around{.name = name,
                           .folder = fmt::format("{}/{}", folder_.path(), name),
                           .first = first_,
                           .clock = clock_,
                           .log = log_,
                           .random = random_,
                           .truths = truths_,
                           .network = *this}));
      nodes_.back()->Open();
      if (nodes_.size() > nodes) continue;
      first_.push_back({.node = name, .id = nodes_.back()->id()});
      keepers_.push_back(name);
    }
    busy_until_.resize(nodes_.size());
    for (const auto& node : nodes_) Start(*node);
    for (const char* producer : {"p", "q"}) {
      streams_.push_back({.producer = producer, .topic = "s", .group = 7});
      streams_.push_back({.producer = producer, .topic = "t", .group = 7});
      streams_.push_back({.producer = producer, .topic = "u", .group = 8});
    }
  }

  CopiesResult Run() {
    // Or a third of the steps goes by without a leader.
    while (known_.size() < truths_.size()) Rest();
    for (step_ = 1; step_ <= kCopiesSteps && problem().empty(); ++step_) Step();
    if (problem().empty()) Heal();
    CopiesResult result = {.problem = problem(),
                           .cuts = cuts_,
                           .lost = lost_,
                           .damaged = damaged_,
                           .changes = changes_,
                           .recovered = recovered_};
    for (const auto& node : nodes_) result.copies += node->copies_taken();
    for (const auto& [group, truth] : truths_) {
      result.acknowledged += truth.acknowledged();
      result.hash = result.hash * 31 + truth.hash();
    }
    return result;
  }

 private:
  struct Packet {
    const CopyNode* from = nullptr;
    GroupId group = 0;
    MemberId sender = 0;
    MemberId to = 0;
    std::string message;
  };

  const std::string& problem() const {
    const auto failed = std::find_if(truths_.begin(), truths_.end(), [](const auto& group) {
      return !group.second.problem().empty();
    });
    return (failed == truths_.end() ? truths_.begin() : failed)->second.problem();
  }

  void Step() {
    clock_.Advance(std::chrono::milliseconds(10));
    if (conditions_.loses_majority) {
      if (MayLoseDisk() && random_.OneIn(30)) LoseMajority();
      Operate();
    }
    const size_t at = random_.Below(nodes_.size());
    CopyNode& node = *nodes_[at];
    // Its disk takes its time: messages wait.
    if (busy_until_[at] > step_) return;
    // A recovery takes seconds, so other faults would nearly always end it first.
    const bool strands = conditions_.strands_recovery && asked_ && !asked_->is_over();
    if (strands) StrandIfLeader(node);
    const size_t dice = random_.Below(strands ? 840 : 1000);
    if (dice < 580) {
      Deliver(node, random_.Between(1, 4));
      node.Turn();
    } else if (dice < 680) {
      Inform(node);
    } else if (dice < 840) {
      Publish();
    } else if (dice < 845) {
      node.Merge();
    } else if (dice < 859) {
      if (node.runs()) ++cuts_;
      node.CutPower(0, random_.OneIn(2) ? SimDisk::Loss::kNothing : SimDisk::Loss::kEnds);
      // While those that it has spoken to still wait.
      if (random_.OneIn(2)) Start(node);
    } else if (dice < 869) {
      ++cuts_;
      auto loss = random_.OneIn(3) ? SimDisk::Loss::kNothing : SimDisk::Loss::kEnds;
      if (MayLoseDisk() && random_.OneIn(2)) {
        in_doubt_ = &node;
        loss = SimDisk::Loss::kPages;
      }
      node.CutPower(static_cast<uint32_t>(random_.Between(1, 20)), loss);
    } else if (dice < 873) {
      node.Stop();
    } else if (dice < 878) {
      apart_ = random_.Next();
    } else if (dice < 890) {
      apart_ = 0;
    } else if (dice < 895) {
      busy_until_[at] = step_ + static_cast<int>(random_.Below(100));
    } else if (dice < 900) {
      if (node.runs()) {
        node.host().HandOver(streams_[random_.Below(streams_.size())].group,
                             nodes_[random_.Below(nodes_.size())]->id());
      }
    } else if (dice < 915) {
      if (MayLoseDisk()) LoseDisk(node);
    } else if (dice < 930) {
      ChangeKeepers();
    } else {
      Start(node);
    }
    for (size_t works = random_.Below(4); works > 0; --works) node.Work();
  }

  void StrandIfLeader(CopyNode& node) {
    Start(node);
    if (request_.give_up().empty() || apart_ != 0 || &node == &asked_->node()) return;
    if (node.runs() && node.copy(streams_.front().group).led() != nullptr) {
      apart_ = uint64_t{1} << (node.name().back() - '0');
    }
  }

  // All are there, and hear each other.
  void Heal() {
    constexpr int kRounds = 600;
    apart_ = 0;
    restless_ = false;
    std::string unfinished;
    for (int round = 0; round < kRounds && problem().empty(); ++round) {
      Rest();
      if (round < 30) continue;
      Publish(/*new_ones=*/round == 30);
      unfinished = Unfinished();
      if (unfinished.empty()) return;
    }
    truths_.begin()->second.Fail(std::move(unfinished));
  }
  // A tick in which nothing gets lost.
  void Rest() {
    clock_.Advance(std::chrono::milliseconds(125));
    Operate();
    for (const auto& node : nodes_) {
      Start(*node);
      Inform(*node);
      node->RunAll();
    }
    DeliverAll();
  }
  // What does not come to rest; empty: all has.
  std::string Unfinished() const {
    for (const Stream& stream : streams_) {
      if (stream.open.empty()) continue;
      return fmt::format("{} messages of {} on {} were never acknowledged", stream.open.size(),
                         stream.producer, stream.topic);
    }
    if (!AreWhole()) return "a node that is to keep a copy has none, or not all of it";
    for (const auto& [group, truth] : truths_) {
      std::set<replicas::LogIndex> applied;
      for (const auto& node : nodes_) {
        if (!node->runs()) return fmt::format("{} does not start", node->name());
        if (IsKeeper(*node)) {
          applied.insert(node->copy(group).applied());
        } else if (node->copy(group).applied() != 0) {
          return fmt::format("{} still has a copy", node->name());
        }
      }
      if (applied.size() != 1) return "members do not have the same entries";
    }
    return "";
  }

  // None: it has lost its disk.
  CopyNode* Find(MemberId member) const {
    for (const auto& node : nodes_) {
      if (node->id() == member) return node.get();
    }
    return nullptr;
  }
  bool IsKeeper(const CopyNode& node) const {
    return std::find(keepers_.begin(), keepers_.end(), node.name()) != keepers_.end();
  }
  static bool IsMember(const CopyNode& node, const RaftHost::LeaderView& known) {
    return std::find(known.members.begin(), known.members.end(), node.id()) != known.members.end();
  }
  // The last leader of each group has said that all that are to keep it have a copy.
  bool AreWhole() const {
    return std::all_of(known_.begin(), known_.end(), [this](const auto& group) {
      const RaftHost::LeaderView& known = group.second;
      return known.lacking.empty() &&
             std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& node) {
               const bool keeps = IsKeeper(*node);
               return IsMember(*node, known) == keeps && (node->runs() || !keeps);
             });
    });
  }
  // What a node hears of the others, and what follows from it (replicas/replica_host.h).
  void Inform(CopyNode& node) {
    if (!node.runs()) return;
    node.recovery().Tick();
    std::map<std::string, MemberId> there;
    for (const auto& other : nodes_) {
      const bool unheard = restless_ && other.get() != &node && random_.OneIn(3);
      if (!other->runs() || AreApart(node, *other) || unheard) continue;
      there.emplace(other->name(), other->id());
    }
    RaftHost& host = node.host();
    host.Meet(there);
    informed_.insert(&node);
    std::map<GroupId, std::vector<std::string>> keepers;
    for (const auto& [group, truth] : truths_) keepers[group] = keepers_;
    host.SetKeepers(std::move(keepers), informed_.size() == nodes_.size());
    if (IsKeeper(node)) return;
    for (const auto& [group, known] : known_) {
      const auto next = there.find(keepers_.front());
      if (!IsMember(node, known)) {
        host.DropIfRemoved(group, known);
      } else if (known.lacking.empty() && next != there.end()) {
        host.HandOver(group, next->second);
      }
    }
  }
  // One takes the place of another.
  void ChangeKeepers() {
    if (keepers_.size() == nodes_.size() || !AreWhole()) return;
    std::string& last = keepers_[random_.Below(keepers_.size())];
    for (const auto& node : nodes_) {
      if (IsKeeper(*node)) continue;
      last = node->name();
      break;
    }
    informed_.clear();
    ++changes_;
  }

  // Another one would be one too many.
  bool MayLoseDisk() const { return in_doubt_ == nullptr && AreWhole(); }
  void LoseDisk(CopyNode& node) {
    ++lost_;
    node.LoseDisk();
  }
  // No group can go on by itself.
  void LoseMajority() {
    std::vector<CopyNode*> keepers;
    for (const auto& node : nodes_) {
      if (IsKeeper(*node)) keepers.push_back(node.get());
    }
    lost_all_ = random_.OneIn(8) || conditions_.strands_recovery;
    const size_t lost = lost_all_ ? keepers.size() : keepers.size() / 2 + 1;
    for (size_t i = 0; i < lost; ++i) {
      std::swap(keepers[i], keepers[random_.Between(i, keepers.size() - 1)]);
      LoseDisk(*keepers[i]);
    }
    lacks_majority_ = true;
    has_ordered_ = false;
  }
  // `belfry cluster recover` at any node: it says what is missing, and then does without it.
  void Operate() {
    questions_.Deliver([this](const auto& a, const auto& b) { return AreApart(a, b); });
    lacks_majority_ = lacks_majority_ && !AreWhole();
    if (!lacks_majority_ || (asked_ && !asked_->is_over())) return;
    // A node that a group goes on with may not be given up, too: it would go on alone.
    const bool all_there = apart_ == 0 && std::all_of(nodes_.begin(), nodes_.end(), [](auto& node) {
                             return node->has_started();
                           });
    if (has_ordered_ && !all_there) return;
    CopyNode& node = *nodes_[random_.Below(nodes_.size())];
    if (!node.has_started()) return;
    asked_ = NodeLife(node);
    has_ordered_ = has_ordered_ || !request_.give_up().empty();
    node.recovery().Recover(request_, [this](const auto& answer) {
      asked_.reset();
      const bool was_order = !request_.give_up().empty();
      request_.Clear();
      if (!answer.ok()) return;
      if (was_order) return void(recovered_ += answer->groups() == 0 ? 0 : 1);
      // Operators know whether a node that is away still has its disk.
      if (answer->groups() == 0 && !lost_all_) return;
      *request_.mutable_give_up() = answer->missing();
      request_.set_begin_empty(lost_all_);
    });
  }
  std::vector<std::string> OthersOf(const CopyNode& node) override {
    std::vector<std::string> others;
    for (auto& [group, truth] : truths_) truth.BeginLeft();
    for (const auto& other : nodes_) {
      if (!other->has_started() || AreApart(node, *other)) continue;
      if (other.get() != &node) others.push_back(other->name());
      other->host().InspectReplicas([this](const auto& all) {
        for (const auto& group : all) truths_.at(group.group).NoteLeft(group.term, group.last);
      });
    }
    return others;
  }
  void Ask(CopyNode& from, const std::string& to, peer::v1::LookQuestion question,
           cluster::Looks::Done done) override {
    const auto node = std::find_if(nodes_.begin(), nodes_.end(),
                                   [&to](const auto& each) { return each->name() == to; });
    questions_.Ask(from, **node, std::move(question), std::move(done));
  }
  void Start(CopyNode& node) {
    if (node.has_started()) return;
    if (!node.runs()) node.Open();
    if (node.refuses()) return Replace(node);
    // The power was cut again.
    if (!node.runs()) return;
    if (node.host().began() <= marks_[node.id()]) {
      // The others take no word of it (replicas/stale_disk_detector.h), and its operator gives it
      // an empty disk.
      if (!node.has_old_disk()) {
        truths_.begin()->second.Fail(fmt::format("{} has forgotten its mark", node.name()));
      }
      StartAlone(node);
      return LoseDisk(node);
    }
    node.Start(keepers_);
    if (node.refuses()) return Replace(node);
    if (node.runs() && in_doubt_ == &node) in_doubt_ = nullptr;
  }
  // With an old disk, and nobody hears of it: so the others still have to know it afterwards.
  void StartAlone(CopyNode& node) {
    alone_ = &node;
    node.Start(keepers_);
    for (int tick = 0; tick < 2 * RaftHost::kElectionTicks; ++tick) {
      clock_.Advance(std::chrono::milliseconds(125));
      node.RunAll();
    }
    node.CutPower(0, SimDisk::Loss::kNothing);
    node.Open();
    alone_ = nullptr;
    if (!node.runs() || node.host().began() <= marks_[node.id()]) return;
    truths_.begin()->second.Fail(
        fmt::format("the old disk of {} passes for a good one", node.name()));
  }
  // A damaged disk, as its operator would do it.
  void Replace(CopyNode& node) {
    ++damaged_;
    LoseDisk(node);
  }

  bool AreApart(const CopyNode& a, const CopyNode& b) const {
    const auto half = [this](const CopyNode& node) { return apart_ >> (node.name().back() - '0'); };
    return ((half(a) ^ half(b)) & 1) != 0;
  }
  // Some that are on their way to this node.
  void Deliver(CopyNode& node, size_t count) {
    for (; count > 0; --count) {
      std::vector<size_t> places;
      for (size_t i = 0; i < packets_.size(); ++i) {
        if (packets_[i].to == node.id()) places.push_back(i);
      }
      if (places.empty()) return;
      const size_t place = places[random_.Below(places.size())];
      const Packet packet = packets_[place];
      // One in fifty comes again.
      if (!random_.OneIn(50)) {
        packets_.erase(packets_.begin() + static_cast<std::ptrdiff_t>(place));
      }
      if (!AreApart(*packet.from, node) && !random_.Percent(lost_percent_)) Hand(packet, node);
    }
  }
  static void Hand(const Packet& packet, CopyNode& node) {
    if (node.runs()) node.host().Receive(packet.group, packet.sender, packet.message);
  }
  void DeliverAll() {
    while (!packets_.empty() && problem().empty()) {
      for (const Packet& packet : std::exchange(packets_, {})) {
        if (CopyNode* const node = Find(packet.to)) Hand(packet, *node);
      }
      for (const auto& node : nodes_) node->RunAll();
    }
  }

  // What was not acknowledged, and new messages, to the leaders.
  void Publish(bool new_ones = true) {
    for (const auto& node : nodes_) {
      if (!node->runs()) continue;
      for (Stream& stream : streams_) {
        const auto log = node->copy(stream.group).led();
        if (log == nullptr) continue;
        // Its publisher may have lost patience with another node.
        if (stream.IsAt(*node) || random_.OneIn(2)) continue;
        if (new_ones) AddTo(stream);
        if (stream.open.empty()) continue;
        stream.at = NodeLife(*node);
        log->Append(AppendOf(stream, *log, static_cast<uint64_t>(&stream - streams_.data())));
      }
    }
  }
  void AddTo(Stream& stream) {
    for (size_t more = random_.Below(4); more > 0; --more) stream.open.insert(++stream.last);
  }
  static core::Append AppendOf(const Stream& stream, store::TopicStore& leader, uint64_t waiter) {
    const core::TopicSettings settings = {.replay = core::ReplayKind::kDisk,
                                          .durability = core::Durability::kSync};
    core::Append append{.topic = leader.Create(stream.topic, settings),
                        .producer_id = stream.producer,
                        .owner = {0, waiter}};
    for (const uint64_t sequence : stream.open) {
      const std::string payload = stream.PayloadOf(sequence);
      append.sequences.push_back({sequence, 1});
      wire::PublishView publish;
      publish.topic = stream.topic;
      publish.payload = payload;
      // Some are larger than a page.
      const std::string filling(sequence % 16 == 0 ? 5000 : 0, '.');
      publish.key = filling;
      append.records.push_back(core::Record::Encode(publish, {}));
    }
    return append;
  }

  void Send(CopyNode& from, GroupId group, MemberId to, std::string_view message) override {
    if (&from == alone_) return;
    marks_[from.id()] = from.host().mark();
    packets_.push_back({&from, group, from.id(), to, std::string(message)});
  }
  void TellMembers(GroupId group, const RaftHost::LeaderView& known) override {
    if (known.term >= known_[group].term) known_[group] = known;
  }
  void Settle(CopyNode& by, const core::ReplayTopic& topic, const core::Settled& settled) override {
    Stream& stream = streams_[settled.owner.waiter];
    if (stream.IsAt(by)) stream.at.reset();
    CopyTruth& truth = truths_.at(stream.group);
    const replicas::ReplicaStore& log = by.copy(stream.group);
    for (const core::AppendPart& part : settled.parts) {
      if (part.error == ErrorCode::kSequenceTooOld) truth.Fail("a sequence is too old");
      if (part.error != ErrorCode::kNone) continue;
      for (uint32_t i = 0; i < part.count; ++i) {
        const uint64_t sequence = part.first_sequence + i;
        stream.open.erase(sequence);
        truth.NoteAcknowledged(log.term(), CopyTruth::ProgressOf(log),
                               {topic.name(), topic.epoch(), part.base + i},
                               stream.PayloadOf(sequence));
      }
    }
  }

  const Conditions conditions_;
  Prng random_;
  ManualClock clock_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText};
  const Folder folder_;
  std::map<GroupId, CopyTruth> truths_{{7, {}}, {8, {}}};
  std::vector<Stream> streams_;
  std::vector<Packet> packets_;
  // Of messages; and whether nodes miss each other all the time, so that logs end in several terms.
  const size_t lost_percent_ = random_.Between(1, 15);
  bool restless_ = random_.OneIn(2);
  // Which half of the network a node is in: a bit for each.
  uint64_t apart_ = 0;
  int step_ = 0;
  std::vector<int> busy_until_;
  // Its pages may get torn; it may not start again.
  CopyNode* in_doubt_ = nullptr;
  const CopyNode* alone_ = nullptr;
  size_t cuts_ = 0;
  size_t lost_ = 0;
  size_t changes_ = 0;
  size_t damaged_ = 0;
  // Since a majority was lost: the node that is asked to recover the groups, and how.
  bool lacks_majority_ = false;
  bool lost_all_ = false;
  bool has_ordered_ = false;
  std::optional<NodeLife> asked_;
  v1::RecoverTopicsRequest request_;
  size_t recovered_ = 0;
  NodeQuestions questions_;
  replicas::MemberList first_;
  // Nodes that are to have a copy, and those that know it.
  std::vector<std::string> keepers_;
  std::set<const CopyNode*> informed_;
  // As the leader of the latest term has said last.
  std::map<GroupId, RaftHost::LeaderView> known_;
  // Of each member, as the others have heard.
  std::map<MemberId, uint64_t> marks_;
  std::vector<std::unique_ptr<CopyNode>> nodes_;
};

}  // namespace

CopiesResult RunCopies(uint64_t seed) {
  return Cluster({.nodes = seed % 4 == 0 ? 5U : 3U,
                  .spare = seed % 2,
                  .loses_majority = seed % 5 == 0,
                  .strands_recovery = seed % 50 == 45},
                 seed)
      .Run();
}

}  // namespace belfry::sim
