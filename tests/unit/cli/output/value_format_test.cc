// SPDX-License-Identifier: Apache-2.0
#include "cli/output/value_format.h"

#include <gtest/gtest.h>

#include <string>

namespace belfry::cli {
namespace {

AddResult Ok(uint64_t offset) {
  AddResult outcome;
  outcome.kind = PublishResult::Kind::kOk;
  outcome.achieved = AckLevel::kStored;
  outcome.position = Position{0x7f, offset};
  return outcome;
}

AddResult Failed(uint32_t code) {
  AddResult outcome;
  outcome.kind = PublishResult::Kind::kFailed;
  outcome.error = Error{code, "why", false, 0};
  return outcome;
}

TEST(ValueFormat, PrintsAnEntryOnOneLineWithOneId) {
  MessageFields value{.topic = "t", .payload = "two\nlines", .key = "k"};
  value.position = Position{0x7f, 3};
  EXPECT_EQ(ValueText(value), "k two\\nlines");
  const std::string json = ValueJson(value);
  EXPECT_TRUE(json.starts_with(R"({"type":"message","topic":"t","payload":"two\nlines",)")) << json;
  EXPECT_EQ(json.find(R"("id":"7f-3")"), json.rfind(R"("id":)")) << json;
  EXPECT_EQ(ValueText({.topic = "t", .payload = "x"}), "\"\" x");
}

TEST(ValueFormat, PrintsTheIdOrTheSumOfAWrite) {
  AddResult outcome = Ok(3);
  EXPECT_EQ(ChangeText(outcome), "ok: stored, id 7f-3");
  EXPECT_NE(ChangeJson(outcome).find(R"("code":null,"id":"7f-3","sum":null})"), std::string::npos);
  outcome.sum = -5;
  EXPECT_EQ(ChangeText(outcome), "-5");
  EXPECT_NE(ChangeJson(outcome).find(R"("sum":-5})"), std::string::npos);
  EXPECT_EQ(ChangeProblem({}, outcome), "");
}

TEST(ValueFormat, ErrorsNameTheFix) {
  PutCommand put;
  put.topic = "rooms.1";
  put.key = "topic";
  EXPECT_EQ(ChangeProblem(put, Failed(Error::kNoKeys)),
            "rooms.1 has no key-value store; enable it with belfry topic set rooms.1 --keys 1000");
  EXPECT_EQ(ChangeProblem(put, Failed(Error::kNoReplay)),
            "rooms.1 has no key-value store; enable it with belfry topic set rooms.1 --replay disk "
            "--keys 1000");
  AddResult taken = Failed(Error::kConditionFailed);
  EXPECT_EQ(ChangeProblem(put, taken),
            "not changed: key topic no longer exists; omit --if to create it");
  taken.position = Position{0x7f, 3};
  EXPECT_EQ(ChangeProblem(put, taken),
            "not changed: key topic has a different value (id 7f-3); belfry get shows it");
  put.options.if_absent = true;
  EXPECT_EQ(ChangeProblem(put, taken),
            "not changed: key topic has a value (id 7f-3); belfry get shows it");
  for (const uint32_t code : {Error::kTooManyKeys, Error::kNotANumber, Error::kStoreFull}) {
    EXPECT_NE(ChangeProblem(put, Failed(code)).find("; "), std::string::npos) << code;
  }
}

}  // namespace
}  // namespace belfry::cli
