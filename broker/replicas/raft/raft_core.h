// SPDX-License-Identifier: Apache-2.0
//
// One member of one group: etcd's raft core with its inputs and outputs as C++ has them. It
// decides; storing, sending and applying are its owner's, who says Advance when an output is done
// with.
//
//     Tick, Step, Propose … ──▶ Drive ──▶ output.more? store ─▶ send ─▶ apply ─▶ Advance ──▶ Drive
//     …
//
// Threads: Confined to its owner. Ownership: library and log outlive it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replicas/raft/raft_library.h"
#include "broker/replicas/raft/raft_log.h"

namespace belfry::replicas {

// kBroken: it has forgotten what it had stored, and takes no part any more. kReplaced: the others
// have recovered the group without this member, which has to begin again (Replicas::Reopen).
enum class Role : uint8_t { kFollower, kCandidate, kLeader, kPreCandidate, kBroken, kReplaced };

enum class MemberChange : uint8_t {
  kAddVoter = kBelfryRaftAddVoter,
  kRemove = kBelfryRaftRemove,
  kAddLearner = kBelfryRaftAddLearner
};
// The note of a committed entry that changed the members; none: it is another one. Proposed data
// never begins with kBelfryRaftChanged.
std::optional<std::string_view> ReadMemberChange(std::string_view data);

struct RaftOptions {
  // A member that hears of no leader for one to two times as long wants to lead.
  int election_ticks = 5;
  int heartbeat_ticks = 1;
  uint64_t message_bytes_max = 1 << 20;
  int messages_in_flight_max = 64;
  // Proposals beyond it are dropped.
  uint64_t uncommitted_bytes_max = 64 << 20;
  // Of the newest entries, which it keeps in memory.
  uint64_t cache_bytes = 16 << 20;
};

// Views are good until the next Drive.
struct RaftOutput {
  struct Stored {
    MemberId member = 0;
    LogIndex last = 0;
  };
  Role role = Role::kFollower;
  // With kBroken: the core's own words.
  std::string_view why_broken{};
  // 0: it knows of none.
  MemberId leader = 0;
  // This one has cut off entries that are missing here: Install a copy from there. 0: none,
  // or that member has stopped offering one.
  MemberId lacks = 0;
  // Of the leader: how far the log of each member reaches.
  std::vector<Stored> stored{};
  // Tokens of proposals that were not taken: it does not lead, or too much is under way.
  std::vector<uint64_t> dropped{};

  // There is something to do; none of the following stands otherwise.
  bool more = false;
  // To be stored, safely if `sync`. The entries come in the place of any at and behind theirs.
  // `begin`: as RaftLog::Change.
  Ballot ballot{};
  bool sync = false;
  std::optional<RaftLog::Run> begin{};
  std::vector<LogEntry> entries{};
  struct Message {
    enum class Kind : uint8_t {
      kOther = kBelfryRaftOtherMessage,
      kHeartbeat = kBelfryRaftHeartbeat,
      kAppend = kBelfryRaftAppend,
      kCommitNotice = kBelfryRaftCommitNotice,
    };
    MemberId to = 0;
    Kind kind = Kind::kOther;
    std::string_view bytes{};

    // May go before anything is stored, if term and vote are as they were (section 10.2.1 of the
    // raft thesis).
    bool early() const { return kind != Kind::kOther; }
  };
  // To be sent when that is done.
  std::vector<Message> messages{};
  std::vector<LogEntry> committed{};
  // Rounds of Confirm that a majority has answered, in their order.
  std::vector<uint64_t> confirmed{};
};

class RaftCore {
 public:
  // `stored`: what the log has of the group. `applied`: what the owner has applied already.
  // `members`: as of then; none: it is new, and has to be given a copy first.
  RaftCore(const RaftLibrary& library, RaftLog& log, GroupId group, const RaftLog::Stored& stored,
           MemberId self, const Members& members, LogIndex applied, const RaftOptions& options);
  ~RaftCore();
  RaftCore(const RaftCore&) = delete;
  RaftCore& operator=(const RaftCore&) = delete;

  // Inputs, which wait for Drive.
  void Tick() { Put<uint8_t>(kBelfryRaftTick); }
  // From another member. One that is malformed is as good as lost.
  void Step(std::string_view message) {
    Put<uint8_t>(kBelfryRaftStep);
    PutBytes(message);
  }
  // `token`: see RaftOutput::dropped.
  void Propose(std::string_view data, uint64_t token);
  // Another member should lead, if this one does.
  void Lead(MemberId member) {
    Put<uint8_t>(kBelfryRaftLead);
    Put<uint64_t>(member);
  }
  // It leads no more in this term, if it does.
  void Resign() { Put<uint8_t>(kBelfryRaftResign); }
  // Asks a majority whether this member still leads. No answer comes if it does not.
  void Confirm(uint64_t round) {
    Put<uint8_t>(kBelfryRaftConfirm);
    Put<uint64_t>(round);
  }
  // The entries up to here are not needed any more: see RaftLog.
  void Forget(LogIndex through) {
    Put<uint8_t>(kBelfryRaftForget);
    Put<uint64_t>(through);
  }
  // Of the members, if this one leads. Dropped while another change is under way. `note` comes back
  // with the entry (ReadMemberChange).
  void Propose(MemberChange change, MemberId member, std::string_view note);
  // The owner has a copy of what `from` had applied up to `at`, when these were the members.
  void Install(MemberId from, RaftLog::Run at, const Members& members);
  // All that the last output asked for is done.
  void Advance() { Put<uint8_t>(kBelfryRaftAdvance); }

  const RaftOutput& Drive();

 private:
  static int Read(void* self, uint64_t from, uint64_t to, uint64_t bytes_max,
                  const uint8_t** entries, size_t* size);

  template <class T>
  void Put(T number) {
    input_.append(reinterpret_cast<const char*>(&number), sizeof(number));
  }
  void PutBytes(std::string_view bytes) {
    Put<uint32_t>(static_cast<uint32_t>(bytes.size()));
    input_ += bytes;
  }
  void PutMembers(const std::vector<MemberId>& members) {
    Put<uint32_t>(static_cast<uint32_t>(members.size()));
    for (const MemberId member : members) Put<uint64_t>(member);
  }

  const RaftLibrary& library_;
  RaftLog& log_;
  const GroupId group_;
  uintptr_t core_ = 0;
  std::string input_;
  // Of the proposals in the input.
  std::vector<uint64_t> tokens_;
  RaftOutput output_;
  // Entries that the core wanted to see again.
  std::string read_;
};

}  // namespace belfry::replicas
