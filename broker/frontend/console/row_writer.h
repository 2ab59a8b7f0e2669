// SPDX-License-Identifier: Apache-2.0
//
// Turns the response messages of a call into lines of JSON for the console:
//
//     {"item":{...}}     a message, as admin::MessageJson writes it
//     {"scanned":5000}   progress of a sorted list
//     {"skipped":700}    messages that a live tail has left out (tail_sampler.h)
//
// Threads: Confined to the listener's reactor.
#pragma once

#include <google/protobuf/message.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/admin/session_sort.h"
#include "common/admin/topic_order.h"
#include "common/clock.h"

namespace belfry::frontend::console {

class RowWriter {
 public:
  virtual ~RowWriter() = default;

  // Each of these appends to `lines`.
  virtual void Add(std::string_view message, Instant now, std::string& lines) = 0;
  // Once a second.
  virtual void Tick(std::string& /*lines*/) {}
  // The call has succeeded.
  virtual void End(std::string& /*lines*/) {}
  // Says whether the browser has fallen behind. Only a tail gets further messages then.
  virtual void SetBehind(bool /*is_behind*/) {}
  // There are more rows than the limit. A call that has not ended is cancelled then.
  virtual bool more() const { return false; }
};

void AppendItem(const google::protobuf::Message& item, size_t payload_bytes_max,
                std::string& lines);

// The first `limit` messages, which have the type of `prototype`.
std::unique_ptr<RowWriter> MakeListWriter(const google::protobuf::Message& prototype,
                                          uint64_t limit, size_t payload_bytes_max);
// The answer of ListTopics in another order. Each item is {"topics":N,"sums":TopicStatus}, except
// the one that names missing nodes.
std::unique_ptr<RowWriter> MakeTopicOrderWriter(const TopicOrder::Options& options);
// The first `limit` sessions of ListSessions that mention `match`, in this order.
std::unique_ptr<RowWriter> MakeSessionOrderWriter(SessionSort sort, std::string match,
                                                  uint64_t limit);

}  // namespace belfry::frontend::console
