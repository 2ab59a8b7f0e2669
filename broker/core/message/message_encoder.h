// SPDX-License-Identifier: Apache-2.0
//
// Encodes a publish as a belfry.v1.Message. Adds the broker's time and the authenticated publisher,
// so that a client can forge neither.
//
// Threads: a value. Ownership: views of the publish, which outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/wire/message_view.h"

namespace belfry::core {

class MessageEncoder {
 public:
  MessageEncoder(const wire::PublishView& publish, int64_t time_unix_us,
                 std::string_view publisher);

  size_t size() const { return size_; }
  // The offsets of the topic and the key in the encoded message.
  struct Offsets {
    size_t topic = 0;
    size_t key = 0;
  };
  // Writes size() bytes.
  Offsets Write(char* out) const;

 private:
  const wire::PublishView& publish_;
  const int64_t time_unix_us_;
  const std::string_view publisher_;
  size_t size_ = 0;
};

}  // namespace belfry::core
