// SPDX-License-Identifier: Apache-2.0
//
// The guarantees that every log gives for idempotency keys.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "common/wire/header_block.h"
#include "tests/contract/log_harness.h"

namespace belfry::store {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

struct Sent {
  std::string idempotency_key;
  std::string payload;
  std::string key{};
  std::vector<std::pair<std::string, std::string>> headers{};
  std::string user{};
  // Not 0: the message is part of a series, and its key is KEY:N.
  uint64_t occurrence = 0;
  // As release 0.6 stores a key, which does not say whether a user chose it.
  bool is_of_old_release = false;
};

class IdempotencyContract : public testing::TestWithParam<LogKind> {
 protected:
  IdempotencyContract() {
    settings_.keys = 1000;
    harness_.log().Create("t", settings_);
  }

  uint64_t Begin(LogHarness& log, const std::vector<Sent>& messages) {
    core::Append append{.topic = log.log().Find("t"), .producer_id = producer_};
    for (const Sent& sent : messages) {
      wire::HeaderBlock headers;
      for (const auto& [name, value] : sent.headers) headers.Add(name, value);
      wire::PublishView publish = {
          .topic = "t", .payload = sent.payload, .key = sent.key, .headers = headers.view()};
      publish.idempotency_key = sent.idempotency_key;
      publish.idempotency_occurrence = sent.occurrence;
      if (publish.has_idempotency_key()) {
        core::IdempotencyKey key = core::IdempotencyKey::Of(sent.user, publish);
        key.record = static_cast<uint32_t>(append.records.size());
        key.is_chosen = key.is_chosen && !sent.is_of_old_release;
        append.idempotency_keys.push_back(key);
      }
      append.records.push_back(core::Record::Encode(publish, {}));
    }
    append.sequences = {{sequence_, static_cast<uint32_t>(messages.size())}};
    append.may_be_resent = !producer_.empty();
    append.owner = {.reactor = 0, .waiter = ++waiter_};
    log.log().Append(std::move(append));
    return waiter_;
  }
  // Returns text such as "0 first, 0 duplicate, 1, IDEMPOTENCY_KEY_REUSED".
  static std::string ResultOf(LogHarness& log, uint64_t waiter) {
    std::vector<std::string> results;
    for (const core::AppendPart& part : log.listener().WaitFor(waiter).parts) {
      for (uint32_t i = 0; i < part.count; ++i) {
        std::string& text = results.emplace_back(part.error == ErrorCode::kNone
                                                     ? std::to_string(part.base + i)
                                                     : std::string(ErrorCodeName(part.error)));
        if (part.idempotency == core::Idempotency::kFirst) text += " first";
        if (part.idempotency == core::Idempotency::kDuplicate) text += " duplicate";
        if (part.sum) text += fmt::format(" sum {}", *part.sum);
      }
    }
    return fmt::format("{}", fmt::join(results, ", "));
  }
  std::string Publish(const std::vector<Sent>& messages) {
    return ResultOf(harness_, Begin(harness_, messages));
  }
  static Sent Increment(const std::string& idempotency_key, const std::string& number) {
    return {idempotency_key, "", "n", {{"belfry-add", number}}};
  }
  static Sent InSeries(const std::string& numbered_key, const std::string& payload,
                       uint64_t occurrence = 1) {
    return {.idempotency_key = numbered_key, .payload = payload, .occurrence = occurrence};
  }
  void Seal() {
    std::promise<void> sealed;
    ASSERT_TRUE(harness_.log().Seal("t", [&] { sealed.set_value(); }));
    sealed.get_future().wait();
  }
  // Moves the next part of the log, and returns its size.
  size_t MoveTo(LogHarness& other, size_t bytes_max = 1 << 20) {
    MovingPlace place;
    for (const MovingLog& begun : other.log().Arriving()) {
      place.next = begun.next;
      place.copied_keys = begun.copied_keys;
    }
    std::string rows;
    EXPECT_EQ(harness_.log().Export("t", bytes_max, place, rows), Status());
    EXPECT_TRUE(other.log().Import(rows, [this](std::string_view) { return settings_; }).ok());
    return rows.size();
  }
  void Reopen() {
    harness_.Close();
    ASSERT_TRUE(harness_.Open());
  }

  LogHarness harness_{GetParam()};
  core::TopicSettings settings_ = harness_.settings();
  std::string producer_;
  uint64_t sequence_ = 1;
  uint64_t waiter_ = 1000;
};
class IdempotencyInMemory : public IdempotencyContract {};

std::vector<LogKind> KindsThatAre(bool durable) {
  std::vector<LogKind> kinds = LogKinds();
  std::erase_if(kinds, [durable](const LogKind& kind) { return kind.durable != durable; });
  return kinds;
}
INSTANTIATE_TEST_SUITE_P(Logs, IdempotencyContract, testing::ValuesIn(KindsThatAre(true)),
                         [](const auto& kind) { return kind.param.name; });
INSTANTIATE_TEST_SUITE_P(Logs, IdempotencyInMemory, testing::ValuesIn(KindsThatAre(false)),
                         [](const auto& kind) { return kind.param.name; });

TEST_P(IdempotencyInMemory, RefusesOnlyTheMessagesWithAKey) {
  EXPECT_EQ(Publish({{"", "a"}, {"k", "b"}, {"l", "c"}, {"", "d"}}),
            "0, NO_IDEMPOTENCY, NO_IDEMPOTENCY, 1");
}

TEST_P(IdempotencyContract, ARepeatStoresNothingWithinABatchOrLater) {
  EXPECT_EQ(Publish({{"k", "a"}, {"", "b"}, {"k", "a"}, {"l", "c"}}),
            "0 first, 1, 0 duplicate, 2 first");
  EXPECT_EQ(Publish({{"l", "c"}, {"m", "d"}}), "2 duplicate, 3 first");
  Reopen();
  EXPECT_EQ(Publish({{"k", "a"}, {"m", "d"}}), "0 duplicate, 3 duplicate");
  EXPECT_THAT(harness_.ReadAll(harness_.log().Find("t")), ElementsAre("a", "b", "c", "d"));
}

TEST_P(IdempotencyContract, OnlyTheFirstOfManyAppendsInFlightIsStored) {
  std::vector<uint64_t> waiters(200);
  for (uint64_t& waiter : waiters) waiter = Begin(harness_, {Increment("k", "5")});
  for (const uint64_t waiter : waiters) {
    EXPECT_EQ(ResultOf(harness_, waiter),
              waiter == waiters.front() ? "0 first sum 5" : "0 duplicate sum 5");
  }
}

TEST_P(IdempotencyContract, OtherContentIsRefusedButOtherHeadersAreNot) {
  Publish({{"k", "ab", "c"}, Increment("l", "1")});
  EXPECT_EQ(Publish({{"k", "ax", "c"}, {"k", "b", "ca"}, Increment("l", "2"), {"l", "", "n"}}),
            "IDEMPOTENCY_KEY_REUSED, IDEMPOTENCY_KEY_REUSED, IDEMPOTENCY_KEY_REUSED, "
            "IDEMPOTENCY_KEY_REUSED");
  EXPECT_EQ(Publish({{"k", "ab", "c", {{"trace", "2"}}}}), "0 duplicate");
}

TEST_P(IdempotencyContract, EachUserHasItsOwnKeys) {
  EXPECT_EQ(Publish({{"bc", "x", "", {}, "a"}, {"c", "x", "", {}, "ab"}, {"c", "x", "", {}, "b"}}),
            "0 first, 1 first, 2 first");
}

TEST_P(IdempotencyContract, ARefusedPublishLeavesItsKeyUnused) {
  Publish({{"", "text", "n"}});
  EXPECT_EQ(Publish({Increment("k", "-3")}), "NOT_A_NUMBER");
  Publish({{"", "1", "n"}});
  EXPECT_EQ(Publish({Increment("k", "-3")}), "2 first sum -2");
}

TEST_P(IdempotencyContract, ARepeatedConditionalWriteSucceeds) {
  const Sent create = {"k", "mine", "owner", {{"belfry-if", "absent"}}};
  EXPECT_EQ(Publish({create}), "0 first");
  EXPECT_EQ(Publish({create}), "0 duplicate");
}

TEST_P(IdempotencyContract, AnIncrementKeepsItsSumAfterRetentionHasRemovedItsMessage) {
  settings_.retain_messages = 1;
  std::promise<void> done;
  ASSERT_TRUE(harness_.log().Configure("t", settings_, [&] { done.set_value(); }));
  done.get_future().wait();
  Publish({Increment("k", "-3")});
  Publish({Increment("l", "3")});
  harness_.Trim();
  ASSERT_EQ(harness_.log().Find("t")->floor(), 1U);
  EXPECT_EQ(Publish({Increment("k", "-3"), Increment("l", "3")}),
            "0 duplicate sum -3, 1 duplicate sum 0");
}

TEST_P(IdempotencyContract, AKeyLastsAnHourFromItsFirstPublish) {
  Publish({{"k", "a"}, {"l", "b"}});
  harness_.clock().Advance(59min);
  harness_.Trim();
  EXPECT_EQ(Publish({{"k", "a"}}), "0 duplicate");
  harness_.clock().Advance(2min);
  EXPECT_EQ(Publish({{"k", "other"}}), "2 first");
  harness_.clock().Advance(59min + 30s);
  harness_.Trim();
  EXPECT_EQ(Publish({{"k", "other"}}), "2 duplicate");
  EXPECT_EQ(harness_.log().stats().idempotency_keys, 3U);
  EXPECT_EQ(harness_.log().stats().expired_idempotency_keys, 1U);
}

TEST_P(IdempotencyContract, ALibrarysOwnResendIsNoDuplicate) {
  producer_ = "first process";
  EXPECT_EQ(Publish({{"k", "a"}}), "0 first");
  EXPECT_EQ(Publish({{"k", "a"}}), "0 first");
  producer_ = "second process";
  EXPECT_EQ(Publish({{"k", "a"}}), "0 duplicate");
  EXPECT_EQ(Publish({{"k", "a"}}), "0 duplicate");
}

TEST_P(IdempotencyContract, ADelayedAttemptIsNotStoredAfterItsResendWasRefused) {
  Publish({{"k", "a"}});
  producer_ = "process";
  EXPECT_EQ(Publish({{"k", "b"}}), "IDEMPOTENCY_KEY_REUSED");
  harness_.clock().Advance(61min);
  EXPECT_EQ(Publish({{"k", "b"}}), "SEQUENCE_TOO_OLD");
}

TEST_P(IdempotencyContract, KeysMoveWithTheirLog) {
  Publish({{"k", "a"}, Increment("l", "7")});
  Seal();
  LogHarness other{DiskKind()};
  MoveTo(other);
  EXPECT_EQ(ResultOf(other, Begin(other, {{"k", "a"}, Increment("l", "7"), {"k", "b"}})),
            "0 duplicate, 1 duplicate sum 7, IDEMPOTENCY_KEY_REUSED");
}

TEST_P(IdempotencyContract, AMoveDoesNotExtendAKeysHour) {
  Publish({{"k", "a"}});
  harness_.clock().Advance(50min);
  Seal();
  LogHarness other{DiskKind()};
  other.clock().Advance(24h);
  MoveTo(other);
  other.clock().Advance(9min);
  EXPECT_EQ(ResultOf(other, Begin(other, {{"k", "a"}})), "0 duplicate");
  other.clock().Advance(2min);
  EXPECT_EQ(ResultOf(other, Begin(other, {{"k", "b"}})), "1 first");
}

TEST_P(IdempotencyContract, OnlyTheLatestKeysMoveAfterTheLogIsSealed) {
  constexpr size_t kPartBytes = 10'000;
  std::vector<Sent> all;
  LogHarness other{DiskKind()};
  const auto publish = [&](size_t count) {
    std::vector<Sent> more;
    while (more.size() < count) more.push_back({std::to_string(all.size() + more.size()), "a"});
    Publish(more);
    all.append_range(more);
  };
  publish(2000);
  // New keys sort both before and after those that have moved, and go into newer table files.
  for (int part = 0; MoveTo(other, kPartBytes) >= kPartBytes; ++part) {
    publish(5);
    const test::TempFolder copy;
    if (part % 4 != 0) continue;
    EXPECT_EQ(harness_.log().CopyTo(copy.Path("db")), Status());
  }
  publish(5);
  Seal();
  EXPECT_LT(MoveTo(other), 2000U);
  Begin(other, all);
  other.listener().WaitFor(waiter_);
  EXPECT_EQ(other.log().Find("t")->head(), all.size()) << "all are duplicates";
}

TEST_P(IdempotencyContract, AnyPartOfASeriesIsSafeToRepeat) {
  EXPECT_EQ(Publish({InSeries("k:1", "a"), InSeries("k:2", "b"), InSeries("k:3", "b", 2)}),
            "0 first, 1 first, 2 first");
  EXPECT_EQ(Publish({InSeries("k:1", "b"), InSeries("k:2", "b", 2), InSeries("k:3", "c")}),
            "1 duplicate, 2 duplicate, 3 first");
  EXPECT_EQ(Publish({InSeries("l:1", "a")}), "4 first");
}

TEST_P(IdempotencyContract, ASeriesSharesNoKeyWithAUser) {
  Publish({InSeries("k:1", "a"), {"l:1", "b"}});
  Reopen();
  EXPECT_EQ(Publish({{"k:1", "a"}, InSeries("l:1", "b")}), "2 first, 3 first");
}

TEST_P(IdempotencyContract, TheNumberedKeysOfAnOldReleaseCount) {
  Publish({{.idempotency_key = "k:1", .payload = "a", .is_of_old_release = true},
           {.idempotency_key = "k:2", .payload = "b", .is_of_old_release = true}});
  EXPECT_EQ(Publish({InSeries("k:1", "a"), InSeries("k:3", "c")}), "0 duplicate, 2 first");
  EXPECT_EQ(Publish({InSeries("k:1", "b")}), "IDEMPOTENCY_KEY_REUSED");
  EXPECT_EQ(Publish({InSeries("k:1", "c")}), "2 duplicate");
}

}  // namespace
}  // namespace belfry::store
