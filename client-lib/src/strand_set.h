// SPDX-License-Identifier: Apache-2.0
//
// One subscription's queues: as many as its handlers may run at once. A topic belongs to one
// strand, so its messages keep their order; a strand has at most one drain at a time. What concerns
// all topics, a Gap without topics for instance, is a barrier: every strand stops there, the last
// one to arrive handles it, and then all go on.
//
//   strand 0   [a1] [a2] | [a3]            topics a and c
//   strand 1   [b1]      | [b2] [b3]       topic b
//                        ^ confirmed, refused, a gap of all topics
//
// Threads: Confined to the holder of LocalSubscription's mutex. The bounds are divided among the
// strands.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "client-lib/src/event_queue.h"

namespace belfry::client {

class StrandSet {
 public:
  // Strands for which a drain must be posted.
  using Posts = std::vector<size_t>;

  StrandSet(OverflowPolicy policy, size_t strands, size_t messages_max, size_t bytes_max);

  // Adds to *pushed; ends before the message that is refused.
  void PushMessages(const std::shared_ptr<const DeliverBatch>& batch, TopicRun run,
                    EventQueue::Pushed* pushed, Posts* posts);
  // Takes a few messages past the queue, if there is one strand and it is idle. The caller then
  // posts a drain for strand 0, which begins with BeginDirect.
  bool CutThrough(const std::shared_ptr<const DeliverBatch>& batch, TopicRun run);
  // False: there is no room, and it was not taken.
  bool PushReplay(const std::shared_ptr<const DeliverBatch>& batch, uint32_t index, Posts* posts);
  bool PushAttached(TopicAttached attached, Posts* posts);
  void PushValuesSent(TopicAttached sent, Posts* posts);
  void PushGap(Gap gap, Posts* posts);
  void PushControl(QueuedEvent::Kind kind, Posts* posts);

  // A posted drain begins; *out is what it has to handle.
  void Begin(size_t strand, std::vector<QueuedEvent>* out);
  // Like Begin, after CutThrough. The count is 0 if the strand was cleared since.
  QueuedEvent BeginDirect();
  // It has handled that, except `unfinished`, with which the next drain begins.
  void End(size_t strand, Posts* posts, bool was_slow = false,
           std::vector<QueuedEvent> unfinished = {});
  // `left`, if given, gets what was waiting.
  void Clear(std::vector<QueuedEvent>* left = nullptr);

  // Drains that are between Begin and End.
  size_t running() const { return running_; }
  // No drain runs, and nothing waits for one.
  bool idle() const;
  size_t messages() const;
  // Every strand.
  bool HalfFree() const;

 private:
  struct Strand {
    Strand(OverflowPolicy policy, size_t messages_max, size_t bytes_max)
        : queue(policy, messages_max, bytes_max) {}
    Strand(Strand&&) = default;

    EventQueue queue;
    // Taken from the queue, so the overflow policy no longer applies to them.
    std::vector<QueuedEvent> unfinished;
    // How many events the next drain takes. It grows only while the handler is fast, because a
    // batch can no longer be conflated or declined.
    size_t batch = 1;
    // A drain is posted or running.
    bool posted = false;
    // Stands at the first barrier.
    bool waiting = false;
  };

  size_t StrandOf(std::string_view topic) const;
  QueuedEvent TakeDirect();
  void PostIfDue(size_t strand, Posts* posts);
  void PushToAll(QueuedEvent event, Posts* posts);

  std::vector<Strand> strands_;
  // In order; every strand's queue has a kBarrier for each that it has not passed.
  std::deque<QueuedEvent> barriers_;
  size_t waiting_ = 0;
  // The last strand to arrive, while it handles what they all wait for.
  std::optional<size_t> releasing_;
  size_t running_ = 0;
  // The messages of CutThrough, until their drain begins.
  std::shared_ptr<const Record> direct_;
  uint32_t direct_count_ = 0;
};

}  // namespace belfry::client
