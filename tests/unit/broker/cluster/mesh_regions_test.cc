// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <random>
#include <string>
#include <vector>

#include "broker/cluster/wire/zstd.h"
#include "tests/unit/broker/cluster/mesh_fixture.h"

namespace belfry::cluster {
namespace {

class MeshRegions : public MeshTest {
 protected:
  MeshRegions() { town_.regions = {{"a", "ams"}, {"b", "syd"}, {"c", "syd"}, {"d", "syd"}}; }

  static std::string Noise(size_t bytes) {
    std::minstd_rand random(bytes);
    std::string noise(bytes, '\0');
    for (char& byte : noise) byte = static_cast<char>(random() >> 8);
    return noise;
  }
  uint64_t BytesIntoSydney() {
    uint64_t bytes = 0;
    for (const PeerStatus& peer : node("a").mesh->Peers()) bytes += peer.compressed.after;
    return bytes;
  }
  std::string Entry() { return StatusOf("a", "b").entry; }
  std::string BehindTheEntry() { return Entry() == "b" ? "c" : "b"; }
};

TEST_F(MeshRegions, AMessageEntersARegionOnceAndOnlyForSubscribers) {
  town_.StartTogether({"a", "b", "c", "d"});
  node("a").Publish("t", Noise(1000));
  town_.Settle();
  EXPECT_EQ(BytesIntoSydney(), 0u);

  const std::array clients = {Subscriber("b", Literal("t")), Subscriber("c", Literal("t")),
                              Subscriber("d", Wildcard(">"))};
  for (const size_t bytes : {2000, 100'000, 900'000}) {
    const uint64_t before = BytesIntoSydney();
    node("a").Publish("t", Noise(bytes));
    town_.Settle();
    for (const auto& client : clients) EXPECT_EQ(client->sink.Take().size(), 1u);
    EXPECT_LT(BytesIntoSydney() - before, bytes * 115 / 100);
  }
  EXPECT_EQ(StatusOf("b", "c").entry, "");
}

TEST_F(MeshRegions, OtherNodesLoseNoMessagesWhenTheEntryNodeDies) {
  town_.StartTogether({"a", "b", "c", "d"});
  const auto client = Subscriber(BehindTheEntry(), Literal("t"));
  node("a").Publish("t", "1");
  node("a").Turn();
  town_.Kill(Entry());
  node("a").Publish("t", "2");
  town_.Run(std::chrono::seconds(1));
  std::vector<std::string> events = client->sink.Take();
  // Ignore the gap that covers what the entry node's own clients may have published.
  std::erase(events, kUnknownGap);
  EXPECT_THAT(events, testing::ElementsAre("t=1", "t=2"));
}

TEST_F(MeshRegions, ALinkAvoidsAnEntryNodeThatCannotPassItsFramesOn) {
  town_.StartTogether({"a", "b", "c", "d"});
  const std::string entry = Entry();
  const std::string behind = BehindTheEntry();
  const auto client = Subscriber(behind, Literal("t"));
  town_.Cut(entry, behind);
  node("a").Publish("t", "1");
  town_.Run(std::chrono::seconds(2));
  EXPECT_THAT(client->sink.Take(), testing::ElementsAre("t=1"));
  EXPECT_EQ(StatusOf("a", behind).entry, behind);
  town_.Mend(entry, behind);
  town_.Run(std::chrono::seconds(20));
  EXPECT_EQ(StatusOf("a", behind).entry, entry);
  EXPECT_THAT(client->sink.Take(), testing::IsEmpty());
}

TEST_F(MeshRegions, ALinkKeepsItsEntryNodeWhileTheWholePathStalls) {
  town_.StartTogether({"a", "b", "c", "d"});
  const std::string entry = Entry();
  const std::string behind = BehindTheEntry();
  const auto client = Subscriber(behind, Literal("t"));
  for (const std::string& far : {entry, behind}) town_.Cut("a", far);
  node("a").Publish("t", "1");
  town_.Run(std::chrono::seconds(2));
  // Each connection recovers by its own timer.
  town_.Mend("a", behind);
  town_.Run(std::chrono::milliseconds(500));
  town_.Mend("a", entry);
  town_.Run(std::chrono::seconds(2));
  EXPECT_THAT(client->sink.Take(), testing::ElementsAre("t=1"));
  EXPECT_EQ(StatusOf("a", behind).entry, entry);
}

TEST_F(MeshRegions, ATrunkBeginsAgainAfterItWasIdle) {
  town_.StartTogether({"a", "b"});
  const auto client = Subscriber("b", Literal("t"));
  for (const char* const payload : {"1", "2"}) {
    node("a").Publish("t", payload);
    town_.Run(std::chrono::seconds(35));
  }
  EXPECT_THAT(client->sink.Take(), testing::ElementsAre("t=1", "t=2"));
}

TEST_F(MeshRegions, ANodeWithoutTrunksOrRegionGetsItsOwnCopy) {
  town_.regions.erase("d");
  town_.Start("a");
  town_.Start("d");
  town_.options.trunks = false;
  town_.StartTogether({"b"});
  for (const char* const id : {"b", "d"}) {
    const auto client = Subscriber(id, Literal("t"));
    node("a").Publish("t", "1");
    town_.Settle();
    EXPECT_THAT(client->sink.Take(), testing::ElementsAre("t=1"));
  }
  EXPECT_EQ(BytesIntoSydney(), 0u);
}

TEST_F(MeshRegions, ANodeThatIsGoneIsForgottenUnlessItsWholeRegionIs) {
  town_.StartTogether({"a", "b", "c", "d"});
  town_.Kill("d");
  town_.Run(std::chrono::seconds(70));
  EXPECT_EQ(node("a").mesh->Peers().size(), 2u);
  town_.Kill("b");
  town_.Kill("c");
  town_.Run(std::chrono::seconds(70));
  EXPECT_EQ(node("a").mesh->Peers().size(), 2u);
}

TEST_F(MeshRegions, ANodeThatIsGoneIsForgottenIfTheRestOfItsRegionStopsLater) {
  town_.StartTogether({"a", "b", "c"});
  town_.Kill("b");
  town_.Run(std::chrono::seconds(15));
  node("c").mesh->Stop();
  town_.Run(std::chrono::seconds(1));
  town_.Kill("c");
  town_.Run(std::chrono::seconds(70));
  EXPECT_THAT(node("a").mesh->Peers(), testing::IsEmpty());
}

TEST(ZstdReader, RefusesGarbageAndWhatIsTooLarge) {
  EXPECT_FALSE(ZstdReader().Read("no zstd at all").ok());
  EXPECT_FALSE(ZstdReader().Read(ZstdOf(std::string(kPeerFrameBytesMax + 1, 'x'))).ok());
  EXPECT_EQ(*ZstdReader().Read(ZstdOf("some")), "some");
}

}  // namespace
}  // namespace belfry::cluster
