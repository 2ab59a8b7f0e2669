// SPDX-License-Identifier: Apache-2.0
//
// The records and losses of one link, in order, until the peer has them:
//
//     front                                                                  back
//     | sent, not acknowledged      | gap | waits                            |
//     | at most a window; never lost|     | at most queue_bytes: its oldest  |
//     |                             |     | are lost, into the gap           |
//
// Everything sent takes a sequence, gaps too. After a break the peer says which it has; what it has
// not is sent again as it was, so that a short break costs nothing and doubles nothing.
//
// Threads: Confined to the mesh. Ownership: shares its records. Units: bytes, as memory (Record).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "broker/cluster/wire/peer_connection.h"
#include "broker/core/message/cut.h"
#include "broker/core/message/gap.h"
#include "broker/core/message/record.h"
#include "common/ring_queue.h"

namespace belfry::cluster {

class LinkQueue {
 public:
  LinkQueue(size_t queue_bytes, size_t window_bytes)
      : queue_bytes_(queue_bytes), window_bytes_(window_bytes) {}

  // `interest_version`: of the peer's interest, by which the record was matched.
  void Push(Ref<const core::Record> record, uint64_t interest_version, core::Cut cut = 0);
  // The same for a gap that belongs behind the records that wait.
  void Push(const core::Gap& gap, uint64_t interest_version);
  // Something is lost here that never came in; it concerns who is in that version of the peer's
  // interest.
  void Lose(const core::Gap& gap, uint64_t interest_version);
  // Loses the older half of what waits.
  void ShedHalf();
  // Gives up the first `count` things that were sent and have not arrived, so that they do not hold
  // up the rest. After Resume.
  void LoseSent(size_t count);
  void Clear();

  // Sends as much as connection and window take.
  void SendTo(PeerConnection& connection);
  // One frame, as far as the window takes. False: there is nothing to send.
  bool SendFrame(PeerWriter& to);
  // What is not acknowledged goes again, with the same sequences.
  void Rewind() { given_ = 0; }
  // The peer has everything through this sequence. False: it was never sent.
  bool Acknowledge(uint64_t through);
  // A new connection to a peer that has everything through this sequence. What was sent to the one
  // before and is not there goes again. A peer that has less than it had acknowledged remembers
  // nothing of this link: then what it has is where the link begins.
  void Resume(uint64_t through);

  // Nothing waits and nothing is unacknowledged.
  bool empty() const { return sent_.empty() && waiting_.empty() && lost_here_.empty(); }
  // Records that ever came in; whether the peer has the first `records` of them, or will never.
  uint64_t records_in() const { return records_in_; }
  bool HasDone(uint64_t records) const {
    return sent_.size() + waiting_.size() + records <= records_in_ || empty();
  }
  // Some were lost, and the gap for them is yet to be sent.
  bool owes_gap() const { return !lost_here_.empty(); }
  size_t waiting() const { return waiting_.size(); }
  size_t waiting_bytes() const { return waiting_bytes_; }
  size_t unacknowledged() const { return sent_.size(); }
  // Records, since the beginning.
  uint64_t records_sent() const { return records_sent_; }
  uint64_t records_lost() const { return records_lost_; }

 private:
  // A record, or a gap.
  struct Item {
    Ref<const core::Record> record;
    // Of a gap: the last version by which something in it was matched.
    uint64_t interest_version = 0;
    std::unique_ptr<core::Gap> gap;
    core::Cut cut = 0;
  };

  void LoseOldest();
  // The next thing that waits gets its sequence, if the window has room.
  bool SendNext();

  const size_t queue_bytes_;
  const size_t window_bytes_;

  // The last is next_sequence_ - 1.
  RingQueue<Item> sent_;
  size_t sent_bytes_ = 0;
  uint64_t next_sequence_ = 1;
  // So many of them, from the front, the present connection has been given.
  size_t given_ = 0;
  // The same before any Rewind.
  size_t ever_given_ = 0;

  // Before the first record that waits.
  core::Gap lost_here_{core::GapCause::kPeerLink};
  uint64_t lost_here_version_ = 0;
  RingQueue<Item> waiting_;
  size_t waiting_bytes_ = 0;

  uint64_t records_in_ = 0;
  uint64_t records_sent_ = 0;
  uint64_t records_lost_ = 0;
  // Of the frame that is being sent; kept for its capacity.
  std::vector<Ref<const core::Record>> frame_;
};

}  // namespace belfry::cluster
