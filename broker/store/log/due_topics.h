// SPDX-License-Identifier: Apache-2.0
//
// Topics that retention will have to look at, by the time when: most for their oldest message,
// which will be too old then. Until that time a topic costs nothing, however many there are.
//
// `Topic` is counted, and has a `handle` and an `int64_t due` that is the queue's alone, kNever at
// first.
//
// Threads: Confined to its owner. Ownership: holds its topics until they are taken, or removed.
// Units: of its owner's clock.
#pragma once

#include <absl/container/btree_set.h>

#include <cstdint>
#include <limits>
#include <utility>

#include "common/ref_counted.h"

namespace belfry::store {

template <class Topic>
class DueTopics {
 public:
  static constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

  // The earliest time that was named for a topic holds: so one that was worked out from settings
  // that have changed meanwhile does no harm.
  void Wait(const Ref<Topic>& topic, int64_t when) {
    if (topic->due <= when) return;
    Remove(topic);
    topic->due = when;
    queue_.insert({when, topic});
  }
  void Remove(const Ref<Topic>& topic) {
    if (topic->due == kNever) return;
    queue_.erase({topic->due, topic});
    topic->due = kNever;
  }
  // The one that has been due for longest, which waits for nothing any more; none: none is due.
  Ref<Topic> Take(int64_t now) {
    if (queue_.empty() || queue_.begin()->when > now) return {};
    Ref<Topic> topic = queue_.begin()->topic;
    Remove(topic);
    return topic;
  }

 private:
  struct Entry {
    int64_t when;
    Ref<Topic> topic;

    bool operator<(const Entry& other) const {
      // By id, so that a simulation repeats.
      return std::pair(when, topic->handle->id()) <
             std::pair(other.when, other.topic->handle->id());
    }
  };

  absl::btree_set<Entry> queue_;
};

}  // namespace belfry::store
