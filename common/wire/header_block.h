// SPDX-License-Identifier: Apache-2.0
//
// Encodes headers as a message has them, for code that makes a message itself.
//
// Threads: Confined to the caller. Ownership: a view is valid until its block changes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/wire/message_view.h"
#include "common/wire/wire_writer.h"

namespace belfry::wire {

class HeaderBlock {
 public:
  // An empty value is left out, as by protobuf, so that copied headers do not grow.
  void Add(std::string_view key, std::string_view value) {
    const size_t size = BytesFieldSize(kHeaderKeyField, key.size()) +
                        (value.empty() ? 0 : BytesFieldSize(kHeaderValueField, value.size()));
    const size_t at = block_.size();
    block_.resize(at + BytesFieldSize(kHeadersField, size));
    WireWriter writer(block_.data() + at);
    writer.BytesHead(kHeadersField, size);
    writer.BytesField(kHeaderKeyField, key);
    if (!value.empty()) writer.BytesField(kHeaderValueField, value);
    ++count_;
    bytes_ += size;
  }
  HeadersView view() const { return {block_, count_, bytes_}; }

 private:
  std::string block_;
  uint32_t count_ = 0;
  size_t bytes_ = 0;
};

}  // namespace belfry::wire
