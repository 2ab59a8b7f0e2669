// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh.h"
#include "tests/support/recording_connection.h"
#include "tests/unit/broker/cluster/mesh_fixture.h"

namespace belfry::cluster {
namespace {

using testing::HasSubstr;

// ---- what a peer may do to a node

class LonePeer : public MeshTest {
 protected:
  LonePeer() {
    town_.seeds.clear();
    town_.StartTogether({"a"});
    auto connection = std::make_unique<test::RecordingConnection>();
    peer_ = connection.get();
    node("a").mesh->Accept(std::move(connection));
  }
  void Greet() {
    peer::v1::ControlFrame frame;
    peer::v1::Hello& hello = *frame.mutable_hello();
    hello.set_min_version(1);
    hello.set_max_version(2);
    hello.set_cluster_id("town");
    hello.set_to("a");
    hello.set_link_id(1);
    hello.mutable_self()->set_node_id("z");
    hello.mutable_self()->set_incarnation(1);
    hello.mutable_self()->set_peer_address("10.0.0.9:7451");
    peer_->Bring(PeerStream::kControl, frame.SerializeAsString());
    ASSERT_FALSE(peer_->closed());
  }
  void ExpectClosed(std::string_view why) {
    ASSERT_TRUE(peer_->closed());
    EXPECT_THAT(MessageOf(*peer_->closed()), HasSubstr(std::string(why)));
  }

  test::RecordingConnection* peer_;
};

TEST_F(LonePeer, MustSayWhoItIs) {
  town_.Run(seconds(2));
  EXPECT_FALSE(peer_->closed());
  node("a").core.clock.Advance(seconds(2));
  node("a").mesh->Tick();
  ExpectClosed("Hello");
}

TEST_F(LonePeer, MustSayWhoItIsFirst) {
  peer_->Bring(PeerStream::kRecords, "");
  ExpectClosed("before its Hello");
}

TEST_F(LonePeer, IsCutOffForAMalformedFrame) {
  Greet();
  peer_->Bring(PeerStream::kControl, "\xff");
  ExpectClosed("malformed control frame");
}

TEST_F(LonePeer, IsCutOffForRecordsThatAreNone) {
  Greet();
  peer::v1::RecordsFrame frame;
  frame.set_first_sequence(1);
  frame.add_records("\xff");
  peer_->Bring(PeerStream::kRecords, frame.SerializeAsString());
  ExpectClosed("not a valid message");
}

TEST_F(LonePeer, IsCutOffForAHoleInItsRecords) {
  Greet();
  peer::v1::RecordsFrame frame;
  frame.set_first_sequence(3);
  frame.add_records("");
  peer_->Bring(PeerStream::kRecords, frame.SerializeAsString());
  ExpectClosed("records 1 to 2 on a peer's link did not arrive");
}

TEST_F(LonePeer, IsCutOffForAnAcknowledgementOfWhatItWasNotTold) {
  Greet();
  peer::v1::ControlFrame frame;
  frame.mutable_interest_ack()->set_version(1000);
  peer_->Bring(PeerStream::kControl, frame.SerializeAsString());
  ExpectClosed("acknowledged version 1000");
}

}  // namespace
}  // namespace belfry::cluster
