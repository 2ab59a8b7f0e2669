// SPDX-License-Identifier: Apache-2.0
//
// Keeps several reads in flight for one reader of a log in another region. Once the reader has
// requested two consecutive chunks, the following offset ranges are read ahead, each sized to
// almost fill a chunk.
//
//     | asked for | ahead | ahead | ahead |        head
//
// The reader gets an answer from a range only if it holds messages from the range's first offset
// on. Errors, damage and losses may be out of date, so the log is asked again for those.
//
// Threads: Confined to its reactor. Ownership: by its reader; a read that was asked for is answered
// even if this object is gone by then.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>

#include "broker/core/replay/message_log.h"
#include "broker/core/replay/read_gate.h"

namespace belfry::core {

class FarReader {
 public:
  static constexpr size_t kAheadMax = 3;

  explicit FarReader(ReadGate& gate) : gate_(gate) {}

  // Like ReadGate::Read, but only for messages, and one read at a time. A chunk that was read ahead
  // obeys the `bytes_max` of an earlier request.
  void Read(const ReadRequest& request, std::function<void(ReadAnswer)> done);

 private:
  struct Range;

  // Returns the number of messages per read-ahead range, or 0 if the request does not continue the
  // previous read.
  Offset StrideFor(const ReadRequest& request) const;
  std::shared_ptr<Range> Start(const ReadRequest& request, Offset from, Offset to);

  ReadGate& gate_;
  // The range of the latest request.
  std::shared_ptr<Range> current_;
  // The ranges that are read ahead, all of one topic, in offset order.
  std::deque<std::shared_ptr<Range>> ahead_;
};

}  // namespace belfry::core
