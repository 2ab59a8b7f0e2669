// SPDX-License-Identifier: Apache-2.0
//
// The guarantees that every log gives for key-value entries.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/core/message/message_id.h"
#include "common/wire/header_block.h"
#include "tests/contract/log_harness.h"

namespace belfry::store {
namespace {

using core::Offset;
using testing::ElementsAre;
using testing::IsEmpty;
using Headers = std::vector<std::pair<std::string, std::string>>;

class ValuesContract : public testing::TestWithParam<LogKind> {
 protected:
  ValuesContract() { Make(1000); }

  void Make(uint64_t keys) {
    core::TopicSettings settings = harness_.settings();
    settings.keys = keys;
    topic_ = harness_.log().Create("t", settings);
  }
  void Reopen() {
    harness_.Close();
    ASSERT_TRUE(harness_.Open());
    topic_ = harness_.log().Find("t");
  }
  void Configure(const core::TopicSettings& settings) {
    std::promise<void> done;
    ASSERT_TRUE(harness_.log().Configure("t", settings, [&] { done.set_value(); }));
    done.get_future().wait();
  }

  static core::Append Message(const Ref<const core::ReplayTopic>& topic, std::string_view key,
                              std::string_view payload, const Headers& headers) {
    wire::HeaderBlock block;
    for (const auto& [name, value] : headers) block.Add(name, value);
    core::Append append{.topic = topic};
    append.records.push_back(core::Record::Encode(
        {.topic = topic->name(), .payload = payload, .key = key, .headers = block.view()},
        {.time_unix_us = 1}));
    return append;
  }
  // Returns the result, such as "=0" or "!CONDITION_FAILED@0", followed by the sum if there is one.
  std::string Put(std::string_view key, std::string_view payload, const Headers& headers = {},
                  uint64_t sequence = 0) {
    core::Append append = Message(topic_, key, payload, headers);
    append.producer_id = sequence == 0 ? "" : "producer";
    append.sequences = {{std::max<uint64_t>(sequence, 1), 1}};
    append.may_be_resent = may_be_resent_;
    append.owner = {.reactor = 0, .waiter = ++waiter_};
    harness_.log().Append(std::move(append));
    const core::AppendPart part = harness_.listener().WaitFor(waiter_).parts.at(0);
    std::string text = part.error == ErrorCode::kNone
                           ? fmt::format("={}", part.base)
                           : fmt::format("!{}", ErrorCodeName(part.error));
    if (part.error == ErrorCode::kConditionFailed && part.base != core::kNoOffset) {
      text += fmt::format("@{}", part.base);
    }
    if (part.sum) text += fmt::format(" sum {}", *part.sum);
    return text;
  }
  // Returns each entry as "key=payload@offset". Reads in chunks of `bytes_max`.
  std::vector<std::string> Values(const std::vector<std::string>& keys = {},
                                  size_t bytes_max = 1 << 20, Offset from = 0,
                                  Offset to = core::kNoOffset) {
    std::vector<std::string> values;
    while (from < to) {
      const core::ReadAnswer answer = harness_.Read({.topic = topic_,
                                                     .from = from,
                                                     .to = to,
                                                     .bytes_max = bytes_max,
                                                     .values = true,
                                                     .keys = keys});
      EXPECT_EQ(answer.error, ErrorCode::kNone);
      if (answer.error != ErrorCode::kNone) break;
      EXPECT_GT(answer.through, from);
      from = answer.through;
      if (!answer.chunk) continue;
      core::ForEachSelected(
          *answer.chunk, answer.offsets, nullptr, [](const auto&) { return true; },
          [&](const Ref<core::Record>& record) {
            wire::MessageView view;
            EXPECT_TRUE(wire::MessageView::Parse(record->bytes(), &view));
            values.push_back(
                fmt::format("{}={}@{}", view.key, view.payload, record->position().offset));
          });
    }
    return values;
  }
  static std::vector<std::string> HeadersOf(const core::RecordBatch& chunk) {
    std::vector<std::string> all;
    core::ForEachFramedRecord(chunk.bytes(), [&](std::string_view record) {
      wire::MessageView view;
      EXPECT_TRUE(wire::MessageView::Parse(record, &view));
      std::string& headers = all.emplace_back();
      view.headers.ForEach([&](const wire::HeaderView& header) {
        headers += fmt::format("{}={} ", header.key, header.value);
      });
      return true;
    });
    return all;
  }
  std::string Id(Offset offset) const { return core::IdOf({topic_->epoch(), offset}); }

  LogHarness harness_{GetParam()};
  Ref<const core::ReplayTopic> topic_;
  uint64_t waiter_ = 1000;
  bool may_be_resent_ = false;
};
INSTANTIATE_TEST_SUITE_P(Logs, ValuesContract, testing::ValuesIn(ValueLogKinds()),
                         [](const auto& kind) { return kind.param.name; });

TEST_P(ValuesContract, TheSizeOfTheEntriesFollowsTheirChangesAndOutlivesARestart) {
  const auto expect_kilobytes = [this](double kilobytes) {
    harness_.Trim();
    EXPECT_NEAR(static_cast<double>(topic_->value_bytes()), kilobytes * 1000, kilobytes * 100);
  };
  for (int i = 0; i < 20; ++i) Put(std::to_string(i), std::string(i < 10 ? 9000 : 1000, 'x'));
  expect_kilobytes(100);
  if (GetParam().durable) Reopen();
  expect_kilobytes(100);
  for (int i = 0; i < 5; ++i) Put(std::to_string(i), std::string(1000, 'x'));
  for (int i = 5; i < 10; ++i) Put(std::to_string(i), "");
  expect_kilobytes(15);
  Configure(harness_.settings());
  expect_kilobytes(0);
}

TEST_P(ValuesContract, TheValueOfAKeyIsItsLatestMessage) {
  EXPECT_THAT(Values(), IsEmpty());
  EXPECT_EQ(Put("a", "1"), "=0");
  EXPECT_EQ(Put("b", "2"), "=1");
  EXPECT_EQ(Put("a", "3"), "=2");
  EXPECT_EQ(Put("", "4"), "=3");
  EXPECT_THAT(Values(), ElementsAre("b=2@1", "a=3@2", "=4@3"));
  EXPECT_THAT(Values({}, 1), ElementsAre("b=2@1", "a=3@2", "=4@3"));
  EXPECT_THAT(Values({"a", "x", "a", "b"}), ElementsAre("b=2@1", "a=3@2"));
  EXPECT_THAT(Values({"a", "b"}, 1), ElementsAre("b=2@1", "a=3@2"));
  EXPECT_THAT(Values({}, 1 << 20, 2, 3), ElementsAre("a=3@2"));
  // An empty message removes the entry. The log keeps all changes.
  EXPECT_EQ(Put("a", ""), "=4");
  EXPECT_THAT(Values(), ElementsAre("b=2@1", "=4@3"));
  EXPECT_EQ(topic_->head(), 5u);
}

TEST_P(ValuesContract, AConditionalWriteIsStoredOnlyIfItsConditionHolds) {
  EXPECT_EQ(Put("a", "1", {{"belfry-if", "absent"}}), "=0");
  EXPECT_EQ(Put("a", "2", {{"belfry-if", "absent"}}), "!CONDITION_FAILED@0");
  EXPECT_EQ(Put("a", "2", {{"belfry-if", Id(0)}}), "=1");
  EXPECT_EQ(Put("a", "3", {{"belfry-if", Id(0)}}), "!CONDITION_FAILED@1");
  EXPECT_EQ(Put("b", "3", {{"belfry-if", Id(0)}}), "!CONDITION_FAILED");
  EXPECT_EQ(Put("a", "", {{"belfry-if", Id(0)}}), "!CONDITION_FAILED@1");
  EXPECT_THAT(Values(), ElementsAre("a=2@1"));
  EXPECT_EQ(Put("a", "", {{"belfry-if", Id(1)}}), "=2");
  EXPECT_EQ(Put("a", "4", {{"belfry-if", "absent"}}), "=3");
  EXPECT_EQ(Put("a", "5", {{"belfry-if", "any"}}), "=4");
  EXPECT_THAT(Values(), ElementsAre("a=5@4"));
}

TEST_P(ValuesContract, ConditionsSeeEarlierMessagesOfTheSameAppend) {
  core::Append append = Message(topic_, "a", "1", {{"belfry-if", "absent"}});
  append.records.push_back(Message(topic_, "a", "2", {{"belfry-if", "absent"}}).records.front());
  append.records.push_back(Message(topic_, "n", "", {{"belfry-add", "2"}}).records.front());
  append.records.push_back(Message(topic_, "n", "", {{"belfry-add", "3"}}).records.front());
  append.records.push_back(Message(topic_, "a", "", {}).records.front());
  append.sequences = {{1, 5}};
  append.owner = {.reactor = 0, .waiter = ++waiter_};
  harness_.log().Append(std::move(append));
  EXPECT_EQ(TextOf(harness_.listener().WaitFor(waiter_)), "1=0 2!CONDITION_FAILED 3=1 4=2 5=3");
  EXPECT_THAT(Values(), ElementsAre("n=5@2"));
}

TEST_P(ValuesContract, EachFailedConditionNamesItsOwnValue) {
  Put("a", "1");
  core::Append append = Message(topic_, "b", "1", {{"belfry-if", Id(0)}});
  append.records.push_back(Message(topic_, "a", "2", {{"belfry-if", "absent"}}).records.front());
  append.sequences = {{1, 2}};
  append.owner = {.reactor = 0, .waiter = ++waiter_};
  harness_.log().Append(std::move(append));
  const core::Settled settled = harness_.listener().WaitFor(waiter_);
  ASSERT_EQ(settled.parts.size(), 2u);
  EXPECT_EQ(settled.parts[0].base, core::kNoOffset);
  EXPECT_EQ(settled.parts[1].base, 0u);
}

TEST_P(ValuesContract, AnAttemptThatArrivesAfterItsResendHasFailedIsNotStored) {
  Put("a", "1");
  may_be_resent_ = true;
  EXPECT_EQ(Put("a", "2", {{"belfry-if", "absent"}}, 1), "!CONDITION_FAILED@0");
  EXPECT_EQ(Put("b", "3", {}, 2), "=1");
  EXPECT_EQ(Put("a", "4", {{"belfry-if", "absent"}}, 3), "!CONDITION_FAILED@0");
  may_be_resent_ = false;
  EXPECT_EQ(Put("a", ""), "=2");
  if (GetParam().durable) Reopen();
  EXPECT_EQ(Put("a", "2", {{"belfry-if", "absent"}}, 1), "!SEQUENCE_TOO_OLD");
  EXPECT_EQ(Put("b", "3", {}, 2), "=1");
  EXPECT_EQ(Put("a", "4", {{"belfry-if", "absent"}}, 3), "!SEQUENCE_TOO_OLD");
  EXPECT_EQ(Put("a", "5", {{"belfry-if", "absent"}}, 4), "=3");
}

TEST_P(ValuesContract, AResentIncrementIsAppliedOnce) {
  EXPECT_EQ(Put("n", "", {{"belfry-add", "5"}}, 1), "=0 sum 5");
  EXPECT_EQ(Put("n", "", {{"belfry-add", "-7"}}, 2), "=1 sum -2");
  // A resent increment returns its original sum.
  EXPECT_EQ(Put("n", "", {{"belfry-add", "5"}}, 1), "=0 sum 5");
  EXPECT_EQ(Put("n", "", {{"belfry-add", "-7"}}, 2), "=1 sum -2");
  EXPECT_THAT(Values(), ElementsAre("n=-2@1"));
  EXPECT_THAT(harness_.ReadAll(topic_), ElementsAre("5", "-2"));
  EXPECT_EQ(Put("t", "text"), "=2");
  EXPECT_EQ(Put("t", "", {{"belfry-add", "1"}}), "!NOT_A_NUMBER");
  EXPECT_EQ(Put("m", "9223372036854775807"), "=3");
  EXPECT_EQ(Put("m", "", {{"belfry-add", "1"}}), "!NOT_A_NUMBER");
}

TEST_P(ValuesContract, AValueExpiresAndReadersSeeItsRemoval) {
  EXPECT_EQ(Put("a", "1", {{"belfry-ttl", "30s"}}), "=0");
  EXPECT_EQ(Put("b", "2", {{"belfry-ttl", "30s"}}), "=1");
  EXPECT_EQ(Put("c", "3", {{"belfry-ttl", "90s"}}), "=2");
  // A new value does not inherit the old value's TTL.
  EXPECT_EQ(Put("b", "4"), "=3");
  harness_.Trim();
  EXPECT_THAT(Values(), ElementsAre("a=1@0", "c=3@2", "b=4@3"));
  harness_.clock().Advance(std::chrono::seconds(31));
  EXPECT_THAT(Values(), ElementsAre("c=3@2", "b=4@3"));
  EXPECT_EQ(Put("a", "5", {{"belfry-if", Id(0)}}), "!CONDITION_FAILED");
  harness_.Trim();
  // This message follows the removal that the log appends for the expired entry.
  EXPECT_EQ(Put("d", "6"), "=5");
  EXPECT_THAT(harness_.ReadAll(topic_), ElementsAre("1", "2", "3", "4", "", "6"));
  EXPECT_EQ(Put("a", "7", {{"belfry-if", "absent"}, {"mine", "x"}}), "=6");
  const core::ReadAnswer answer = harness_.Read({.topic = topic_, .from = 4});
  EXPECT_THAT(HeadersOf(*answer.chunk), ElementsAre("belfry-removed=expired ", "", "mine=x "));
}

TEST_P(ValuesContract, OnePassRemovesTensOfThousandsOfExpiredValues) {
  constexpr uint32_t kAppends = 25;
  constexpr uint32_t kEach = 1000;
  core::TopicSettings settings = *harness_.log().SettingsOf("t");
  settings.keys = uint64_t{kAppends} * kEach;
  Configure(settings);
  for (uint32_t part = 0; part < kAppends; ++part) {
    core::Append append{.topic = topic_, .sequences = {{1, kEach}}, .owner = {.waiter = ++waiter_}};
    for (uint32_t key = part * kEach; key < (part + 1) * kEach; ++key) {
      append.records.push_back(
          Message(topic_, fmt::format("{}", key), "1", {{"belfry-ttl", "30s"}}).records.front());
    }
    harness_.log().Append(std::move(append));
    harness_.listener().WaitFor(waiter_);
  }
  harness_.clock().Advance(std::chrono::seconds(31));
  harness_.Trim();
  EXPECT_EQ(Put("new", "1"), fmt::format("={}", 2 * kAppends * kEach));
  EXPECT_EQ(topic_->values(), 1u);
}

TEST_P(ValuesContract, AValueWithATtlBelowAMicrosecondExpires) {
  EXPECT_EQ(Put("a", "1", {{"belfry-ttl", "500ns"}}), "=0");
  harness_.clock().Advance(std::chrono::microseconds(1));
  EXPECT_THAT(Values(), IsEmpty());
}

TEST_P(ValuesContract, ValuesOutliveTheirMessages) {
  core::TopicSettings settings = *harness_.log().SettingsOf("t");
  settings.retain_messages = 2;
  Configure(settings);
  for (int i = 0; i < 10; ++i) Put(fmt::format("{}", i % 5), fmt::format("{}", i));
  for (int i = 10; i < 20; ++i) Put("x", fmt::format("{}", i));
  harness_.Trim();
  EXPECT_EQ(topic_->floor(), 18u);
  EXPECT_THAT(Values(), ElementsAre("0=5@5", "1=6@6", "2=7@7", "3=8@8", "4=9@9", "x=19@19"));
}

TEST_P(ValuesContract, RejectsANewKeyBeyondTheLimit) {
  core::TopicSettings settings = *harness_.log().SettingsOf("t");
  settings.keys = 2;
  Configure(settings);
  EXPECT_EQ(Put("a", "1"), "=0");
  EXPECT_EQ(Put("b", "1"), "=1");
  EXPECT_EQ(Put("c", "1"), "!TOO_MANY_KEYS");
  EXPECT_EQ(Put("a", "2"), "=2");
  EXPECT_EQ(Put("a", ""), "=3");
  EXPECT_EQ(Put("c", "1"), "=4");
  settings.keys = 0;
  Configure(settings);
  EXPECT_EQ(Put("d", "1"), "=5");
  EXPECT_EQ(harness_.Read({.topic = topic_, .values = true}).error, ErrorCode::kNoKeys);
  // Disabling keys has deleted the earlier entries.
  settings.keys = 2;
  Configure(settings);
  EXPECT_THAT(Values(), IsEmpty());
  EXPECT_EQ(Put("d", "2"), "=6");
  EXPECT_EQ(Put("e", "2"), "=7");
  EXPECT_THAT(Values(), ElementsAre("d=2@6", "e=2@7"));
}

TEST_P(ValuesContract, ARecreatedLogHasNoValues) {
  Put("a", "1");
  std::promise<void> gone;
  ASSERT_TRUE(harness_.log().Delete("t", [&] { gone.set_value(); }));
  gone.get_future().wait();
  Make(10);
  EXPECT_THAT(Values(), IsEmpty());
  EXPECT_EQ(Put("a", "2", {{"belfry-if", "absent"}}), "=0");
}

TEST_P(ValuesContract, ValuesSurviveARestart) {
  if (!GetParam().durable) return;
  Put("a", "1");
  Put("n", "", {{"belfry-add", "3"}}, 1);
  Put("e", "2", {{"belfry-ttl", "30s"}});
  harness_.clock().Advance(std::chrono::seconds(31));
  Reopen();
  EXPECT_THAT(Values(), ElementsAre("a=1@0", "n=3@1"));
  EXPECT_EQ(Put("n", "", {{"belfry-add", "3"}}, 1), "=1 sum 3");
  EXPECT_EQ(Put("n", "", {{"belfry-add", "3"}}, 2), "=3 sum 6");
  harness_.Trim();
  EXPECT_EQ(Put("z", "1"), "=5");
  EXPECT_THAT(harness_.ReadAll(topic_, 4), ElementsAre("", "1"));
}

}  // namespace
}  // namespace belfry::store
