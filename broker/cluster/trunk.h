// SPDX-License-Identifier: Apache-2.0
//
// The stream by which this node's records enter another region. The links to all nodes of that
// region put their frames on it in turns. It is one zstd stream, so the second and third copy of a
// record are references to the first: that is how a message crosses once. The node at the other
// end, the entry node, passes each frame on to its addressee.
//
//     SendingLink b ─┐                                ┌─▶ b, the entry node
//     SendingLink c ─┼─▶ Trunk ══ zstd ══▶ Calling ───┼─ Relay ─▶ c
//     SendingLink d ─┘                                └─ Relay ─▶ d
//
// Sequences and acknowledgements stay between the two ends of each link, so a trunk may lose
// frames. docs/internals/adr has the reasons.
//
// Threads: Confined to the mesh. Ownership: by the dialled connection that it writes to.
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
  // One link's way onto the trunk.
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

  // Both outlive it.
  Trunk(PeerConnection& connection, CompressedBytes& sent) : connection_(connection), sent_(sent) {}

  bool writable() const { return connection_.writable(PeerStream::kTrunk); }
  // Sends what the lanes have written.
  void Flush(Instant now);
  // An idle trunk gives its memory back, at both ends.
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
