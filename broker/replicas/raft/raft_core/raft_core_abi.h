/* SPDX-License-Identifier: Apache-2.0
 *
 * What libbelfry-raft.so exports: the raft core of etcd for one member of one group. A pure state
 * machine: it opens no file, no socket and no thread of its own that works, and knows no time but
 * ticks. C, because it is written in Go (raft_core.go) and used from C++ (raft_core.h).
 *
 * Numbers are little-endian. A call's output is good until the next call for the same core.
 *
 * Threads: calls for one core come one after the other, from any thread.
 */
#ifndef BELFRY_RAFT_CORE_ABI_H
#define BELFRY_RAFT_CORE_ABI_H

#include <stddef.h>
#include <stdint.h>

/* Reads the stored entries [from, to): as many as fit into bytes_max, one at the least, each as an
 * entry of the output below. They stay until the next call. Not 0: it cannot. */
typedef int (*belfry_raft_read)(void* host, uint64_t from, uint64_t to, uint64_t bytes_max,
                                const uint8_t** entries, size_t* size);

/* Entries from `first` to the next run's are of this term. */
typedef struct {
  uint64_t first;
  uint64_t term;
} belfry_raft_run;

typedef struct {
  uint64_t id;
  /* As of `applied`. None of either: it is new, and has to be given a copy first. */
  const uint64_t* voters;
  size_t voter_count;
  const uint64_t* learners;
  size_t learner_count;

  /* What was stored. Of the log: runs[0].first is the index before its first entry. */
  uint64_t term;
  uint64_t vote;
  uint64_t commit;
  uint64_t applied;
  uint64_t last;
  const belfry_raft_run* runs;
  size_t run_count;
  belfry_raft_read read;
  void* host;

  int32_t election_ticks;
  int32_t heartbeat_ticks;
  uint64_t message_bytes_max;
  int32_t messages_in_flight_max;
  /* Proposals beyond it are dropped. */
  uint64_t uncommitted_bytes_max;
  /* Of the newest entries, which are kept in memory. */
  uint64_t cache_bytes;
} belfry_raft_options;

/* What belfry_raft_enter runs. */
typedef void (*belfry_raft_work)(void* argument);

/* belfry_raft_drive takes any number of these, and then says what is to be done:
 *
 *   in:   kTick
 *         kStep size:u32 message      of another member
 *         kPropose size:u32 data
 *         kLead member:u64            make it the leader, if this one is
 *         kResign                     it does not lead in this term any more
 *         kConfirm round:u64          ask a majority whether it still leads (raft's read index)
 *         kAdvance                    all that the last output asked for is done
 *         kForget index:u64           the entries up to there are not needed any more
 *         kChange change:u8 member:u64 size:u32 note
 *                                     of the members; dropped while another one is under way
 *         kInstall from:u64 index:u64 term:u64 count:u32 (voter:u64)* count:u32 (learner:u64)*
 *                                     a copy has come of what `from` had applied up to there
 *
 *   out:  role:u8 term:u64 leader:u64 commit:u64
 *         lacks:u64               has cut off entries that this member needs: a copy has to come
 *                                 from there; 0: none
 *         count:u32 (member:u64 stored:u64)*      of the leader: how far the log of each reaches
 *         count:u32 (place:u32)*  proposals of this call that were dropped
 *         more:u8                 0: the end, but see kBroken
 *         sync:u8 vote:u64        term, vote and commit are to be stored; `sync`: safely
 *         begin:u64 begin_term:u64        not 0: all entries go, the log continues behind it
 *         count:u32 entry*        to be stored, instead of any at and behind their place
 *         count:u32 (to:u64 kind:u8 size:u32 message)*        to be sent when that is done
 *         count:u32 entry*        committed, to be applied
 *         count:u32 (round:u64)*  confirmed, in their order
 *   entry:  index:u64 term:u64 size:u32 data
 *           of a change the data is kChanged change:u8 member:u64 note; no other begins so
 */
enum {
  kBelfryRaftTick = 1,
  kBelfryRaftStep = 2,
  kBelfryRaftPropose = 3,
  kBelfryRaftLead = 4,
  kBelfryRaftAdvance = 5,
  kBelfryRaftForget = 6,
  kBelfryRaftChange = 7,
  kBelfryRaftInstall = 8,
  kBelfryRaftResign = 9,
  kBelfryRaftConfirm = 10,
};

/* Kinds of messages. A commit notice is an append without entries. */
enum {
  kBelfryRaftOtherMessage = 0,
  kBelfryRaftHeartbeat = 1,
  kBelfryRaftAppend = 2,
  kBelfryRaftCommitNotice = 3,
};

/* As raftpb.ConfChangeType. A learner gets everything and has no vote. */
enum { kBelfryRaftAddVoter = 0, kBelfryRaftRemove = 1, kBelfryRaftAddLearner = 3 };
enum { kBelfryRaftChanged = 3 };

/* Instead of a role: what the member had stored is not there any more, and it takes no part from
 * now on. The other fields up to `more` are 0. The core's reason follows, as size:u32 text. */
enum { kBelfryRaftBroken = 4 };

/* The upper half of a term says when the group was recovered last (raft_log.h). */
enum { kBelfryRaftRecoveryShift = 32 };

/* Instead of a role, with only a term of the others: they have recovered the group without this
 * member. */
enum { kBelfryRaftReplaced = 5 };

#endif
