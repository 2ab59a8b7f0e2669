// SPDX-License-Identifier: Apache-2.0
//
// The guarantees that every log, together with a HolderWatch, gives for members and leases.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/store/entries/holder_watch.h"
#include "common/message_id.h"
#include "common/wire/header_block.h"
#include "tests/contract/log_harness.h"

namespace belfry::store {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

class HeldValuesContract : public testing::TestWithParam<LogKind> {
 protected:
  static constexpr core::DestinationId kHere = 0;
  static constexpr core::DestinationId kPeer = 1;

  HeldValuesContract() {
    interest_.JoinCluster([] {});
    harness_.Close();
    harness_.surroundings().holders = &*watch_;
    EXPECT_TRUE(harness_.Open());
    topic_ = Create();
  }
  Ref<const core::ReplayTopic> Create() {
    core::TopicSettings settings = harness_.settings();
    settings.keys = 3;
    return harness_.log().Create("t", settings);
  }
  // Reopens the log with a new HolderWatch, as a restarted process would.
  void Restart() {
    harness_.Close();
    watch_.emplace(interest_, harness_.clock(), seconds(15));
    ASSERT_TRUE(harness_.Open());
    topic_ = harness_.log().Find("t");
  }

  // Returns the holder topic of a holder such as "a" or "b".
  static std::string TopicOf(std::string_view holder) { return fmt::format("$h{}.", holder); }
  void Count(std::string_view holder, int active, core::DestinationId at = kHere) {
    const std::string topic = TopicOf(holder);
    if (at == kHere) {
      interest_.Change({FilterKind::kLiteral, topic}, at, {active, active});
    } else {
      interest_.Set({FilterKind::kLiteral, topic}, at, {1, static_cast<uint32_t>(active)});
    }
  }
  // Advances the clock by `time` seconds, and sweeps every second.
  void Pass(int time) {
    for (int second = 0; second <= time; ++second) {
      if (second != 0) harness_.clock().Advance(seconds(1));
      watch_->Sweep();
    }
    // This write is queued after the releases, so it waits until they are stored.
    Hold("f", "none", "");
  }

  core::AppendPart Hold(std::string_view holder, std::string_view key, std::string_view data,
                        bool lease = false, uint64_t sequence = 0) {
    wire::HeaderBlock headers;
    if (!holder.empty()) headers.Add(kHoldHeader, "5s " + TopicOf(holder));
    if (lease) headers.Add(kLeaseHeader, "new");
    return Write(headers, key, data, sequence);
  }
  core::AppendPart Renew(std::string_view holder, std::string_view data, core::Position last) {
    wire::HeaderBlock headers;
    headers.Add(kHoldHeader, "5s " + TopicOf(holder));
    headers.Add(kRenewHeader, MessageId(last));
    return Write(headers, "ann", data, 0);
  }
  core::AppendPart Write(const wire::HeaderBlock& headers, std::string_view key,
                         std::string_view data, uint64_t sequence) {
    core::Append append{.topic = topic_,
                        .producer_id = sequence == 0 ? "" : "producer",
                        .sequences = {{std::max<uint64_t>(sequence, 1), 1}},
                        .owner = {0, ++waiter_}};
    append.records.push_back(core::Record::Encode(
        {.topic = "t", .payload = data, .key = key, .headers = headers.view()}, {}));
    harness_.log().Append(std::move(append));
    return harness_.listener().WaitFor(waiter_).parts.at(0);
  }
  core::AppendPart Acquire(std::string_view holder, uint64_t sequence = 0) {
    return Hold(holder, "doc", "x", /*lease=*/true, sequence);
  }

  // Returns each message as "key=data a b" with its holders, or as "key= cause" for a removal.
  std::vector<std::string> Read(bool values, core::Offset from = 0) {
    std::vector<std::string> all;
    const core::ReadAnswer answer =
        harness_.Read({.topic = topic_, .from = from, .values = values});
    if (!answer.chunk) return all;
    core::ForEachFramedRecord(answer.chunk->bytes(), [&](std::string_view bytes) {
      wire::MessageView message;
      EXPECT_TRUE(wire::MessageView::Parse(bytes, &message));
      std::string& text = all.emplace_back(fmt::format("{}={}", message.key, message.payload));
      message.headers.ForEach([&](const wire::HeaderView& header) {
        if (header.key == kHoldHeader) text += fmt::format(" {}", header.value.substr(5, 1));
        if (header.key == kRemovedHeader) text += fmt::format(" {}", header.value);
      });
      return true;
    });
    return all;
  }
  std::vector<std::string> Values() { return Read(/*values=*/true); }
  std::vector<std::string> LogFrom(core::Offset from) { return Read(/*values=*/false, from); }

  core::InterestTable interest_{1};
  LogHarness harness_{GetParam()};
  std::optional<HolderWatch> watch_{std::in_place, interest_, harness_.clock(), seconds(15)};
  Ref<const core::ReplayTopic> topic_;
  uint64_t waiter_ = 0;
};

TEST_P(HeldValuesContract, AMemberLeavesWithItsLastHolder) {
  Hold("a", "ann", "1");
  Hold("b", "ann", "2");
  Hold("a", "ann", "3");
  EXPECT_EQ(topic_->values(), 1u);
  Hold("a", "ann", "");
  EXPECT_EQ(Hold("a", "ann", "").error, ErrorCode::kConditionFailed) << "it is no holder";
  Hold("b", "ann", "");
  EXPECT_THAT(LogFrom(0), ElementsAre("ann=1 a", "ann=2 a b", "ann=3 b a", "ann=3 b", "ann= left"));
  EXPECT_EQ(topic_->values(), 0u);
}

TEST_P(HeldValuesContract, ARenewalKeepsTheDataOnlyIfTheHoldersLastWriteStillCounts) {
  const auto epoch = topic_->epoch();
  Hold("a", "ann", "1");
  Hold("b", "ann", "2");
  Renew("a", "1", {epoch, 0});
  EXPECT_THAT(Values(), ElementsAre("ann=2 b a"));
  Renew("a", "lost tail", {epoch, 9});
  Renew("a", "other log", {epoch + 1, 0});
  Hold("b", "ann", "");
  Renew("b", "removed", {epoch, 1});
  EXPECT_THAT(LogFrom(3), ElementsAre("ann=lost tail b a", "ann=other log b a", "ann=other log a",
                                      "ann=removed a b"));
}

TEST_P(HeldValuesContract, AllKeysOfAGoneHolderAreReleasedTogether) {
  Count("a", 1);
  Count("b", 1);
  for (const char* member : {"ann", "bob", "cy"}) Hold("a", member, "1");
  Hold("b", "bob", "2");
  Pass(20);
  Count("a", -1);
  Pass(4);
  EXPECT_THAT(LogFrom(4), IsEmpty());
  Pass(1);
  EXPECT_THAT(LogFrom(4), ElementsAre("ann= gone", "cy= gone", "bob=2 b"));
  Pass(2);
  EXPECT_EQ(watch_->holders(), 1u);
  EXPECT_EQ(watch_->gone_total(), 1u);
}

TEST_P(HeldValuesContract, TheTimeoutRestartsWhenTheHolderReturnsOrWrites) {
  Hold("a", "ann", "1");
  Pass(4);
  Count("a", 1);
  Pass(0);
  Count("a", -1);
  Pass(4);
  Hold("a", "bob", "1");
  Pass(4);
  EXPECT_THAT(Values(), ElementsAre("ann=1 a", "bob=1 a"));
  Pass(1);
  EXPECT_THAT(Values(), IsEmpty());
}

TEST_P(HeldValuesContract, AStallOfTheNodeDoesNotCountAsAbsence) {
  Hold("a", "ann", "1");
  Pass(0);
  harness_.clock().Advance(seconds(60));
  Pass(1);
  EXPECT_THAT(Values(), ElementsAre("ann=1 a"));
}

TEST_P(HeldValuesContract, AHolderHasTimeToNoticeThatItsNodeIsUnresponsive) {
  Count("a", 1, kPeer);
  Count("b", 1, kPeer);
  Hold("a", "ann", "1");
  Hold("b", "bob", "1");
  interest_.SetAway(kPeer, true);
  // Holder b fails over to this node, and then dies.
  Count("b", 1);
  Pass(0);
  Count("b", -1);
  Pass(19);
  EXPECT_THAT(Values(), ElementsAre("ann=1 a"));
  Pass(1);
  EXPECT_THAT(Values(), IsEmpty());
}

TEST_P(HeldValuesContract, AHolderThatLeavesAsALinkBreaksGetsTheFailoverTime) {
  harness_.clock().Advance(seconds(1));
  Count("a", 1);
  Count("b", 1);
  Hold("a", "ann", "1");
  Hold("b", "bob", "1");
  Pass(0);
  Count("a", -1);
  Pass(1);
  interest_.NoteBrokenLink(harness_.clock().Now());
  Pass(3);
  // By now the other side has told its clients.
  Count("b", -1);
  Pass(16);
  EXPECT_THAT(Values(), ElementsAre("ann=1 a"));
  Pass(1);
  EXPECT_THAT(Values(), IsEmpty());
}

TEST_P(HeldValuesContract, APlainWriteMakesAnEphemeralKeyPermanent) {
  Hold("a", "ann", "1");
  Hold("", "ann", "2");
  Pass(10);
  EXPECT_THAT(Values(), ElementsAre("ann=2"));
  EXPECT_EQ(watch_->gone_total(), 0u);
}

TEST_P(HeldValuesContract, MembersCountAsKeys) {
  for (const char* member : {"ann", "bob", "cy"}) Hold("a", member, "1");
  EXPECT_EQ(Hold("a", "dan", "1").error, ErrorCode::kTooManyKeys);
  for (size_t more = 1; more < core::Hold::kHoldersMax; ++more) {
    ASSERT_EQ(Hold(std::to_string(more), "ann", "1").error, ErrorCode::kNone);
  }
  EXPECT_EQ(Hold("b", "ann", "1").error, ErrorCode::kTooManyKeys);
  EXPECT_EQ(Hold("a", "ann", "2").error, ErrorCode::kNone);
}

TEST_P(HeldValuesContract, ALeaseHasOneHolderAndARisingFencingToken) {
  const core::AppendPart first = Acquire("a", 1);
  ASSERT_TRUE(first.sum);
  EXPECT_EQ(Acquire("a", 1).sum, first.sum) << "a repetition";
  const core::AppendPart again = Acquire("a", 2);
  EXPECT_EQ(again.sum, first.sum);
  const core::AppendPart refused = Acquire("b");
  EXPECT_EQ(refused.error, ErrorCode::kConditionFailed);
  EXPECT_EQ(refused.base, again.base);
  EXPECT_EQ(Hold("b", "doc", "1").error, ErrorCode::kConditionFailed) << "as a member";
  Hold("a", "doc", "");
  harness_.clock().SetWall(-seconds(3600));
  if (GetParam().durable) Restart();
  const core::AppendPart second = Acquire("b");
  EXPECT_GT(second.sum, first.sum);
  Pass(5);
  EXPECT_GT(Acquire("a").sum, second.sum);
}

TEST_P(HeldValuesContract, FencingTokensKeepRisingInARecreatedLog) {
  const core::AppendPart first = Acquire("a");
  std::promise<void> deleted;
  ASSERT_TRUE(harness_.log().Delete("t", [&] { deleted.set_value(); }));
  deleted.get_future().wait();
  topic_ = Create();
  Pass(7);
  EXPECT_EQ(watch_->holders(), 0u);
  EXPECT_GT(Acquire("b").sum, first.sum);
}

TEST_P(HeldValuesContract, HoldersAreWatchedAgainAfterARestart) {
  Count("b", 1);
  Hold("a", "ann", "1");
  Hold("b", "bob", "1");
  Pass(4);
  if (GetParam().durable) {
    Restart();
    Pass(4);
  }
  EXPECT_THAT(Values(), ElementsAre("ann=1 a", "bob=1 b"));
  Pass(1);
  if (GetParam().durable) {
    // A holder that has not been seen since the restart may be failing over from another node.
    EXPECT_THAT(Values(), ElementsAre("ann=1 a", "bob=1 b"));
    Pass(60);
  }
  EXPECT_THAT(Values(), ElementsAre("bob=1 b"));
}

INSTANTIATE_TEST_SUITE_P(Logs, HeldValuesContract, testing::ValuesIn(ValueLogKinds()),
                         [](const auto& info) { return info.param.name; });

}  // namespace
}  // namespace belfry::store
