// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/raft/raft_core.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "common/check.h"

namespace belfry::replicas {
namespace {

static_assert(kRecoveryShift == kBelfryRaftRecoveryShift);
static_assert(static_cast<int>(Role::kReplaced) == kBelfryRaftReplaced);
static_assert(std::endian::native == std::endian::little, "as raft_core_abi.h has numbers");

// Buffers up to this size are never freed.
constexpr size_t kKeptBytes = 64 << 10;

class OutputReader {
 public:
  explicit OutputReader(std::string_view bytes) : left_(bytes) {}

  template <class T>
  T Take() {
    T number{};
    std::memcpy(&number, TakeBytes(sizeof(number)).data(), sizeof(number));
    return number;
  }
  std::string_view TakeBytes(size_t size) {
    BELFRY_CHECK(size <= left_.size());
    const std::string_view taken = left_.substr(0, size);
    left_.remove_prefix(size);
    return taken;
  }
  LogEntry TakeEntry() {
    LogEntry entry;
    entry.index = Take<uint64_t>();
    entry.term = Take<uint64_t>();
    entry.data = TakeBytes(Take<uint32_t>());
    return entry;
  }
  void TakeEntries(std::vector<LogEntry>& out) {
    out.resize(Take<uint32_t>());
    for (LogEntry& entry : out) entry = TakeEntry();
  }

 private:
  std::string_view left_;
};

template <class T>
void Append(std::string& out, T number) {
  out.append(reinterpret_cast<const char*>(&number), sizeof(number));
}

}  // namespace

std::optional<std::string_view> ReadMemberChange(std::string_view data) {
  constexpr size_t kHead = 1 + 1 + sizeof(MemberId);
  if (data.size() < kHead || data.front() != kBelfryRaftChanged) return std::nullopt;
  return data.substr(kHead);
}

RaftCore::RaftCore(const RaftLibrary& library, RaftLog& log, GroupId group,
                   const RaftLog::Stored& stored, MemberId self, const Members& members,
                   LogIndex applied, const RaftOptions& options)
    : library_(library), log_(log), group_(group), kept_bytes_max_(options.kept_bytes_max) {
  std::vector<belfry_raft_run> runs;
  for (const RaftLog::Run& run : stored.runs) runs.push_back({run.first, run.term});
  belfry_raft_options out{};
  out.id = self;
  out.voters = members.voters.data();
  out.voter_count = members.voters.size();
  out.learners = members.learners.data();
  out.learner_count = members.learners.size();
  out.term = stored.ballot.term;
  out.vote = stored.ballot.vote;
  // Applied entries are committed, even if the stored commit index is older.
  out.commit = std::max(stored.ballot.commit, applied);
  out.applied = applied;
  out.last = stored.last;
  out.runs = runs.data();
  out.run_count = runs.size();
  out.read = &RaftCore::Read;
  out.host = this;
  out.election_ticks = options.election_ticks;
  out.heartbeat_ticks = options.heartbeat_ticks;
  out.message_bytes_max = options.message_bytes_max;
  out.messages_in_flight_max = options.messages_in_flight_max;
  out.uncommitted_bytes_max = options.uncommitted_bytes_max;
  out.cache_bytes = options.cache_bytes;
  core_ = library_.open(&out);
  BELFRY_CHECK(core_ != 0);
}

RaftCore::~RaftCore() { library_.close(core_); }

void RaftCore::Tick() {
  Put<uint8_t>(kBelfryRaftTick);
  // A backlog, as after a stall, makes the buffers large. A steady load keeps them.
  const bool is_oversized = std::exchange(recent_bytes_, 0) < peak_bytes_ / 8;
  if (is_oversized && peak_bytes_ > kKeptBytes) {
    Put<uint8_t>(kBelfryRaftShrink);
    peak_bytes_ = 0;
    shrinks_ = true;
  }
}

void RaftCore::Advance() {
  if (peak_bytes_ > kept_bytes_max_) {
    // Until it has the Advance, the core makes no new output.
    const uint8_t shrink = kBelfryRaftShrink;
    const uint8_t* unused = nullptr;
    size_t unused_size = 0;
    library_.drive(core_, &shrink, sizeof(shrink), &unused, &unused_size);
    input_.shrink_to_fit();
    std::string().swap(read_);
    peak_bytes_ = recent_bytes_ = 0;
  }
  Put<uint8_t>(kBelfryRaftAdvance);
}

void RaftCore::Propose(std::string_view data, uint64_t token) {
  Put<uint8_t>(kBelfryRaftPropose);
  PutBytes(data);
  tokens_.push_back(token);
}

void RaftCore::Propose(MemberChange change, MemberId member, std::string_view note) {
  Put<uint8_t>(kBelfryRaftChange);
  Put<uint8_t>(static_cast<uint8_t>(change));
  Put<uint64_t>(member);
  PutBytes(note);
}

void RaftCore::Install(MemberId from, RaftLog::Run at, const Members& members) {
  Put<uint8_t>(kBelfryRaftInstall);
  Put<uint64_t>(from);
  Put<uint64_t>(at.first);
  Put<uint64_t>(at.term);
  PutMembers(members.voters);
  PutMembers(members.learners);
}

int RaftCore::Read(void* self, uint64_t from, uint64_t to, uint64_t bytes_max,
                   const uint8_t** entries, size_t* size) {
  auto& core = *static_cast<RaftCore*>(self);
  std::string& out = core.read_;
  out.clear();
  core.log_.Read(core.group_, from, [&](const LogEntry& entry) {
    if (entry.index >= to || (!out.empty() && out.size() + entry.data.size() > bytes_max)) {
      return false;
    }
    Append(out, entry.index);
    Append(out, entry.term);
    Append(out, static_cast<uint32_t>(entry.data.size()));
    out += entry.data;
    return true;
  });
  *entries = reinterpret_cast<const uint8_t*>(out.data());
  *size = out.size();
  return out.empty() ? 1 : 0;
}

const RaftOutput& RaftCore::Drive() {
  const uint8_t* bytes = nullptr;
  size_t size = 0;
  library_.drive(core_, reinterpret_cast<const uint8_t*>(input_.data()), input_.size(), &bytes,
                 &size);
  driven_bytes_ = input_.size() + size;
  recent_bytes_ = std::max(recent_bytes_, driven_bytes_);
  peak_bytes_ = std::max(peak_bytes_, recent_bytes_);
  input_.clear();
  if (std::exchange(shrinks_, false)) {
    input_.shrink_to_fit();
    std::string().swap(read_);
    output_ = {};
  }
  OutputReader in({reinterpret_cast<const char*>(bytes), size});
  output_.role = in.Take<Role>();
  output_.ballot.term = in.Take<uint64_t>();
  output_.leader = in.Take<uint64_t>();
  output_.ballot.commit = in.Take<uint64_t>();
  output_.lacks = in.Take<uint64_t>();
  output_.stored.resize(in.Take<uint32_t>());
  for (RaftOutput::Stored& stored : output_.stored) {
    stored.member = in.Take<uint64_t>();
    stored.last = in.Take<uint64_t>();
  }
  output_.dropped.resize(in.Take<uint32_t>());
  for (uint64_t& token : output_.dropped) token = tokens_[in.Take<uint32_t>()];
  tokens_.clear();
  output_.more = in.Take<uint8_t>() != 0;
  if (output_.role == Role::kBroken) output_.why_broken = in.TakeBytes(in.Take<uint32_t>());
  if (!output_.more) return output_;
  output_.sync = in.Take<uint8_t>() != 0;
  output_.ballot.vote = in.Take<uint64_t>();
  const RaftLog::Run begin = {in.Take<uint64_t>(), in.Take<uint64_t>()};
  output_.begin = begin.first == 0 ? std::nullopt : std::optional(begin);
  in.TakeEntries(output_.entries);
  output_.messages.resize(in.Take<uint32_t>());
  for (RaftOutput::Message& message : output_.messages) {
    message.to = in.Take<uint64_t>();
    message.kind = in.Take<RaftOutput::Message::Kind>();
    message.bytes = in.TakeBytes(in.Take<uint32_t>());
  }
  in.TakeEntries(output_.committed);
  output_.confirmed.resize(in.Take<uint32_t>());
  for (uint64_t& round : output_.confirmed) round = in.Take<uint64_t>();
  return output_;
}

}  // namespace belfry::replicas
