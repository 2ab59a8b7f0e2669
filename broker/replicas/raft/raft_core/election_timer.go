// SPDX-License-Identifier: Apache-2.0
//
// Decides when a member without a leader starts an election. etcd's core has the same timer, but
// draws its timeouts from a private generator, and simulations must be able to seed them.
package main

import (
	"math/rand"
	"sync"
	"time"

	"go.etcd.io/etcd/raft"
)

// The source of election timeouts, shared by all cores of the process.
var timeouts = struct {
	sync.Mutex
	random *rand.Rand
}{random: rand.New(rand.NewSource(time.Now().UnixNano()))}

func seedTimeouts(seed int64) {
	timeouts.Lock()
	defer timeouts.Unlock()
	timeouts.random.Seed(seed)
}

// A change of any of these restarts the timer.
type electionState struct {
	term, vote uint64
	role       raft.StateType
}

func electionStateOf(node *raft.RawNode) electionState {
	status := node.BasicStatus()
	return electionState{status.Term, status.Vote, status.RaftState}
}

type electionTimer struct {
	// A timeout is at least this long, and less than twice as long.
	ticksMin int
	// Zero until the first tick.
	timeout int
	elapsed int
	state   electionState
}

// Takes the place of RawNode.Tick.
func (timer *electionTimer) tick(node *raft.RawNode) {
	if state := electionStateOf(node); state != timer.state || timer.timeout == 0 {
		timer.state = state
		timer.restart()
	}
	if timer.state.role == raft.StateLeader {
		node.Tick()
		return
	}
	// The core's own timer must advance too: it refuses votes if it has recently heard from a
	// leader.
	node.TickQuiesced()
	timer.elapsed++
	if timer.elapsed >= timer.timeout {
		timer.restart()
		// The core ignores this in a learner.
		_ = node.Campaign()
	}
}

func (timer *electionTimer) heardFromLeader() { timer.elapsed = 0 }

func (timer *electionTimer) restart() {
	timeouts.Lock()
	defer timeouts.Unlock()
	timer.timeout = timer.ticksMin + timeouts.random.Intn(timer.ticksMin)
	timer.elapsed = 0
}
