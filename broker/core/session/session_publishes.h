// SPDX-License-Identifier: Apache-2.0
//
// What a session has published and what it is still to be told about it: success by one cumulative
// number, exceptions and outcomes that were asked for alone. The number stays
// below the first publish that waits for a log; live ones behind it get outcomes of their own
// meanwhile.
//
// Threads: Confined to its session's reactor. Ownership: by its session.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/core/publishing/append_waiter.h"
#include "broker/core/publishing/publish.h"
#include "broker/core/session/pending_sequences.h"
#include "common/wire/message_view.h"

namespace belfry::core {

class SentFrames;
class SessionSink;

class SessionPublishes {
 public:
  // A session uses one producer id, its first. False: this is another.
  [[nodiscard]] bool TakeProducer(std::string_view producer_id);
  const std::string& producer_id() const { return producer_id_; }
  // The last sequence taken in. One that is not above it is a retry.
  uint64_t through() const { return through_; }
  // At the end of each batch. True: it may still be a resend from the client's previous session.
  bool CountBatch() { return resends_left_ != 0 && resends_left_-- != 0; }

  // Each of these returns true if something is to be told now. A retry: that it is known is told
  // again.
  bool NoteRetry() { return due_ = true; }
  bool Note(const wire::PublishView& publish, const PublishOutcome& outcome);
  bool Settle(const SettledAppend& settled);

  void Flush(SentFrames& sent, SessionSink& sink);
  // Nobody listens any more.
  void Clear() { due_ = false; }
  // Gives memory of a burst back.
  void Trim();

 private:
  std::string producer_id_;
  uint64_t through_ = 0;
  // The cumulative number that was sent last.
  uint64_t told_through_ = 0;
  PublishResults results_;
  bool due_ = false;
  // A client has at most 256 batches in flight, and resends them first. It may split them around
  // messages that have a result.
  uint16_t resends_left_ = 4 * 256;
  // Those that wait for a log, and which of them want an outcome of their own.
  PendingSequences pending_;
  PendingSequences outcomes_wanted_;
};

}  // namespace belfry::core
