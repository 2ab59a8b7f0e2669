// SPDX-License-Identifier: Apache-2.0
//
// Published messages as Redis clients hear them, encoded once for all clients of a reactor that
// hear the same:
//
//     client 1, subscribed to t   encodes 7 8 9 into its own output
//     client 2, subscribed to t   encodes them once more, into shared bytes
//     clients 3, 4, …             refer to those
//
// Most messages have one listener on a reactor, which pays nothing for this.
//
// Threads: Confined to its reactor. Ownership: what it has goes at the end of the turn, but for
// what clients refer to. Units: bytes.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/message/parcel.h"
#include "broker/frontend/redis/reply_writer.h"
#include "common/ref_counted.h"
#include "net/reactor/turn_end.h"
#include "net/rpc/byte_chain.h"

namespace belfry::frontend::redis {

class SharedPushes final : public reactor::TurnEnd {
 public:
  // Messages of one topic.
  using Parcels = std::span<const core::Parcel>;

  // By which subscription a client hears of a message.
  struct Voice {
    // "message", "smessage", "pmessage".
    std::string_view verb{};
    std::optional<std::string_view> pattern{};
    std::string_view channel{};
  };

  // What is said of these messages, all of that channel.
  void Append(const Voice& voice, Resp resp, Parcels parcels, rpc::ByteChain& out);

  bool empty() const { return used_.empty(); }
  void OnTurnEnd() override;

 private:
  // Several messages as they are heard.
  class Bytes final : public RefCounted {
   public:
    Bytes(std::string_view head, Parcels parcels);
    std::string_view view() const { return {bytes_.get(), size_}; }

   private:
    size_t size_ = 0;
    std::unique_ptr<char[]> bytes_;
  };
  struct Run {
    std::string head{};
    std::vector<core::Parcel> parcels{};
    // From the second client on.
    Ref<const Bytes> bytes{};
  };
  static constexpr size_t kRuns = 64;

  Run& RunOf(const std::string& head, Parcels parcels);

  std::array<Run, kRuns> runs_;
  std::vector<Run*> used_;
  // Of the last client, and what it is made of. No verb: it has a pattern, and is not used again.
  std::string head_;
  std::string head_verb_;
  std::string head_channel_;
  Resp head_resp_ = Resp::k2;
};

}  // namespace belfry::frontend::redis
