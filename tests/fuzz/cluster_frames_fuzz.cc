// SPDX-License-Identifier: Apache-2.0
//
// What a broken or hostile peer may send. Frames of records: what is read of them by hand is what
// protobuf reads. Whole conversations, with the node that is called and with the one that calls:
// the connection may end, with a text that says why, and the mesh goes on without it.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh.h"
#include "broker/cluster/wire/records_frame.h"
#include "broker/cluster/wire/zstd.h"
#include "tests/support/hand_driven_node.h"
#include "tests/support/recording_connection.h"

namespace {

using namespace belfry;
using cluster::PeerStream;
using test::RecordingConnection;

std::string_view Cut(std::string_view* bytes) {
  if (bytes->empty()) return {};
  const size_t length = std::min<size_t>(static_cast<uint8_t>(bytes->front()), bytes->size() - 1);
  const std::string_view cut = bytes->substr(1, length);
  bytes->remove_prefix(1 + length);
  return cut;
}

void ReadRecords(std::string_view bytes) {
  cluster::IncomingRecords frame;
  if (!frame.Parse(bytes).ok()) return;
  peer::v1::RecordsFrame same;
  ASSERT_TRUE(same.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
  EXPECT_EQ(frame.first_sequence(), same.first_sequence());
  EXPECT_EQ(frame.interest_version(), same.interest_version());
  EXPECT_EQ(frame.gap().has_value(), same.has_gap());
  EXPECT_EQ(frame.goodbye().has_value(), same.has_goodbye());
  ASSERT_EQ(frame.records(), static_cast<uint32_t>(same.records_size()));
  int next = 0;
  frame.ForEachRecord([&](std::string_view record, const core::Position&) {
    EXPECT_EQ(record, same.records(next++));
    return true;
  });
  EXPECT_EQ(next, same.records_size());
}

// The other end is the input.
class Town final : public cluster::PeerDialer {
 public:
  Town() {
    mesh_ =
        std::make_unique<cluster::Mesh>(node_.broker(), *this, node_.clock,
                                        cluster::MembershipOptions{.cluster_id = "town",
                                                                   .node_id = "a",
                                                                   .incarnation = 1,
                                                                   .peer_address = "10.0.0.1:7451",
                                                                   .client_address = {}},
                                        cluster::MeshOptions{});
  }

  // It calls, after a Hello that is let in.
  void Answer(std::string_view input) {
    auto connection = std::make_unique<RecordingConnection>();
    RecordingConnection& peer = *connection;
    mesh_->Accept(std::move(connection));
    peer::v1::ControlFrame frame = HelloOf("b");
    frame.mutable_hello()->set_to("a");
    frame.mutable_hello()->set_link_id(1);
    peer.Bring(PeerStream::kControl, frame.SerializeAsString());
    EXPECT_FALSE(peer.closed());
    Talk(peer, input);
  }
  // It is called.
  void Call(std::string_view input) {
    mesh_->membership().SetSeeds({"10.0.0.2:7451"}, node_.clock.Now());
    // First the seed is asked, then the member is dialled.
    for (int i = 0; i < 2; ++i) {
      node_.clock.Advance(std::chrono::seconds(1));
      mesh_->Tick();
      ASSERT_NE(dialled_, nullptr);
      dialled_->Bring(PeerStream::kControl, HelloOf("b").SerializeAsString());
      if (i == 1) break;
      peer::v1::ControlFrame members;
      members.mutable_members();
      std::exchange(dialled_, nullptr)->Bring(PeerStream::kControl, members.SerializeAsString());
    }
    Talk(*dialled_, input);
  }

 private:
  std::unique_ptr<cluster::PeerConnection> Dial(const std::string& address) override {
    auto connection = std::make_unique<RecordingConnection>(address);
    dialled_ = connection.get();
    return connection;
  }
  static peer::v1::ControlFrame HelloOf(const std::string& node_id) {
    peer::v1::ControlFrame frame;
    peer::v1::Hello& hello = *frame.mutable_hello();
    hello.set_min_version(1);
    hello.set_max_version(2);
    hello.set_cluster_id("town");
    hello.mutable_self()->set_node_id(node_id);
    hello.mutable_self()->set_incarnation(2);
    hello.mutable_self()->set_peer_address("10.0.0.2:7451");
    return frame;
  }
  void Talk(RecordingConnection& peer, std::string_view input) {
    while (!input.empty() && !peer.closed()) {
      constexpr std::array kStreams = {PeerStream::kControl, PeerStream::kRecords,
                                       PeerStream::kTrunk, PeerStream::kRelay};
      const auto choice = static_cast<uint8_t>(input.front());
      const PeerStream stream = kStreams[choice % kStreams.size()];
      input.remove_prefix(1);
      const std::string message(Cut(&input));
      const bool compresses = stream == PeerStream::kTrunk && choice >= kStreams.size();
      peer.Bring(stream, compresses ? cluster::ZstdOf(message) : message);
      if (peer.closed()) {
        EXPECT_TRUE(peer.closed()->ok() || !peer.closed()->message().empty());
        break;
      }
      node_.Settle();
      mesh_->EndTurn();
    }
    if (!peer.closed()) peer.Break();
    // Nobody waits for it for ever.
    for (int i = 0; i < 3; ++i) {
      node_.clock.Advance(std::chrono::seconds(40));
      mesh_->Tick();
      mesh_->EndTurn();
      node_.Settle();
    }
    EXPECT_EQ(node_.node.known_interest.version(), core::KnownInterest::kEverything);
  }

  test::HandDrivenNode node_;
  RecordingConnection* dialled_ = nullptr;
  std::unique_ptr<cluster::Mesh> mesh_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view input(reinterpret_cast<const char*>(data + 1), size - 1);
  if (data[0] % 3 == 0) {
    ReadRecords(input);
  } else if (data[0] % 3 == 1) {
    Town().Answer(input);
  } else {
    Town().Call(input);
  }
  return 0;
}
