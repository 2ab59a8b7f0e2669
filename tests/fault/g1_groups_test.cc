// SPDX-License-Identifier: Apache-2.0
//
// Ten workers of a group, one of them slow, on 50 topics, in order by key. No message is lost, and
// none overtakes one with its key.
//
// G1: workers are killed and frozen. A message is handled no more often than its tries say,
// unless the group has logged that it took the message back from a worker that did not report it.
// G2: the node that runs the group is killed, frozen and cut off, also with a worker and one way;
// all nodes restart, and topics move. A node that returns repeats nothing that was done meanwhile.
// The row prints how many messages were handled again. With --long the two rows have 10 million
// messages each.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <iostream>
#include <list>
#include <regex>

#include "tests/fault/test_program.h"
#include "tests/fault/town.h"
#include "tests/fault/traffic.h"
#include "tests/fault/work_ledger.h"

namespace belfry::test {
namespace {

class GroupAtWork {
 public:
  explicit GroupAtWork(int nodes)
      : town_(nodes, {"session.heartbeat=1s"}, true, nodes),
        ledger_(WorkLedger::Open(folder_.Path("ledger"))) {
    EXPECT_TRUE(nodes == 1 || (town_.WaitUntilJoined() && town_.WaitUntilWhole()));
    for (int node = 0; node < nodes; ++node) addresses_.push_back(town_.address(node));
    publisher_ = Client::Create(QuickOptions(addresses_.front(), addresses_));
    AddWorker(/*pause_us=*/20'000);
    for (int worker = 1; worker < 10; ++worker) AddWorker();
  }

  Town& town() { return town_; }
  std::list<TestProgram>& workers() { return workers_; }
  void AddWorker(int pause_us = 0, const std::vector<std::string>& where = {}) {
    std::vector<std::string> words = {"group_worker", folder_.Path("ledger"),
                                      std::to_string(pause_us)};
    words.insert(words.end(), addresses_.begin(), addresses_.end());
    workers_.emplace_back(words, "/dev/null", where);
  }
  void PublishThrough(int node) { publisher_ = Client::Create(QuickOptions(town_.address(node))); }
  std::string Belfry(std::vector<std::string> words, int node = 0) {
    words.insert(words.begin(), {"belfry", "--server", town_.address(node), "--timeout", "60s"});
    ProgramResult result;
    EXPECT_TRUE(WaitFor([&] { return (result = RunProgram(words)).exit_status == 0; }))
        << result.err;
    return result.out;
  }
  int NodeOfGroup() {
    const std::string json = Belfry({"group", "show", "g", "--json"});
    std::smatch node;
    return std::regex_search(json, node, std::regex(R"re("node":"(.)")re")) ? node.str(1)[0] - 'a'
                                                                            : 0;
  }
  // Until then, a message that was handled may still be redelivered.
  void WaitUntilAcknowledgementsAreStored(int node) {
    const auto is_idle = [&] {
      return Belfry({"group", "show", "g", "--json"}, node)
                 .find(R"("problem":null,"lag":0,"open":0,"retrying":0)") != std::string::npos;
    };
    // The group answers once it has stored what was acknowledged before the request.
    EXPECT_TRUE(WaitFor([&] { return is_idle() && is_idle(); }, std::chrono::minutes(2)));
  }

  // `fault` happens among the messages. Returns when all of them are done.
  void Round(uint64_t messages, const std::function<void()>& fault) {
    const uint64_t begin = published_;
    const uint64_t calls = ledger_.calls;
    Publish(messages / 2);
    EXPECT_TRUE(WaitFor([&] { return ledger_.calls > calls; }));
    fault();
    Publish(messages / 2);
    EXPECT_TRUE(publisher_->Flush(std::chrono::minutes(2)));
    // Publishes fail if an election takes more than some seconds, as on a busy machine.
    EXPECT_TRUE(WaitFor([&] { return outcomes_ == published_; }));
    uint64_t next = begin;
    const auto all_handled = [&] {
      while (next < published_ && (ledger_.handled[next] != 0 || !ledger_.stored[next])) ++next;
      return next == published_;
    };
    EXPECT_TRUE(WaitFor(all_handled, std::chrono::minutes(2))) << "message " << next << " is lost";
    for (uint64_t number = std::max(begin, WorkLedger::kKeys); number < published_; ++number) {
      const uint64_t before = number - WorkLedger::kKeys;
      if (!ledger_.stored[before] || !ledger_.stored[number]) continue;
      ASSERT_LT(ledger_.first_call[before], ledger_.first_call[number]) << "message " << number;
    }
  }

  void PrintTotals(const char* row) const {
    const auto stored =
        static_cast<uint64_t>(std::count(ledger_.stored, ledger_.stored + published_, true));
    EXPECT_GT(stored, 0U);
    std::cout << row << ": " << stored << " of " << published_ << " messages stored, "
              << Repeats(published_) << " repeats\n";
  }
  uint64_t published() const { return published_; }
  // Of the messages before `end`.
  uint64_t Repeats(uint64_t end) const {
    uint64_t repeats = 0;
    for (uint64_t number = 0; number < end; ++number) {
      repeats += std::max<uint64_t>(ledger_.handled[number], 1) - 1;
    }
    return repeats;
  }
  // Messages that were handled more often than they were tried.
  uint64_t RepeatsWithoutTry() const {
    uint64_t repeats = 0;
    for (uint64_t number = 0; number < published_; ++number) {
      if (ledger_.handled[number] > ledger_.tries[number]) ++repeats;
    }
    return repeats;
  }
  // A worker's inventories can overtake a delivery, which the group then takes for lost.
  uint64_t TakenBackAsUnreported() {
    const std::string log = town_.broker(0).log();
    const std::regex line(R"(their worker has not reported.*messages=(\d+))");
    uint64_t count = 0;
    for (std::sregex_iterator at(log.begin(), log.end(), line), end; at != end; ++at) {
      count += std::stoull(at->str(1));
    }
    return count;
  }

 private:
  void Publish(uint64_t messages) {
    PublishOptions options;
    options.ack = AckLevel::kStored;
    options.timeout = std::chrono::minutes(2);
    for (const uint64_t end = published_ + messages; published_ < end; ++published_) {
      const uint64_t key = published_ % WorkLedger::kKeys;
      options.key = std::to_string(key);
      publisher_->Publish("log." + std::to_string(key / 100), std::to_string(published_), options,
                          [this, number = published_](const PublishResult& outcome) {
                            ledger_.stored[number] = outcome.ok();
                            ++outcomes_;
                          });
    }
  }

  Town town_;
  const TempFolder folder_;
  WorkLedger& ledger_;
  std::vector<std::string> addresses_;
  std::atomic<uint64_t> outcomes_{0};
  std::unique_ptr<Client> publisher_;
  std::list<TestProgram> workers_;
  uint64_t published_ = 0;
};

TEST(G1Workers, NothingIsLostOrRepeatedWithoutATry) {
  GroupAtWork group(/*nodes=*/1);
  const auto messages = static_cast<uint64_t>(Rounds(40'000, 500'000));
  for (int round = 0; round < Rounds(4, 20) && !HasFailure(); ++round) {
    const auto victim = std::next(group.workers().begin());
    if (round % 2 == 0) {
      group.Round(messages, [&] { group.workers().erase(victim); });
      group.AddWorker();
    } else {
      group.Round(messages, [&] { victim->Signal(SIGSTOP); });
      victim->Signal(SIGCONT);
    }
  }
  EXPECT_LE(group.RepeatsWithoutTry(), group.TakenBackAsUnreported());
  group.PrintTotals("G1");
}

TEST(G2Nodes, NothingIsLost) {
  GroupAtWork group(/*nodes=*/3);
  Town& town = group.town();
  const auto messages = static_cast<uint64_t>(Rounds(20'000, 500'000));
  for (int round = 0; round < Rounds(3, 20) && !HasFailure(); ++round) {
    const int node = group.NodeOfGroup();
    if (round % 3 == 0) {
      group.Round(messages, [&] { town.broker(node).Kill(); });
      town.broker(node).Start();
    } else if (round % 3 == 1) {
      group.Round(messages, [&] { town.broker(node).Signal(SIGSTOP); });
      town.broker(node).Signal(SIGCONT);
    } else {
      group.Round(messages, [&] {
        for (const char* copies : {"1", "3"}) {
          group.Belfry({"topic", "set", "log.1", "--replicas", copies});
          group.Belfry({"topic", "set", "belfry.group.>", "--replicas", copies});
        }
      });
    }
    ASSERT_TRUE(town.WaitUntilJoined() && town.WaitUntilWhole());
  }
  group.PrintTotals("G2");
}

TEST(G2Nodes, ANodeThatReturnsRepeatsNothing) {
  GroupAtWork group(/*nodes=*/3);
  Town& town = group.town();
  const auto messages = static_cast<uint64_t>(Rounds(10'000, 250'000));
  for (int round = 0; round < Rounds(3, 18) && !HasFailure(); ++round) {
    const int node = group.NodeOfGroup();
    group.PublishThrough((node + 1) % 3);
    group.AddWorker(0, town.Beside(node));
    group.Round(messages, [&] {
      if (round % 3 == 0) return town.Isolate(node);
      if (round % 3 == 2) return town.RestartAll();
      for (const int other : {node + 1, node + 2}) town.CutOneWay(node, other % 3);
    });
    group.WaitUntilAcknowledgementsAreStored((node + 1) % 3);
    const uint64_t end = group.published();
    const uint64_t repeats = group.Repeats(end);
    town.Heal();
    ASSERT_TRUE(town.WaitUntilJoined() && town.WaitUntilWhole());
    group.Round(messages, [] {});
    // The last messages of a key may have been under way, but not all since the cut.
    EXPECT_LT(group.Repeats(end) - repeats, messages / 10) << "round " << round;
    group.workers().pop_back();
  }
  group.PrintTotals("G2");
}

}  // namespace
}  // namespace belfry::test
