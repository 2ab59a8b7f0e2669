// SPDX-License-Identifier: Apache-2.0
#include "broker/cluster/trunk.h"

#include <chrono>

#include "belfry/peer/v1/peer.pb.h"
#include "common/wire/wire_writer.h"

namespace belfry::cluster {

rpc::ByteChain& Trunk::Lane::StartMessage(PeerStream /*stream*/, size_t bytes) {
  using Frame = peer::v1::TrunkFrame;
  constexpr uint32_t kFramesField = peer::v1::TrunkFrames::kFramesFieldNumber;
  // Flush early: a round has a frame for each node of the region, and each frame may hold a record
  // of the maximum size.
  constexpr size_t kPartBytesMax = 8 << 20;
  if (trunk_.plain_.size() > kPartBytesMax) trunk_.Flush(trunk_.flushed_at_);
  const size_t size = wire::BytesFieldSize(Frame::kNodeIdFieldNumber, addressee_.size()) +
                      wire::Fixed64FieldSize(Frame::kConnectionIdFieldNumber) +
                      wire::BytesFieldSize(Frame::kFrameFieldNumber, bytes);
  wire::WireWriter head(trunk_.plain_.Extend(wire::BytesFieldSize(kFramesField, size) - bytes));
  head.BytesHead(kFramesField, size);
  head.BytesField(Frame::kNodeIdFieldNumber, addressee_);
  head.Fixed64Field(Frame::kConnectionIdFieldNumber, connection_id_);
  head.BytesHead(Frame::kFrameFieldNumber, bytes);
  return trunk_.plain_;
}

void Trunk::Flush(Instant now) {
  if (plain_.empty()) return;
  flushed_at_ = now;
  sent_.before += plain_.size();
  Send(writer_.Flush(plain_));
}

void Trunk::Tick(Instant now) {
  constexpr Duration kIdleAfter = std::chrono::seconds(30);
  if (writer_.begun() && now - flushed_at_ >= kIdleAfter) Send(writer_.End());
}

void Trunk::Send(std::string_view packed) {
  sent_.after += packed.size();
  connection_.StartMessage(PeerStream::kTrunk, packed.size()).Append(packed);
}

}  // namespace belfry::cluster
