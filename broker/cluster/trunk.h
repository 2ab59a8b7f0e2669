// SPDX-License-Identifier: Apache-2.0
//
// The stream that carries this node's records into another region. The links to all nodes of that
// region take turns writing their frames to it. A trunk is a single zstd stream, so duplicates of a
// record compress to references, and each message crosses between the regions only once. The node
// at the other end, the entry node, relays each frame to its addressee.
//
//     SendingLink b ─┐                                ┌─▶ b, the entry node
//     SendingLink c ─┼─▶ Trunk ══ zstd ══▶ Calling ───┼─ Relay ─▶ c
//     SendingLink d ─┘                                └─ Relay ─▶ d
//
// Sequence numbers and acknowledgements are end to end on each link, so a trunk may lose frames.
// ADR 0028 gives the reasons.
//
// Threads: Confined to the mesh. Ownership: owned by the dialled connection that it writes to.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/cluster/peer_status.h"
#include "broker/cluster/wire/peer_connection.h"
#include "broker/cluster/wire/zstd.h"
#include "common/clock.h"
#include "net/rpc/byte_chain.h"

namespace belfry::cluster {

class Trunk {
 public:
  // Writes one link's frames to the trunk.
  class Lane final : public PeerWriter {
   public:
    Lane(Trunk& trunk, std::string_view addressee, uint64_t connection_id)
        : trunk_(trunk), addressee_(addressee), connection_id_(connection_id) {}
    rpc::ByteChain& StartMessage(PeerStream stream, size_t bytes) override;

   private:
    Trunk& trunk_;
    const std::string_view addressee_;
    const uint64_t connection_id_;
  };

  // `connection` and `sent` must outlive the trunk.
  Trunk(PeerConnection& connection, CompressedBytes& sent) : connection_(connection), sent_(sent) {}

  bool writable() const { return connection_.writable(PeerStream::kTrunk); }
  // Sends what the lanes have written.
  void Flush(Instant now);
  // Ends the zstd stream of an idle trunk, which frees its memory at both ends.
  void Tick(Instant now);

 private:
  void Send(std::string_view packed);

  PeerConnection& connection_;
  CompressedBytes& sent_;
  rpc::ByteChain plain_;
  ZstdWriter writer_;
  Instant flushed_at_;
};

}  // namespace belfry::cluster
