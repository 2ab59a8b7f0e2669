// SPDX-License-Identifier: Apache-2.0
//
// etcd's Raft core (go.etcd.io/etcd/raft) behind the C functions that raft_core_abi.h describes.
// Threads, I/O and timers are left to the host. ADR 0012 lists the decisions that this file adds to
// the core, with their reasons and tests.
package main

/*
#include <stdlib.h>
#include <string.h>

#include "raft_core_abi.h"

static inline int belfry_raft_call_read(belfry_raft_read read, void* host, uint64_t from,
                                        uint64_t to, uint64_t bytes_max, const uint8_t** entries,
                                        size_t* size) {
  return read(host, from, to, bytes_max, entries, size);
}

static inline void belfry_raft_call_work(belfry_raft_work work, void* argument) { work(argument); }
*/
import "C"

import (
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"runtime"
	"runtime/cgo"
	"runtime/debug"
	"runtime/metrics"
	"sort"
	"unsafe"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
	"go.etcd.io/etcd/raft/tracker"
)

var le = binary.LittleEndian

// ---- the core's view of the stored log

type termRun struct{ first, term uint64 }

type storage struct {
	hard    pb.HardState
	members pb.ConfState
	// Sorted by index. The first run starts one index before the first entry.
	runs []termRun
	last uint64
	// A cache of the newest entries. The core keeps slices of it, so its elements are never
	// modified.
	tail      []pb.Entry
	tailBytes uint64
	tailMax   uint64
	read      C.belfry_raft_read
	host      unsafe.Pointer
}

func (s *storage) InitialState() (pb.HardState, pb.ConfState, error) {
	return s.hard, s.members, nil
}
func (s *storage) FirstIndex() (uint64, error) { return s.runs[0].first + 1, nil }
func (s *storage) LastIndex() (uint64, error)  { return s.last, nil }

// Returns only the index and term at which the log starts. A follower that is further behind
// fetches the actual snapshot itself.
func (s *storage) Snapshot() (pb.Snapshot, error) {
	begin := s.runs[0]
	return pb.Snapshot{Metadata: pb.SnapshotMetadata{Index: begin.first, Term: begin.term}}, nil
}

// Discards all entries. The log continues after `at`.
func (s *storage) begin(at pb.SnapshotMetadata) {
	s.runs = []termRun{{at.Index, at.Term}}
	s.last = at.Index
	s.keep(nil)
}

func (s *storage) Term(index uint64) (uint64, error) {
	if index < s.runs[0].first {
		return 0, raft.ErrCompacted
	}
	if index > s.last {
		return 0, raft.ErrUnavailable
	}
	next := sort.Search(len(s.runs), func(i int) bool { return s.runs[i].first > index })
	return s.runs[next-1].term, nil
}

// Drops the entries up to and including `through`.
func (s *storage) forget(through uint64) {
	term, err := s.Term(through)
	if err != nil || through <= s.runs[0].first {
		return
	}
	kept := 1
	for kept < len(s.runs) && s.runs[kept].first <= through+1 {
		kept++
	}
	// The new first run stands for the dropped ones. A run that starts right after `through` stays.
	rest := s.runs[kept:]
	if next := s.runs[kept-1]; next.first == through+1 {
		rest = s.runs[kept-1:]
	}
	s.runs = append([]termRun{{through, term}}, rest...)
}

func (s *storage) firstOfTail() uint64 { return s.last + 1 - uint64(len(s.tail)) }

func (s *storage) Entries(from, to, bytesMax uint64) ([]pb.Entry, error) {
	if from <= s.runs[0].first {
		return nil, raft.ErrCompacted
	}
	if to > s.last+1 {
		return nil, raft.ErrUnavailable
	}
	kept := s.firstOfTail()
	if from >= kept {
		entries := s.tail[from-kept : to-kept : to-kept]
		var bytes uint64
		for i := range entries {
			bytes += uint64(entries[i].Size())
			if bytes > bytesMax && i > 0 {
				return entries[:i], nil
			}
		}
		return entries, nil
	}
	if to > kept {
		to = kept
	}
	var data *C.uint8_t
	var size C.size_t
	if C.belfry_raft_call_read(s.read, s.host, C.uint64_t(from), C.uint64_t(to), C.uint64_t(bytesMax), &data, &size) != 0 {
		return nil, raft.ErrUnavailable
	}
	// Copy the bytes, because the core may keep entries after the host has reused its buffer.
	in := input{C.GoBytes(unsafe.Pointer(data), C.int(size))}
	var entries []pb.Entry
	for len(in.left) > 0 {
		entries = append(entries, in.entry())
	}
	return entries, nil
}

// Appends entries, replacing any from the first one's index on.
func (s *storage) append(entries []pb.Entry) {
	if len(entries) == 0 {
		return
	}
	if first := entries[0].Index; first <= s.last {
		for len(s.runs) > 1 && s.runs[len(s.runs)-1].first >= first {
			s.runs = s.runs[:len(s.runs)-1]
		}
		kept := s.firstOfTail()
		if first > kept {
			s.keep(s.tail[:first-kept])
		} else {
			s.keep(nil)
		}
		s.last = first - 1
	}
	for _, entry := range entries {
		if entry.Term != s.runs[len(s.runs)-1].term {
			s.runs = append(s.runs, termRun{entry.Index, entry.Term})
		}
		s.tailBytes += uint64(entry.Size())
	}
	s.tail = append(s.tail, entries...)
	s.last = entries[len(entries)-1].Index
	if s.tailBytes <= s.tailMax {
		return
	}
	// Shrink the cache to half its limit, so that each entry is copied only once.
	begin := len(s.tail) - 1
	for bytes := s.tail[begin].Size(); begin > 0 && uint64(bytes) < s.tailMax/2; begin-- {
		bytes += s.tail[begin-1].Size()
	}
	s.keep(s.tail[begin:])
}

// Empties a cache that a single large entry overfills.
func (s *storage) dropOversized(applied uint64) {
	if s.tailBytes > s.tailMax && applied >= s.last {
		s.keep(nil)
	}
}

func (s *storage) keep(entries []pb.Entry) {
	s.tail = append([]pb.Entry(nil), entries...)
	s.tailBytes = 0
	for i := range s.tail {
		s.tailBytes += uint64(s.tail[i].Size())
	}
}

// ---- encoding of inputs and outputs

type input struct{ left []byte }

func (in *input) u8() byte {
	value := in.left[0]
	in.left = in.left[1:]
	return value
}
func (in *input) u64() uint64 {
	value := le.Uint64(in.left)
	in.left = in.left[8:]
	return value
}
func (in *input) bytes() []byte {
	size := le.Uint32(in.left)
	value := in.left[4 : 4+size : 4+size]
	in.left = in.left[4+size:]
	return value
}

func (in *input) u32() int {
	value := le.Uint32(in.left)
	in.left = in.left[4:]
	return int(value)
}
func (in *input) u64s() []uint64 {
	values := make([]uint64, in.u32())
	for i := range values {
		values[i] = in.u64()
	}
	return values
}
func (in *input) entry() pb.Entry {
	entry := pb.Entry{Index: in.u64(), Term: in.u64()}
	entry.Data = in.bytes()
	if len(entry.Data) == 0 || entry.Data[0] != C.kBelfryRaftChanged {
		return entry
	}
	change := input{entry.Data[1:]}
	entry.Type = pb.EntryConfChange
	marshalled := pb.ConfChange{
		Type: pb.ConfChangeType(change.u8()), NodeID: change.u64(), Context: change.left}
	var err error
	if entry.Data, err = marshalled.Marshal(); err != nil {
		panic(err)
	}
	return entry
}

func changeOf(entry *pb.Entry) (change pb.ConfChange) {
	if err := change.Unmarshal(entry.Data); err != nil {
		panic(err)
	}
	return change
}

// The output buffer. It is allocated in C memory, because the host reads it after the call.
type output struct {
	bytes []byte
	host  unsafe.Pointer
}

// Makes room for `more` bytes.
func (out *output) grow(more int) {
	if len(out.bytes)+more <= cap(out.bytes) {
		return
	}
	size := (len(out.bytes)+more)*5/4 + 1024
	host := C.malloc(C.size_t(size))
	bytes := unsafe.Slice((*byte)(host), size)[:len(out.bytes)]
	copy(bytes, out.bytes)
	C.free(out.host)
	out.bytes, out.host = bytes, host
}

func (out *output) raw(bytes []byte) {
	out.grow(len(bytes))
	out.bytes = append(out.bytes, bytes...)
}
func (out *output) u8(value byte) { out.raw([]byte{value}) }
func (out *output) flag(value bool) {
	if value {
		out.u8(1)
	} else {
		out.u8(0)
	}
}
func (out *output) u32(value int) {
	var bytes [4]byte
	le.PutUint32(bytes[:], uint32(value))
	out.raw(bytes[:])
}
func (out *output) u64(value uint64) {
	var bytes [8]byte
	le.PutUint64(bytes[:], value)
	out.raw(bytes[:])
}
func (out *output) entries(entries []pb.Entry) {
	out.u32(len(entries))
	for i := range entries {
		out.u64(entries[i].Index)
		out.u64(entries[i].Term)
		if entries[i].Type == pb.EntryNormal {
			out.u32(len(entries[i].Data))
			out.raw(entries[i].Data)
			continue
		}
		change := changeOf(&entries[i])
		out.u32(1 + 1 + 8 + len(change.Context))
		out.u8(C.kBelfryRaftChanged)
		out.u8(byte(change.Type))
		out.u64(change.NodeID)
		out.raw(change.Context)
	}
}
func kindOf(message *pb.Message, lags bool) byte {
	switch {
	case lags && message.Type == pb.MsgAppResp:
		return C.kBelfryRaftLaggingAppendResponse
	case lags && message.Type == pb.MsgHeartbeatResp:
		return C.kBelfryRaftLaggingHeartbeatResponse
	case message.Type == pb.MsgHeartbeat:
		return C.kBelfryRaftHeartbeat
	case message.Type != pb.MsgApp:
		return C.kBelfryRaftOtherMessage
	case len(message.Entries) == 0:
		return C.kBelfryRaftCommitNotice
	}
	return C.kBelfryRaftAppend
}

// The responses of a follower that `lags` make the leader send more entries.
func (out *output) messages(messages []pb.Message, lags bool) {
	place := len(out.bytes)
	out.u32(0)
	count := len(messages)
	for i := range messages {
		message := &messages[i]
		kind := kindOf(message, lags)
		out.message(message, kind)
		if kind == C.kBelfryRaftLaggingHeartbeatResponse {
			// Every follower has the entries up to index 0.
			alive := pb.Message{Type: pb.MsgAppResp, From: message.From, To: message.To, Term: message.Term}
			out.message(&alive, C.kBelfryRaftKeepAlive)
			count++
		}
	}
	le.PutUint32(out.bytes[place:], uint32(count))
}

func (out *output) message(message *pb.Message, kind byte) {
	out.u64(message.To)
	out.u8(kind)
	size := message.Size()
	out.u32(size)
	out.grow(size)
	begin := len(out.bytes)
	out.bytes = out.bytes[:begin+size]
	if _, err := message.MarshalTo(out.bytes[begin:]); err != nil {
		panic(err)
	}
}

// ---- one member of one shard

type core struct {
	node      *raft.RawNode
	storage   *storage
	elections electionTimer
	// The core's panic message, or empty if it has not panicked.
	broken string
	// The term of a message from a later recovery of the shard, or 0 if none has arrived.
	replaced uint64
	// True while the member knows no membership. It takes no part until it has installed a
	// snapshot.
	isNew bool
	// The leader that offers the snapshot which this member needs, and that leader's term.
	lacks, lacksTerm uint64
	// The highest commit index that an append has carried.
	leaderCommit uint64
	// The value of `ticks` at the last offer.
	offeredAt int
	ticks     int
	// A MsgTimeoutNow that is held back until all committed entries are applied.
	called *pb.Message
	// The output that the host is processing, or nil.
	ready *raft.Ready
	out   output
}

//export belfry_raft_open
func belfry_raft_open(options *C.belfry_raft_options) C.uintptr_t {
	stored := &storage{
		hard:    pb.HardState{Term: uint64(options.term), Vote: uint64(options.vote), Commit: uint64(options.commit)},
		last:    uint64(options.last),
		tailMax: uint64(options.cache_bytes),
		read:    options.read,
		host:    options.host,
	}
	for _, voter := range unsafe.Slice(options.voters, int(options.voter_count)) {
		stored.members.Voters = append(stored.members.Voters, uint64(voter))
	}
	for _, learner := range unsafe.Slice(options.learners, int(options.learner_count)) {
		stored.members.Learners = append(stored.members.Learners, uint64(learner))
	}
	for _, run := range unsafe.Slice(options.runs, int(options.run_count)) {
		stored.runs = append(stored.runs, termRun{uint64(run.first), uint64(run.term)})
	}
	self := &core{storage: stored, isNew: len(stored.members.Voters) == 0}
	self.elections.ticksMin = int(options.election_ticks)
	if !self.open(&raft.Config{
		ID:                        uint64(options.id),
		ElectionTick:              int(options.election_ticks),
		HeartbeatTick:             int(options.heartbeat_ticks),
		Storage:                   stored,
		Applied:                   uint64(options.applied),
		MaxSizePerMsg:             uint64(options.message_bytes_max),
		MaxInflightMsgs:           int(options.messages_in_flight_max),
		MaxUncommittedEntriesSize: uint64(options.uncommitted_bytes_max),
		CheckQuorum:               true,
		PreVote:                   true,
		DisableProposalForwarding: true,
		// The log is discarded: the host learns of state from the output, and fatal errors panic.
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	}) {
		return 0
	}
	return C.uintptr_t(cgo.NewHandle(self))
}

// Returns false if NewRawNode returns an error. If it panics, as it does for invalid options or
// inconsistent stored state, the member opens as broken.
func (self *core) open(config *raft.Config) (good bool) {
	defer func() {
		if reason := recover(); reason != nil {
			self.broken = fmt.Sprint("raft: ", reason)
			good = true
		}
	}()
	node, err := raft.NewRawNode(config)
	self.node = node
	return err == nil
}

//export belfry_raft_close
func belfry_raft_close(handle C.uintptr_t) {
	self := cgo.Handle(handle).Value().(*core)
	C.free(self.out.host)
	cgo.Handle(handle).Delete()
}

//export belfry_raft_drive
func belfry_raft_drive(handle C.uintptr_t, in *C.uint8_t, inSize C.size_t, out **C.uint8_t, outSize *C.size_t) {
	self := cgo.Handle(handle).Value().(*core)
	self.out.bytes = self.out.bytes[:0]
	if self.broken == "" && self.replaced == 0 {
		self.drive(input{unsafe.Slice((*byte)(unsafe.Pointer(in)), int(inSize))})
	}
	if self.broken != "" || self.replaced != 0 {
		self.out.bytes = self.out.bytes[:0]
		self.out.raw(make([]byte, 1+8+8+8+8+4+4+1))
	}
	if self.replaced != 0 {
		self.out.bytes[0] = C.kBelfryRaftReplaced
		le.PutUint64(self.out.bytes[1:], self.replaced)
	} else if self.broken != "" {
		self.out.bytes[0] = C.kBelfryRaftBroken
		self.out.u32(len(self.broken))
		self.out.raw([]byte(self.broken))
	}
	*out = (*C.uint8_t)(self.out.host)
	*outSize = C.size_t(len(self.out.bytes))
}

// Turns a panic into a broken member. The core panics if a message contradicts its own state, which
// means that the host has lost stored data.
func (self *core) drive(in input) {
	defer func() {
		if reason := recover(); reason != nil {
			self.broken = fmt.Sprint("raft: ", reason)
		}
	}()
	self.tell(self.take(in))
}

func (self *core) take(in input) (dropped []int) {
	proposals := 0
	for len(in.left) > 0 {
		switch in.u8() {
		case C.kBelfryRaftTick:
			self.elections.tick(self.node)
			self.ticks++
			self.remind()
			self.storage.dropOversized(self.node.BasicStatus().Applied)
			if self.ticks-self.offeredAt > offerTicks {
				self.lacks = 0
			}
		case C.kBelfryRaftStep:
			self.step(in.bytes())
		case C.kBelfryRaftPropose:
			if self.node.Propose(append([]byte(nil), in.bytes()...)) != nil {
				dropped = append(dropped, proposals)
			}
			proposals++
		case C.kBelfryRaftLead:
			// A follower would forward the request in its own name, and so ask for leadership
			// itself.
			if to := in.u64(); self.node.BasicStatus().RaftState == raft.StateLeader {
				self.node.TransferLeader(to)
			}
		case C.kBelfryRaftResign:
			// The core cannot be told to step down, so feed it a message of the next term, which it
			// then stores. The message must be a request: the core ignores responses from
			// non-members, and this leader may have been removed.
			if status := self.node.BasicStatus(); status.RaftState == raft.StateLeader {
				_ = self.node.Step(pb.Message{Type: pb.MsgReadIndex, From: status.ID, To: status.ID, Term: status.Term + 1})
			}
		case C.kBelfryRaftConfirm:
			// A follower would forward the request to the leader, whose answer proves nothing about
			// this member.
			if round := in.u64(); self.node.BasicStatus().RaftState == raft.StateLeader {
				self.node.ReadIndex(le.AppendUint64(nil, round))
			}
		case C.kBelfryRaftAdvance:
			self.advance()
		case C.kBelfryRaftForget:
			self.storage.forget(in.u64())
		case C.kBelfryRaftChange:
			change := pb.ConfChange{Type: pb.ConfChangeType(in.u8()), NodeID: in.u64()}
			change.Context = append([]byte(nil), in.bytes()...)
			_ = self.node.ProposeConfChange(change)
		case C.kBelfryRaftInstall:
			self.install(&in)
		case C.kBelfryRaftShrink:
			C.free(self.out.host)
			self.out = output{}
		default:
			panic("belfry_raft_drive: unknown input")
		}
	}
	return dropped
}

// Handles a message from another member. Malformed messages are dropped.
func (self *core) step(bytes []byte) {
	var message pb.Message
	if message.Unmarshal(bytes) != nil {
		return
	}
	status := self.node.BasicStatus()
	// The message is for the member that this node was before it lost its disk.
	if message.To != status.ID {
		return
	}
	if message.Term>>C.kBelfryRaftRecoveryShift > status.Term>>C.kBelfryRaftRecoveryShift {
		self.replaced = message.Term
		return
	}
	fromLeader := message.Type == pb.MsgApp || message.Type == pb.MsgHeartbeat || message.Type == pb.MsgSnap
	if self.isNew || (message.Type == pb.MsgSnap && message.Snapshot.Metadata.Index > status.Commit) {
		if fromLeader && message.Term < status.Term {
			// A stale leader's snapshot may lack entries that were acknowledged since. The core's
			// response makes that leader step down.
			_ = self.node.Step(message)
		} else if fromLeader && message.Term >= self.lacksTerm {
			self.lacks, self.lacksTerm, self.offeredAt = message.From, message.Term, self.ticks
		}
		return
	}
	// etcd 3.4 would campaign at once, ignoring membership changes that it has not applied yet.
	if message.Type == pb.MsgTimeoutNow && status.Applied < status.Commit {
		self.called = &message
		return
	}
	if message.Type == pb.MsgApp {
		self.lacks = 0
		if message.Commit > self.leaderCommit {
			self.leaderCommit = message.Commit
		}
	}
	if fromLeader && message.Term >= status.Term {
		self.elections.heardFromLeader()
	}
	_ = self.node.Step(message)
}

const (
	// A leader repeats its offer of a snapshot this often.
	remindTicks = 10
	// An offer expires if it is not repeated: the leader is gone, or has removed this member.
	offerTicks = 3 * remindTicks
)

// Makes a leader repeat its snapshot offers, because they may have been lost.
func (self *core) remind() {
	if self.ticks%remindTicks != 0 || self.node.BasicStatus().RaftState != raft.StateLeader {
		return
	}
	var waiting []uint64
	self.node.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		if progress.State == tracker.StateSnapshot {
			waiting = append(waiting, id)
		}
	})
	for _, id := range waiting {
		self.node.ReportSnapshot(id, raft.SnapshotFailure)
	}
}

// Reports a snapshot that the host has installed to the core, as a made-up MsgSnap from its source.
func (self *core) install(in *input) {
	message := pb.Message{Type: pb.MsgSnap, From: in.u64(), To: self.node.BasicStatus().ID}
	message.Snapshot.Metadata = pb.SnapshotMetadata{Index: in.u64(), Term: in.u64()}
	message.Snapshot.Metadata.ConfState = pb.ConfState{Voters: in.u64s(), Learners: in.u64s()}
	message.Term = self.node.BasicStatus().Term
	if message.Term < self.lacksTerm {
		message.Term = self.lacksTerm
	}
	self.isNew = false
	self.lacks = 0
	self.elections.heardFromLeader()
	_ = self.node.Step(message)
}

func (self *core) advance() {
	if self.ready == nil {
		return
	}
	if !raft.IsEmptyHardState(self.ready.HardState) {
		self.storage.hard = self.ready.HardState
	}
	if snapshot := &self.ready.Snapshot; !raft.IsEmptySnap(*snapshot) {
		self.storage.begin(snapshot.Metadata)
	}
	self.storage.append(self.ready.Entries)
	self.node.Advance(*self.ready)
	self.ready = nil
	if status := self.node.BasicStatus(); self.called != nil && status.Applied == status.Commit {
		_ = self.node.Step(*self.called)
		self.called = nil
	}
}

func (self *core) tell(dropped []int) {
	out := &self.out
	status := self.node.BasicStatus()
	out.u8(byte(status.RaftState))
	out.u64(status.HardState.Term)
	out.u64(status.SoftState.Lead)
	out.u64(status.HardState.Commit)
	out.u64(self.lacks)
	self.tellProgress(status.RaftState == raft.StateLeader)
	out.u32(len(dropped))
	for _, place := range dropped {
		out.u32(place)
	}
	more := self.ready == nil && self.node.HasReady()
	out.flag(more)
	if !more {
		return
	}
	ready := self.node.Ready()
	self.ready = &ready
	out.flag(ready.MustSync || !raft.IsEmptySnap(ready.Snapshot))
	out.u64(status.HardState.Vote)
	out.u64(ready.Snapshot.Metadata.Index)
	out.u64(ready.Snapshot.Metadata.Term)
	out.entries(ready.Entries)
	// A member that waits for a snapshot gets no entries.
	out.messages(ready.Messages, status.Commit < self.leaderCommit && self.lacks == 0)
	out.entries(ready.CommittedEntries)
	out.u32(len(ready.ReadStates))
	for i := range ready.ReadStates {
		out.u64(le.Uint64(ready.ReadStates[i].RequestCtx))
	}
	for i := range ready.CommittedEntries {
		if entry := &ready.CommittedEntries[i]; entry.Type != pb.EntryNormal {
			self.node.ApplyConfChange(changeOf(entry))
		}
	}
}

func (self *core) tellProgress(leads bool) {
	place := len(self.out.bytes)
	self.out.u32(0)
	if !leads {
		return
	}
	members := uint32(0)
	self.node.WithProgress(func(id uint64, _ raft.ProgressType, progress tracker.Progress) {
		stored := progress.Match
		// The leader counts its own entries before the host has stored them.
		if stored > self.storage.last {
			stored = self.storage.last
		}
		self.out.u64(id)
		self.out.u64(stored)
		members++
	})
	le.PutUint32(self.out.bytes[place:], members)
}

// ---- the runtime

// Keeps the calling thread registered with the Go runtime while `work` runs. Calls from `work` then
// neither register it again nor wake the runtime's monitor, which would take longer than the calls
// themselves.
//
//export belfry_raft_enter
func belfry_raft_enter(work C.belfry_raft_work, argument unsafe.Pointer) {
	C.belfry_raft_call_work(work, argument)
}

// Sets the number of CPUs and the soft memory limit for all cores together.
//
//export belfry_raft_limit
func belfry_raft_limit(processors C.int, bytes C.int64_t) {
	runtime.GOMAXPROCS(int(processors))
	debug.SetMemoryLimit(int64(bytes))
	// Entries cause megabytes of garbage while the live heap is small, so collect less often.
	debug.SetGCPercent(400)
}

// Returns the memory that the runtime has taken from the system and has not returned.
//
//export belfry_raft_memory
func belfry_raft_memory() C.uint64_t {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return C.uint64_t(samples[0].Value.Uint64() - samples[1].Value.Uint64())
}

// Seeds the election timeouts of all cores, so that simulations are repeatable.
//
//export belfry_raft_seed
func belfry_raft_seed(seed C.int64_t) { seedTimeouts(int64(seed)) }

func main() {}
