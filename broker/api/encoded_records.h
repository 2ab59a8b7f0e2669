// SPDX-License-Identifier: Apache-2.0
//
// Messages in a listener's own format, encoded once for all subscribers of a reactor. An entry
// stays for a moment, or as long as one subscriber is sending it and another has yet to get it.
//
// Threads: Confined to its reactor.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <chrono>
#include <cstddef>
#include <utility>

#include "broker/core/message/record.h"
#include "net/reactor/timer.h"
#include "net/rpc/byte_chain.h"

namespace belfry::api {

// `Encoded` has the member `Ref<const rpc::SharedBytes> bytes`, which may be null.
template <class Encoded>
class EncodedRecords {
 public:
  explicit EncodedRecords(reactor::Reactor& reactor) : expiry_(reactor, [this] { Expire(); }) {}

  // Calls `encode` if the record has no entry. The result is valid until the next call.
  template <class Encode>
  const Encoded& Of(const core::Record& record, const Encode& encode) {
    if (const auto known = entries_.find(&record); known != entries_.end()) {
      return known->second.encoded;
    }
    if (new_bytes_ > kNewBytesMax) Expire();
    if (!expiry_.active()) expiry_.StartOnce(kKeptFor);
    Entry entry = {Ref<const core::Record>::Share(record), encode()};
    new_bytes_ += sizeof entry + record.memory_bytes();
    return entries_.emplace(&record, std::move(entry)).first->second.encoded;
  }

 private:
  static constexpr size_t kNewBytesMax = 4 << 20;
  static constexpr Duration kKeptFor = std::chrono::milliseconds(100);

  struct Entry {
    // Keeps the record alive, so that no other record reuses its address as a key.
    Ref<const core::Record> record;
    Encoded encoded;
  };

  void Expire() {
    absl::erase_if(entries_, [](const auto& each) {
      const auto& [record, encoded] = each.second;
      return record->Unique() || !encoded.bytes || encoded.bytes->Unique();
    });
    new_bytes_ = 0;
    if (!entries_.empty()) expiry_.StartOnce(kKeptFor);
  }

  absl::flat_hash_map<const core::Record*, Entry> entries_;
  // Of the records that were added since the last Expire.
  size_t new_bytes_ = 0;
  reactor::Timer expiry_;
};

}  // namespace belfry::api
