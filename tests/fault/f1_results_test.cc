// SPDX-License-Identifier: Apache-2.0
//
// F1: clients of all three libraries publish, put, add and remove while their nodes are cut off or
// stand still, so that they change nodes. No operation that FAILED is in a log, and none is there
// twice.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <fstream>
#include <memory>
#include <regex>
#include <sstream>
#include <string>
#include <vector>

#include "tests/fault/replay_traffic.h"
#include "tests/fault/test_program.h"
#include "tests/fault/town.h"
#include "tests/fault/traffic.h"
#include "tests/support/oracle/checker.h"

namespace belfry::test {
namespace {

constexpr uint32_t kResultTopics = 8;

std::string ResultTopic(uint64_t number) { return fmt::format("log.{}", number % kResultTopics); }

// A library in the hands of its driver (proto/transcripts/README.md). Each operation has its id as
// its payload or as its key.
class DrivenClient {
 public:
  DrivenClient(uint32_t number, const std::string& command, Town& town) : number_(number) {
    const std::string calls = folder_.Path("calls");
    EXPECT_EQ(mkfifo(calls.c_str(), 0600), 0);
    program_ = std::make_unique<TestProgram>(
        std::vector<std::string>{"/bin/sh", "-c", fmt::format("exec {} < {}", command, calls)},
        folder_.Path("results"));
    calls_.open(calls);
    Call(fmt::format(R"("connect", "servers": ["{}", "{}", "{}"])", town.address(0),
                     town.address(1), town.address(2)));
    // A client with members leaves a node that cannot reach their topics.
    for (uint32_t topic = 0; topic < kResultTopics; ++topic) {
      Call(fmt::format(R"("join", "of": "m{}", "topic": "{}", "key": "m{}", "payload": "m")", topic,
                       ResultTopic(topic), number));
    }
  }

  void Operate() {
    constexpr std::array kCalls = {
        R"("publish", "payload": "{0}", "ack": "stored")",
        R"("put", "key": "{0}", "payload": "{0}")",
        R"("add", "key": "{0}", "number": 1)",
        R"("remove", "key": "{0}")",
        R"("put", "key": "shared", "payload": "{0}", "if_absent": true)",
        R"("put", "key": "shared", "payload": "{0}", "if_absent": true, "ttl": 300)",
        R"("publish", "key": "shared", "payload": "", "headers": {{"op": "{0}"}}, "ack": "stored")"};
    const std::string id = fmt::format("op{}", oracle::PubId(number_, operations_));
    Call(fmt::format(R"({}, "of": "{}", "topic": "{}")",
                     fmt::format(fmt::runtime(kCalls.at(operations_ % kCalls.size())), id), id,
                     ResultTopic(operations_)));
    ++operations_;
  }

  // The call of each operation, and its result if it has one.
  std::vector<oracle::Event> Events() const {
    static const std::regex kResult(R"re("told": ?"(\w+)", ?"of": ?"op(\d+)")re");
    std::vector<oracle::Event> events;
    for (uint64_t counter = 0; counter < operations_; ++counter) {
      events.push_back({.pub_id = oracle::PubId(number_, counter), .topic = 1});
    }
    std::istringstream lines(ReadFile(folder_.Path("results")));
    std::smatch found;
    for (std::string line; std::getline(lines, line);) {
      if (!std::regex_search(line, found, kResult)) continue;
      events.push_back({.pub_id = std::stoull(found[2]),
                        .topic = 1,
                        .kind = found[1] == "failed"    ? oracle::Kind::kPubFail
                                : found[1] == "unknown" ? oracle::Kind::kPubUnknown
                                                        : oracle::Kind::kPubOk});
    }
    return events;
  }
  bool HasAllResults() const { return Events().size() >= 2 * operations_; }

 private:
  void Call(const std::string& fields) { calls_ << R"({"app": )" << fields << "}" << std::endl; }

  const uint32_t number_;
  TempFolder folder_;
  std::unique_ptr<TestProgram> program_;
  std::ofstream calls_;
  uint64_t operations_ = 0;
};

void AddLogs(Town& town, std::vector<oracle::Event>& events) {
  const auto reader = Client::Create(QuickOptions(town.address(0)));
  for (uint32_t topic = 0; topic < kResultTopics; ++topic) {
    const auto add = [&](const Message& message) {
      const std::string_view header = message.Header("op").value_or("");
      for (const std::string_view id : {message.payload(), message.key(), header}) {
        if (!id.starts_with("op")) continue;
        events.push_back({.pub_id = std::stoull(std::string(id.substr(2))),
                          .epoch = message.position()->epoch,
                          .offset = message.position()->offset,
                          .topic = topic + 1,
                          .kind = oracle::Kind::kDeliver});
        break;
      }
      return true;
    };
    EXPECT_TRUE(reader->Fetch(ResultTopic(topic), {.timeout = std::chrono::seconds(60)}, add).ok());
  }
}

TEST(F1Results, WhatFailedIsInNoLog) {
  Town town(3, {"session.heartbeat=1s"}, /*keeps_log=*/true, /*replicas=*/3);
  ASSERT_TRUE(town.WaitUntilJoined());
  ASSERT_TRUE(town.WaitUntilWhole());
  const ProgramResult set = RunProgram(
      {"belfry", "--server", town.address(0), "topic", "set", "log.>", "--keys", "100000"});
  ASSERT_EQ(set.exit_status, 0) << set.err;
  std::vector<std::unique_ptr<DrivenClient>> clients;
  for (const std::string& command :
       {ProgramPath("client_driver"), "node " + SourcePath("client-lib/node/test/driver.mjs"),
        "/usr/bin/python3 " + SourcePath("client-lib/python/tests/driver.py")}) {
    clients.push_back(std::make_unique<DrivenClient>(clients.size() + 1, command, town));
  }
  const auto operate = [&](int steps) {
    for (int step = 0; step < steps; ++step) {
      for (const auto& client : clients) client->Operate();
      LetRun(std::chrono::milliseconds(10));
    }
  };
  for (int round = 0; round < Rounds(4, 60); ++round) {
    const int node = round % 3;
    const bool stands_still = round % 4 == 3;
    operate(50);
    stands_still ? town.broker(node).Signal(SIGSTOP) : town.Isolate(node);
    operate(500);
    stands_still ? town.broker(node).Signal(SIGCONT) : town.Heal();
    ASSERT_TRUE(town.WaitUntilJoined());
  }
  operate(100);
  std::vector<oracle::Event> events;
  for (const auto& client : clients) {
    EXPECT_TRUE(WaitFor([&] { return client->HasAllResults(); }));
    for (const oracle::Event& event : client->Events()) events.push_back(event);
  }
  AddLogs(town, events);
  const oracle::Index index(events);
  for (const oracle::Violations& violations :
       {oracle::CheckOutcomeHonesty(index), oracle::CheckOnePosition(index)}) {
    for (const std::string& violation : violations) ADD_FAILURE() << violation;
  }
  for (const oracle::Kind kind : {oracle::Kind::kPubFail, oracle::Kind::kDeliver}) {
    EXPECT_GT(std::ranges::count(events, kind, &oracle::Event::kind), 100);
  }
}

}  // namespace
}  // namespace belfry::test
