// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/agreement.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

#include "broker/replicas/raft/multi_raft.h"
#include "common/check.h"

namespace belfry::sim {
namespace {

using namespace replicas;

const RaftLibrary& Library() {
  const auto library = RaftLibrary::Load();
  BELFRY_CHECK(library.ok());
  return **library;
}

struct PowerCut {};

class Disk final : public RaftLog {
 public:
  explicit Disk(AgreementFlaw flaw) : flaw_(flaw) {}

  // In the middle of the next write, which is then there or not.
  void CutPowerSoon(bool after_the_write) { cut_ = after_the_write; }
  void CutPower() {
    now_ = flaw_ == AgreementFlaw::kSyncsLater ? before_ : safe_;
    safe_ = before_ = now_;
    cut_.reset();
    for (auto& [group, log] : now_) {
      if (flaw_ == AgreementFlaw::kForgetsVotes) log.ballot.vote = 0;
      if (flaw_ == AgreementFlaw::kForgetsEntries && !log.entries.empty()) {
        log.entries.erase(std::prev(log.entries.end()));
      }
      if (flaw_ == AgreementFlaw::kForgetsTerms) log.ballot = {.term = log.ballot.term / 2};
    }
  }

  Stored Load(GroupId group) override {
    const Log& log = now_[group];
    Stored stored{.ballot = log.ballot, .runs = {log.begin}, .last = log.begin.first};
    if (!log.entries.empty()) stored.last = log.entries.rbegin()->first;
    for (const auto& [index, entry] : log.entries) {
      if (entry.term != stored.runs.back().term) stored.runs.push_back({index, entry.term});
    }
    return stored;
  }
  void Store(std::span<const Change> changes, bool sync) override {
    const std::optional<bool> cut = std::exchange(cut_, std::nullopt);
    if (cut && !*cut) throw PowerCut();
    for (const Change& change : changes) {
      Log& log = now_[change.group];
      log.ballot = change.ballot;
      if (change.begin) {
        log.begin = *change.begin;
        log.entries.clear();
      }
      if (change.entries.empty()) continue;
      log.entries.erase(log.entries.lower_bound(change.entries.front().index), log.entries.end());
      for (const LogEntry& entry : change.entries) {
        log.entries[entry.index] = {entry.term, std::string(entry.data)};
      }
    }
    if (sync) before_ = std::exchange(safe_, now_);
    if (cut) throw PowerCut();
  }
  void Forget(GroupId group, LogIndex through) override {
    Log& log = now_[group];
    const auto last = log.entries.find(through);
    if (last == log.entries.end()) return;
    log.begin = {through, last->second.term};
    log.entries.erase(log.entries.begin(), std::next(last));
  }
  void Read(GroupId group, LogIndex from,
            const std::function<bool(const LogEntry&)>& take) override {
    const Log& log = now_[group];
    for (auto entry = log.entries.find(from); entry != log.entries.end(); ++entry) {
      if (!take({entry->first, entry->second.term, entry->second.data})) return;
    }
  }

 private:
  struct Entry {
    Term term = 0;
    std::string data;
  };
  struct Log {
    HardState ballot{};
    Run begin{};
    std::map<LogIndex, Entry> entries;
  };

  const AgreementFlaw flaw_;
  std::optional<bool> cut_;
  std::map<GroupId, Log> now_;
  std::map<GroupId, Log> safe_;
  // At the sync before that.
  std::map<GroupId, Log> before_;
};

constexpr GroupId kGroups[] = {7, 8};
constexpr std::string_view kForget = "forget ";

// The member that each node is, or was; negative: without a vote.
using Seats = std::vector<int64_t>;

std::string TextOf(const Seats& seats) { return fmt::format("{}", fmt::join(seats, " ")); }
Seats SeatsOf(std::string_view text) {
  std::istringstream numbers{std::string(text)};
  return {std::istream_iterator<int64_t>(numbers), {}};
}
Members IdsOf(const Seats& seats) {
  Members members;
  for (const int64_t id : seats) {
    if (id > 0) members.voters.push_back(static_cast<MemberId>(id));
    if (id < 0) members.learners.push_back(static_cast<MemberId>(-id));
  }
  return members;
}

class Cluster {
 public:
  Cluster(size_t nodes, uint64_t seed, AgreementFlaw flaw = AgreementFlaw::kNone)
      : flaw_(flaw), has_little_memory_(seed % 3 == 0), random_(seed) {
    Library().seed(static_cast<int64_t>(seed));
    for (size_t i = 0; i < nodes; ++i) first_.push_back(++last_member_);
    for (size_t i = 0; i < nodes; ++i) {
      nodes_.push_back(std::make_unique<Node>(*this, i, static_cast<MemberId>(first_[i])));
      nodes_.back()->Start();
    }
  }

  // What went wrong first; empty: nothing.
  const std::string& problem() const { return problem_; }
  size_t accepted() const { return accepted_.size(); }
  size_t copies() const { return copies_; }

  void StepAtRandom() {
    const uint32_t dice = Below(1000);
    Node& node = *nodes_[Below(nodes_.size())];
    if (dice < 635) {
      DeliverOne(/*lossy=*/true);
    } else if (dice < 685) {
      node.Do([&] { node.replicas->SendCommitNotices(); });
    } else if (dice < 785) {
      node.Do([&] { node.replicas->Tick(); });
    } else if (dice < 915) {
      Propose(node);
    } else if (dice < 920) {
      node.CutPower();
    } else if (dice < 925) {
      node.disk->CutPowerSoon(Below(2) == 0);
    } else if (dice < 935) {
      // Apart from the others, or nobody.
      apart_ = Below(2) == 0 ? node.id : 0;
    } else if (dice < 940) {
      node.Do([&] { node.replicas->Lead(kGroups[0], nodes_[Below(nodes_.size())]->id); });
    } else if (dice < 950) {
      node.Do([&] { node.ProposeToForget(Below(3) == 0); });
    } else if (dice < 951) {
      if (!LostDisk()) node.LoseDisk();
    } else if (dice < 953) {
      node.Do([&] { node.replicas->Resign(kGroups[0]); });
    } else if (dice < 960) {
      node.Do([&] { node.ChangeMembers(); });
    } else if (dice < 965) {
      node.TakeCopies();
    } else if (dice < 970) {
      // It may be wrong.
      node.Do([&] { node.replicas->ExpireElectionTimer(kGroups[0], /*run=*/Below(2) == 0); });
    } else {
      node.Start();
    }
  }

  // The leader goes, and the others hear of that. Whether one of them leads after three ticks,
  // which none would begin to want by itself for some.
  bool Succeed() {
    const auto leader = [this] {
      const auto leads = [](const auto& node) {
        return node->replicas != nullptr && node->replicas->state(kGroups[0]).role == Role::kLeader;
      };
      const auto found = std::find_if(nodes_.begin(), nodes_.end(), leads);
      return found == nodes_.end() ? nullptr : found->get();
    };
    while (leader() == nullptr) {
      for (const auto& node : nodes_) node->Tick();
      while (!packets_.empty()) DeliverOne(/*lossy=*/false);
    }
    leader()->CutPower();
    std::vector<Node*> there;
    for (const auto& node : nodes_) {
      if (node->replicas == nullptr) continue;
      node->Do([&] { node->replicas->ExpireElectionTimer(kGroups[0], /*run=*/false); });
      there.push_back(node.get());
    }
    for (int turn = 0; turn < 3 && leader() == nullptr; ++turn) {
      for (Node* node : there) node->Tick();
      there[turn % there.size()]->Do([&] {
        there[turn % there.size()]->replicas->ExpireElectionTimer(kGroups[0], /*run=*/true);
      });
      while (!packets_.empty()) DeliverOne(/*lossy=*/false);
    }
    return leader() != nullptr;
  }

  // All are there, and hear each other. Afterwards all have what was accepted, once.
  void Heal() {
    apart_ = 0;
    for (int round = 0; round < 100 && problem_.empty(); ++round) {
      for (const auto& node : nodes_) {
        node->Start();
        node->Tick();
        node->Do([&] { node->ChangeMembers(); });
        node->TakeCopies();
      }
      while (!packets_.empty()) DeliverOne(/*lossy=*/false);
      if (round == 30 || round == 60) {
        for (const auto& node : nodes_) Propose(*node);
      }
    }
    for (const GroupId group : kGroups) {
      std::multiset<std::string> all;
      for (const auto& [index, data] : chosen_[group]) all.insert(data);
      for (const auto& node : nodes_) {
        if (node->now[group].last.first != chosen_[group].size()) {
          Fail(fmt::format("member {} has {} of {}", node->id, node->now[group].last.first,
                           chosen_[group].size()));
        }
      }
      for (const auto& [in, data] : accepted_) {
        if (in == group && all.count(data) != 1) {
          Fail(fmt::format("{} was accepted and is there {} times", data, all.count(data)));
        }
      }
    }
  }

 private:
  // What a node has made of a group's log.
  struct Copy {
    RaftLog::Run last{};
    Seats members;
  };
  struct Node final : MultiRaft::Owner {
    Node(Cluster& in, size_t at, MemberId number) : cluster(in), place(at), id(number) { Format(); }

    void Format() {
      disk = std::make_unique<Disk>(cluster.flaw_);
      for (const GroupId group : kGroups) kept[group] = {};
    }
    void Start() {
      if (replicas != nullptr) return;
      now = kept;
      RaftOptions options{.message_bytes_max = 100, .cache_bytes = 50};
      if (cluster.has_little_memory_) {
        options.kept_bytes_max = 300;
        options.pass_bytes_max = options.catching_up_max = 1;
      }
      replicas = std::make_unique<MultiRaft>(Library(), *disk, *this, options);
      Do([&] {
        for (const GroupId group : kGroups) {
          replicas->Open(group, id, IdsOf(MembersOf(group)), now[group].last);
        }
      });
    }
    Seats MembersOf(GroupId group) {
      if (!now[group].members.empty()) return now[group].members;
      return cluster.first_[place] == static_cast<int64_t>(id) ? cluster.first_ : Seats();
    }
    template <class Work>
    void Do(const Work& work) {
      if (replicas == nullptr) return;
      try {
        work();
        replicas->Turn();
      } catch (const PowerCut&) {
        return CutPower();
      }
      for (const GroupId group : kGroups) {
        const MultiRaft::State& state = replicas->state(group);
        if (state.role == Role::kLeader) cluster.NoteLeader(group, state.term, id);
        if (state.role != Role::kBroken) continue;
        cluster.Fail(fmt::format("member {} is broken: {}", id, replicas->why_broken(group)));
      }
    }
    // Enough time has passed for commit notices, too.
    void Tick() {
      Do([this] {
        replicas->SendCommitNotices();
        replicas->Tick();
      });
    }
    void CutPower() {
      replicas.reset();
      proposed.clear();
      disk->CutPower();
    }
    void LoseDisk() {
      CutPower();
      Format();
      if (cluster.flaw_ == AgreementFlaw::kKeepsItsNumber) return;
      id = static_cast<MemberId>(++cluster.last_member_);
    }

    void Send(GroupId group, MemberId to, std::string_view message) override {
      cluster.packets_.push_back({group, id, to, std::string(message)});
    }
    void Apply(GroupId group, std::span<const LogEntry> entries) override {
      Copy& copy = now[group];
      for (const LogEntry& entry : entries) {
        // It came with a copy.
        if (entry.index <= copy.last.first) continue;
        cluster.NoteApplied(*this, group, entry);
        copy.last = {entry.index, entry.term};
        if (const auto members = ReadMemberChange(entry.data)) copy.members = SeatsOf(*members);
        if (entry.data.starts_with(kForget)) {
          // Before what is needed to apply it again is gone.
          if (cluster.flaw_ != AgreementFlaw::kForgetsUnkept) kept[group] = copy;
          replicas->Forget(group, std::stoull(std::string(entry.data.substr(kForget.size()))));
        }
        // The client that proposed it here has its answer.
        if (proposed.erase(std::string(entry.data)) != 0) {
          cluster.accepted_.emplace(group, entry.data);
        }
      }
    }
    void ProposeToForget(bool what_others_lack) {
      LogIndex through = now[kGroups[0]].last.first;
      for (const auto& stored : replicas->state(kGroups[0]).stored) {
        if (!what_others_lack) through = std::min(through, stored.last);
      }
      if (through != 0) replicas->Propose(kGroups[0], fmt::format("{}{}", kForget, through), 0);
    }
    void OnDropped(GroupId, uint64_t token) override { proposed.erase(std::to_string(token)); }

    // A step of what a leader does about a node that is another member now.
    void ChangeMembers() {
      for (const GroupId group : kGroups) {
        if (replicas->state(group).role != Role::kLeader) continue;
        Seats seats = MembersOf(group);
        for (size_t at = 0; at < seats.size(); ++at) {
          const MemberId member = cluster.nodes_[at]->id;
          const auto there = static_cast<int64_t>(member);
          const int64_t seat = std::exchange(seats[at], 0);
          if (seat == there) {
            seats[at] = seat;
            continue;
          }
          auto change = MemberChange::kRemove;
          if (seat == 0) {
            seats[at] = -there;
            change = MemberChange::kAddLearner;
          } else if (seat == -there) {
            if (!HasAll(group, member)) break;
            seats[at] = there;
            change = MemberChange::kAddVoter;
          }
          const MemberId of =
              change == MemberChange::kRemove ? static_cast<MemberId>(std::abs(seat)) : member;
          replicas->Propose(group, change, of, TextOf(seats));
          break;
        }
      }
    }
    bool HasAll(GroupId group, MemberId member) {
      const MultiRaft::State& state = replicas->state(group);
      return std::any_of(state.stored.begin(), state.stored.end(), [&](const auto& stored) {
        return stored.member == member && stored.last >= state.commit;
      });
    }
    // Of the members that have cut off what this one lacks.
    void TakeCopies() {
      if (replicas == nullptr) return;
      for (const GroupId group : kGroups) {
        if (replicas == nullptr) return;
        const MemberId from = replicas->state(group).lacks;
        Node* const source = cluster.Find(from);
        if (source == nullptr || source->replicas == nullptr) continue;
        const Copy& copy = source->now[group];
        const Members ids = IdsOf(copy.members);
        const auto has = [&](const std::vector<MemberId>& members) {
          return std::find(members.begin(), members.end(), id) != members.end();
        };
        if (copy.last.first <= now[group].last.first) continue;
        if (!copy.members.empty() && !has(ids.voters) && !has(ids.learners)) continue;
        ++cluster.copies_;
        now[group] = kept[group] = copy;
        // The process may end before the core knows.
        if (cluster.Below(4) == 0) return CutPower();
        Do([&] { replicas->Install(group, from, copy.last, IdsOf(MembersOf(group))); });
      }
    }

    Cluster& cluster;
    const size_t place;
    MemberId id;
    std::unique_ptr<Disk> disk;
    std::unique_ptr<MultiRaft> replicas;
    std::map<GroupId, Copy> now;
    // Of that, what survives a power cut.
    std::map<GroupId, Copy> kept;
    std::set<std::string> proposed;
  };
  struct Packet {
    GroupId group = 0;
    MemberId from = 0;
    MemberId to = 0;
    std::string message;
  };

  uint32_t Below(size_t end) { return static_cast<uint32_t>(random_() % end); }
  void Fail(const std::string& what) {
    if (problem_.empty()) problem_ = what;
  }

  void Propose(Node& node) {
    const uint64_t token = ++last_token_;
    if (flaw_ == AgreementFlaw::kAnswersAtOnce && node.replicas != nullptr &&
        node.replicas->state(kGroups[token % 2]).role == Role::kLeader) {
      accepted_.emplace(kGroups[token % 2], std::to_string(token));
    }
    node.proposed.insert(std::to_string(token));
    node.Do([&] { node.replicas->Propose(kGroups[token % 2], std::to_string(token), token); });
  }

  void DeliverOne(bool lossy) {
    if (packets_.empty()) return;
    const size_t place = lossy ? Below(packets_.size()) : 0;
    const Packet packet = packets_[place];
    // One in fifty comes again.
    if (!lossy || Below(50) != 0) {
      packets_.erase(packets_.begin() + static_cast<std::ptrdiff_t>(place));
    }
    const bool cut = (packet.from == apart_) != (packet.to == apart_);
    if (cut || (lossy && Below(20) == 0)) return;
    Node* const to = Find(packet.to);
    if (to != nullptr) to->Do([&] { to->replicas->Step(packet.group, packet.message); });
  }
  // None: it has lost its disk, or there is none of that number.
  Node* Find(MemberId member) {
    for (const auto& node : nodes_) {
      if (node->id == member) return node.get();
    }
    return nullptr;
  }
  // Some node has, and is not back in all groups: another one would be one too many.
  bool LostDisk() {
    return std::any_of(nodes_.begin(), nodes_.end(), [&](const auto& lost) {
      return std::any_of(nodes_.begin(), nodes_.end(), [&](const auto& node) {
        return std::any_of(std::begin(kGroups), std::end(kGroups), [&](GroupId group) {
          const Seats seats = node->MembersOf(group);
          return seats.empty() || seats[lost->place] != static_cast<int64_t>(lost->id);
        });
      });
    });
  }

  void NoteLeader(GroupId group, Term term, MemberId member) {
    const MemberId first = leaders_.try_emplace({group, term}, member).first->second;
    if (first != member) {
      Fail(fmt::format("members {} and {} lead in term {}", first, member, term));
    }
  }
  void NoteApplied(Node& node, GroupId group, const LogEntry& entry) {
    if (const LogIndex number = node.now[group].last.first + 1; number != entry.index) {
      Fail(fmt::format("member {} got entry {} as number {}", node.id, entry.index, number));
    }
    const std::string& first =
        chosen_[group].try_emplace(entry.index, std::string(entry.data)).first->second;
    if (first != entry.data) {
      Fail(fmt::format("entry {} is \"{}\" and \"{}\"", entry.index, first, entry.data));
    }
  }

  const AgreementFlaw flaw_;
  const bool has_little_memory_;
  std::mt19937_64 random_;
  int64_t last_member_ = 0;
  Seats first_;
  size_t copies_ = 0;
  std::vector<std::unique_ptr<Node>> nodes_;
  std::vector<Packet> packets_;
  MemberId apart_ = 0;
  uint64_t last_token_ = 0;
  std::string problem_;
  // What everybody has to agree on.
  std::map<std::pair<GroupId, Term>, MemberId> leaders_;
  std::map<GroupId, std::map<LogIndex, std::string>> chosen_;
  std::set<std::pair<GroupId, std::string>> accepted_;
};

}  // namespace

bool SucceedsAtOnce(size_t nodes, uint64_t seed) { return Cluster(nodes, seed).Succeed(); }

AgreementResult RunAgreement(size_t nodes, uint64_t seed, int steps, AgreementFlaw flaw) {
  Cluster cluster(nodes, seed, flaw);
  for (int i = 0; i < steps && cluster.problem().empty(); ++i) cluster.StepAtRandom();
  if (cluster.problem().empty()) cluster.Heal();
  return {.problem = cluster.problem(), .accepted = cluster.accepted(), .copies = cluster.copies()};
}

}  // namespace belfry::sim
