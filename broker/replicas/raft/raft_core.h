// SPDX-License-Identifier: Apache-2.0
//
// One member of one shard: the C++ wrapper of etcd's Raft core. The core only makes decisions. Its
// owner stores, sends and applies each output, and then calls Advance.
//
//     Tick, Step, Propose … ─▶ Drive ─▶ output.more? store ─▶ send ─▶ apply ─▶ Advance ─▶ Drive …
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

// kBroken: the core has panicked, typically because stored state is missing, and the member takes
// no further part. kReplaced: other nodes have recovered the shard without this member, which must
// start over (MultiRaft::Reopen).
enum class Role : uint8_t { kFollower, kCandidate, kLeader, kPreCandidate, kBroken, kReplaced };

enum class MemberChange : uint8_t {
  kAddVoter = kBelfryRaftAddVoter,
  kRemove = kBelfryRaftRemove,
  kAddLearner = kBelfryRaftAddLearner
};
// Returns the note of a membership change, or nullopt if `data` is any other entry. Proposed data
// must therefore never begin with kBelfryRaftChanged.
std::optional<std::string_view> ReadMemberChange(std::string_view data);

// Returns true for an encoded raftpb.Message whose first field says MsgApp.
inline bool IsAppend(std::string_view message) { return message.starts_with("\x08\x03"); }

struct RaftOptions {
  // A member campaigns after one to two times this many ticks without hearing from a leader.
  int election_ticks = 5;
  int heartbeat_ticks = 1;
  uint64_t message_bytes_max = 1 << 20;
  int messages_in_flight_max = 64;
  // The leader drops proposals while this many bytes are uncommitted.
  uint64_t uncommitted_bytes_max = 64 << 20;
  // Size of the in-memory cache of the newest entries.
  uint64_t cache_bytes = 16 << 20;
  // A member frees its buffers at once after a Drive that has needed more.
  size_t kept_bytes_max = SIZE_MAX;
  // MultiRaft drives no further member in a pass whose output has reached this size.
  size_t pass_bytes_max = SIZE_MAX;
  // How many shards catch up at once (catch_up_pacer.h).
  size_t catching_up_max = SIZE_MAX;
};

// The result of RaftCore::Drive. Its views are valid until the next Drive.
struct RaftOutput {
  struct Stored {
    MemberId member = 0;
    LogIndex last = 0;
  };
  Role role = Role::kFollower;
  // The core's panic message, if the role is kBroken.
  std::string_view why_broken{};
  // Zero if no leader is known.
  MemberId leader = 0;
  // The leader from which this member must fetch a snapshot, and then Install it. Zero if no
  // snapshot is needed, or if the leader has stopped offering one.
  MemberId lacks = 0;
  // The last index that each member has stored. Empty unless this member leads.
  std::vector<Stored> stored{};
  // Tokens of rejected proposals. A member rejects them if it does not lead, is transferring its
  // leadership, or has too many uncommitted bytes.
  std::vector<uint64_t> dropped{};

  // True if the owner has work to do. Otherwise, only the term and commit index below are valid.
  bool more = false;
  // The state to store, as in RaftLog::Change. If `sync` is set, the write must be synced.
  HardState ballot{};
  bool sync = false;
  std::optional<RaftLog::Run> begin{};
  std::vector<LogEntry> entries{};
  struct Message {
    enum class Kind : uint8_t {
      kOther = kBelfryRaftOtherMessage,
      kHeartbeat = kBelfryRaftHeartbeat,
      kAppend = kBelfryRaftAppend,
      kCommitNotice = kBelfryRaftCommitNotice,
      kLaggingAppendResponse = kBelfryRaftLaggingAppendResponse,
      kLaggingHeartbeatResponse = kBelfryRaftLaggingHeartbeatResponse,
      kKeepAlive = kBelfryRaftKeepAlive,
    };
    MemberId to = 0;
    Kind kind = Kind::kOther;
    std::string_view bytes{};

    // Returns true if the message may be sent before the write, provided that term and vote are
    // unchanged (section 10.2.1 of the Raft thesis).
    bool early() const {
      return kind == Kind::kHeartbeat || kind == Kind::kAppend || kind == Kind::kCommitNotice;
    }
  };
  // Messages to send after the write, unless they are early().
  std::vector<Message> messages{};
  std::vector<LogEntry> committed{};
  // The rounds of Confirm that a quorum has answered, in order.
  std::vector<uint64_t> confirmed{};
};

class RaftCore {
 public:
  // `stored` is the result of RaftLog::Load. `applied` is the last index that the owner has
  // applied, and `members` the membership at that index. If `members` is empty, the member is new
  // and takes no part until it has installed a snapshot.
  RaftCore(const RaftLibrary& library, RaftLog& log, GroupId group, const RaftLog::Stored& stored,
           MemberId self, const Members& members, LogIndex applied, const RaftOptions& options);
  ~RaftCore();
  RaftCore(const RaftCore&) = delete;
  RaftCore& operator=(const RaftCore&) = delete;

  // The following inputs are queued until the next Drive.
  void Tick();
  // Takes a message from another member. Malformed messages are dropped.
  void Step(std::string_view message) {
    Put<uint8_t>(kBelfryRaftStep);
    PutBytes(message);
  }
  // Proposes an entry. If it is rejected, RaftOutput::dropped lists `token`.
  void Propose(std::string_view data, uint64_t token);
  // Transfers leadership to `member`. Ignored unless this member leads.
  void Lead(MemberId member) {
    Put<uint8_t>(kBelfryRaftLead);
    Put<uint64_t>(member);
  }
  // Steps down to follower in the next term. Ignored unless this member leads.
  void Resign() { Put<uint8_t>(kBelfryRaftResign); }
  // Asks a quorum to confirm that this member still leads. If it does not, no answer comes.
  void Confirm(uint64_t round) {
    Put<uint8_t>(kBelfryRaftConfirm);
    Put<uint64_t>(round);
  }
  // Reports that the log is compacted up to and including `through` (RaftLog::Forget).
  void Forget(LogIndex through) {
    Put<uint8_t>(kBelfryRaftForget);
    Put<uint64_t>(through);
  }
  // Proposes a membership change. Ignored unless this member leads and no other change is pending.
  // The committed entry carries `note` (ReadMemberChange).
  void Propose(MemberChange change, MemberId member, std::string_view note);
  // Reports that the owner has installed a snapshot from member `from`. The snapshot ends with
  // entry `at`, and `members` is its membership.
  void Install(MemberId from, RaftLog::Run at, const Members& members);
  // Reports that the last output has been stored, sent and applied. Its views end here.
  void Advance();

  // Passes all queued inputs to the core in one call, and returns what to do next.
  const RaftOutput& Drive();
  // The input and output of the last Drive.
  size_t driven_bytes() const { return driven_bytes_; }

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
  const size_t kept_bytes_max_;
  uintptr_t core_ = 0;
  std::string input_;
  // Tokens of the proposals in `input_`, in order.
  std::vector<uint64_t> tokens_;
  RaftOutput output_;
  // Buffer for the entries that the core reads back from the log.
  std::string read_;
  // The most bytes that one Drive has passed in and out: since the buffers were last freed, and
  // since the last tick.
  size_t peak_bytes_ = 0;
  size_t recent_bytes_ = 0;
  size_t driven_bytes_ = 0;
  // True if the next Drive frees the buffers.
  bool shrinks_ = false;
};

}  // namespace belfry::replicas
