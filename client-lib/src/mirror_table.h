// SPDX-License-Identifier: Apache-2.0
//
// The entries of a Mirror. The broker may resend all values of a topic. At the end of such a pass,
// the table removes the entries that were not resent.
//
//   attached   [a=1 b=2 c=3]   pass 1
//   attached   a=1 c=4         pass 2: a is known, c has changed
//   values sent                b is of pass 1: removed
//
// Threads: Thread-safe; the On... functions are called one at a time, by a subscription.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "belfry/message.h"
#include "belfry/mirror.h"
#include "belfry/topic_attached.h"
#include "common/mutex.h"

namespace belfry::client {

class MirrorTable {
 public:
  explicit MirrorTable(ChangeHandler on_change) : on_change_(std::move(on_change)) {}
  bool has_handler() const { return on_change_ != nullptr; }

  void OnMessage(const Message& message);
  void OnAttached(const TopicAttached& attached);
  void OnValuesSent(std::string_view topic);

  std::optional<Message> Get(std::string_view topic, std::string_view key) const;
  std::vector<Message> Values(std::string_view topic) const;
  std::vector<Message> Values() const;
  size_t size() const;

 private:
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view text) const { return std::hash<std::string_view>()(text); }
  };
  template <class Value>
  using Map = std::unordered_map<std::string, Value, Hash, std::equal_to<>>;
  struct Entry {
    Message message;
    uint32_t pass;
  };
  struct Topic {
    Map<Entry> entries;
    uint32_t pass = 0;
  };

  // Applies a message. Returns false if nothing changed.
  bool Take(const Message& message) BELFRY_EXCLUDES(mutex_);

  const ChangeHandler on_change_;
  mutable Mutex mutex_;
  Map<Topic> topics_ BELFRY_GUARDED_BY(mutex_);
  size_t size_ BELFRY_GUARDED_BY(mutex_) = 0;
};

}  // namespace belfry::client
