/* SPDX-License-Identifier: Apache-2.0
 *
 * The interface of libbelfry-raft.so. A "core" is etcd's Raft state machine for one member of one
 * shard: it does no I/O, works only on the caller's thread, and knows time only as ticks. The
 * interface is C, because Go implements it (raft_core.go) and C++ calls it (raft_core.h).
 *
 * Numbers are little-endian. A call's output is valid until the next call for the same core.
 *
 * Threads: any thread may call, but calls for the same core must not overlap.
 */
#ifndef BELFRY_RAFT_CORE_ABI_H
#define BELFRY_RAFT_CORE_ABI_H

#include <stddef.h>
#include <stdint.h>

/* The host's callback that reads the stored entries [from, to): as many as fit into bytes_max, but
 * at least one, each encoded as `entry` below. The bytes stay valid until the next call. Returns
 * nonzero if the entries are unavailable. */
typedef int (*belfry_raft_read)(void* host, uint64_t from, uint64_t to, uint64_t bytes_max,
                                const uint8_t** entries, size_t* size);

/* The entries from index `first` up to the next run have this term. */
typedef struct {
  uint64_t first;
  uint64_t term;
} belfry_raft_run;

typedef struct {
  uint64_t id;
  /* The membership at `applied`. Without voters, the member is new and needs a snapshot first. */
  const uint64_t* voters;
  size_t voter_count;
  const uint64_t* learners;
  size_t learner_count;

  /* The stored state. runs[0].first is the index before the log's first entry. */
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
  /* The leader drops proposals while this many bytes are uncommitted. */
  uint64_t uncommitted_bytes_max;
  /* Size of the in-memory cache of the newest entries. */
  uint64_t cache_bytes;
} belfry_raft_options;

/* The callback that belfry_raft_enter runs. */
typedef void (*belfry_raft_work)(void* argument);

/* The types of the exported functions: belfry_raft_open has the type belfry_raft_open_fn, and
 * so on. They are not prototypes, because cgo generates its own, without `const`. Keep them in step
 * with the functions marked "export" in raft_core.go; no compiler compares the two. */

/* Creates a core and returns its handle, or 0 if etcd returns an error. If etcd panics over the
 * options or the stored state, the core opens and reports kBelfryRaftBroken. */
typedef uintptr_t (*belfry_raft_open_fn)(const belfry_raft_options* options);
typedef void (*belfry_raft_close_fn)(uintptr_t core);
/* Processes a batch of inputs and returns one output, in the formats below. */
typedef void (*belfry_raft_drive_fn)(uintptr_t core, const uint8_t* in, size_t in_size,
                                     const uint8_t** out, size_t* out_size);
/* Runs `work` on this thread inside one Go callback, which makes calls from `work` cheap. */
typedef void (*belfry_raft_enter_fn)(belfry_raft_work work, void* argument);
/* Sets the number of CPUs and the soft memory limit for all cores together. */
typedef void (*belfry_raft_limit_fn)(int processors, int64_t bytes);
/* Returns the memory that the Go runtime has taken from the system and has not returned. */
typedef uint64_t (*belfry_raft_memory_fn)(void);
/* Seeds the election timeouts of all cores, so that simulations are repeatable. */
typedef void (*belfry_raft_seed_fn)(int64_t seed);

/* belfry_raft_drive takes any number of inputs, and returns what the host must do next:
 *
 *   in:   kTick
 *         kStep size:u32 message      a message from another member
 *         kPropose size:u32 data
 *         kLead member:u64            transfer leadership to `member`, if this one leads
 *         kResign                     step down, if this member leads
 *         kConfirm round:u64          ask a quorum whether this member still leads (read index)
 *         kAdvance                    the last output is stored, sent and applied
 *         kForget index:u64           the log is compacted up to and including `index`
 *         kChange change:u8 member:u64 size:u32 note
 *                                     a membership change; dropped while another one is pending
 *         kInstall from:u64 index:u64 term:u64 count:u32 (voter:u64)* count:u32 (learner:u64)*
 *                                     the host has installed a snapshot of `from`, up to `index`
 *         kShrink                     free the buffer of the earlier outputs
 *
 *   out:  role:u8 term:u64 leader:u64 commit:u64
 *         lacks:u64                   the leader from which to fetch a snapshot, or 0
 *         count:u32 (member:u64 stored:u64)*      on a leader: each member's last stored index
 *         count:u32 (place:u32)*      positions of the dropped ones among this call's proposals
 *         more:u8                     if 0, the output ends here (but see kBelfryRaftBroken)
 *         sync:u8 vote:u64            store term, vote and commit; with `sync`, sync the write
 *         begin:u64 begin_term:u64    unless 0: discard all entries, and continue after `begin`
 *         count:u32 entry*            to store, replacing any entries from the first index on
 *         count:u32 (to:u64 kind:u8 size:u32 message)*        to send after the write
 *         count:u32 entry*            committed entries, to apply
 *         count:u32 (round:u64)*      confirmed rounds, in order
 *   entry:  index:u64 term:u64 size:u32 data
 *           The data of a membership change is kBelfryRaftChanged change:u8 member:u64 note. No
 *           other data may begin with that byte.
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
  kBelfryRaftShrink = 11,
};

/* Kinds of messages. A commit notice is an append without entries. A follower is lagging if it
 * knows that it lacks committed entries; its responses make the leader send more of them. Each of
 * its heartbeat responses is followed by a keep-alive, which the host may send in its place: the
 * leader then counts the follower as active, but sends nothing. */
enum {
  kBelfryRaftOtherMessage = 0,
  kBelfryRaftHeartbeat = 1,
  kBelfryRaftAppend = 2,
  kBelfryRaftCommitNotice = 3,
  kBelfryRaftLaggingAppendResponse = 4,
  kBelfryRaftLaggingHeartbeatResponse = 5,
  kBelfryRaftKeepAlive = 6,
};

/* The values of raftpb.ConfChangeType. A learner receives all entries, but does not vote. */
enum { kBelfryRaftAddVoter = 0, kBelfryRaftRemove = 1, kBelfryRaftAddLearner = 3 };
enum { kBelfryRaftChanged = 3 };

/* A role: the core has panicked, typically because stored state is missing, and takes no further
 * part. The other fields up to `more` are 0. The panic message follows, as size:u32 text. */
enum { kBelfryRaftBroken = 4 };

/* The upper 32 bits of a term hold the time of the shard's last recovery (raft_log.h). */
enum { kBelfryRaftRecoveryShift = 32 };

/* A role: other nodes have recovered the shard without this member. `term` is their term, and the
 * other fields are 0. */
enum { kBelfryRaftReplaced = 5 };

#endif
