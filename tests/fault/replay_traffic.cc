// SPDX-License-Identifier: Apache-2.0
#include "tests/fault/replay_traffic.h"

#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <mutex>

#include "tests/fault/traffic.h"

namespace belfry::test {
namespace {

using std::chrono::seconds;

constexpr uint32_t kFinalReader = 1'000;
constexpr uint32_t kFinalFetch = 1'001;
constexpr uint32_t kFloorReader = 1'002;
constexpr uint32_t kLastWords = 1'000;

}  // namespace

ReplayTraffic::ReplayTraffic(RunHistory& history, const std::string& address, uint64_t seed,
                             ReplayPlan plan)
    : history_(history),
      client_(QuickOptions(address, plan.others)),
      random_(static_cast<uint32_t>(seed)),
      last_words_(history, client_, {.number = kLastWords}, seed) {
  for (uint32_t i = 1; i <= plan.subscribers; ++i) {
    // Half of them by one wildcard, half by a subscription for each topic.
    readers_.push_back(std::make_unique<ReplayReader>(
        history, client_,
        ReplayReader::Options{.actor = i, .wildcard = i % 2 == 0 ? "log.>" : ""}));
  }
  for (uint32_t i = 1; i <= plan.publishers; ++i) {
    writers_.push_back(std::make_unique<ReplayWriter>(
        history, client_,
        ReplayWriter::Options{
            .number = i, .payload_max = plan.payload_max, .unsettled_max = plan.unsettled_max},
        seed));
  }
}

bool ReplayTraffic::Start() {
  history_.NodeStarts();
  for (const auto& reader : readers_) {
    if (!reader->Subscribe()) {
      ADD_FAILURE() << "a replay subscription was not confirmed";
      return false;
    }
  }
  for (const auto& writer : writers_) writer->Start();
  return WaitForAcknowledged(100);
}

bool ReplayTraffic::WaitForAcknowledged(uint64_t more) {
  const uint64_t enough = history_.acknowledged() + more;
  // As long as it goes on: a long run has many of them.
  for (uint64_t seen = history_.acknowledged(); seen < enough; seen = history_.acknowledged()) {
    if (WaitFor([&] { return history_.acknowledged() > seen; }, seconds(120))) continue;
    ADD_FAILURE() << "publishes are not acknowledged any more";
    return false;
  }
  return true;
}

bool ReplayTraffic::ReincarnateOne() {
  const bool back = readers_[random_() % readers_.size()]->Reincarnate();
  EXPECT_TRUE(back) << "a subscriber did not come back";
  return back;
}

bool ReplayTraffic::WaitForReaders(const std::vector<Position>& ends) {
  return WaitFor(
      [&] {
        for (const auto& reader : readers_) {
          for (size_t i = 0; i < ends.size(); ++i) {
            if (reader->Next(history_.topics()[i]) != ends[i]) return false;
          }
        }
        return true;
      },
      seconds(120));
}

bool ReplayTraffic::Finish() {
  for (const auto& writer : writers_) {
    if (!writer->Stop()) {
      ADD_FAILURE() << "publishes have no outcome";
      return false;
    }
  }
  std::vector<Position> ends;
  for (uint32_t topic = 1; topic <= history_.topics().size(); ++topic) {
    const PublishResult outcome = last_words_.PublishAndWait(topic);
    if (!outcome.ok() || !outcome.position) {
      ADD_FAILURE() << "nothing can be stored any more: " << outcome.error.text;
      return false;
    }
    ends.push_back({outcome.position->epoch, outcome.position->offset + 1});
  }
  const bool all_came = WaitForReaders(ends);
  EXPECT_TRUE(all_came) << "a subscriber has not had everything";
  for (const auto& reader : readers_) reader->Close();
  return ReadAll(ends) && all_came;
}

bool ReplayTraffic::ReadAll(const std::vector<Position>& ends) {
  ReplayReader reader(history_, client_, {.actor = kFinalReader, .final = true});
  auto client = Client::Create(client_);
  if (!reader.Subscribe()) {
    ADD_FAILURE() << "the fresh reader was not confirmed";
    return false;
  }
  for (uint32_t topic = 1; topic <= ends.size(); ++topic) {
    const std::string& name = history_.TopicName(topic);
    const Position& end = ends[topic - 1];
    if (!WaitFor([&] { return reader.Next(name) == end; }, seconds(120))) {
      ADD_FAILURE() << "the fresh reader of " << name << " has not come to its end";
      return false;
    }
    const TopicAttached attached = *reader.attached(name);
    if (!Fetch(*client, topic, attached, end)) return false;
  }
  reader.Close();
  return NoteFloors();
}

// After the last read, because retention may remove messages until then.
bool ReplayTraffic::NoteFloors() {
  ReplayReader reader(history_, client_, {.actor = kFloorReader});
  const bool subscribed = reader.Subscribe();
  for (uint32_t topic = 1; topic <= history_.topics().size(); ++topic) {
    const std::string& name = history_.TopicName(topic);
    if (!subscribed || !WaitFor([&] { return reader.attached(name).has_value(); })) {
      ADD_FAILURE() << "no reader learns the floor of " << name;
      return false;
    }
    const TopicAttached attached = *reader.attached(name);
    history_.Floor(topic, attached.next.epoch, attached.floor);
  }
  reader.Close();
  return true;
}

bool ReplayTraffic::Fetch(Client& client, uint32_t topic, const TopicAttached& attached,
                          const Position& end) {
  history_.Opened(kFinalFetch, topic, topic, oracle::kFinal);
  history_.Attached(kFinalFetch, topic, attached, oracle::kFinal);
  uint64_t next = attached.next.offset;
  const FetchResult result =
      client.Fetch(history_.TopicName(topic), {.timeout = seconds(60)}, [&](const Message& each) {
        // A fetch shows what retention has removed by its offsets. The oracle checks the claim.
        const uint64_t offset = each.position()->offset;
        if (offset > next) {
          const uint64_t count = offset - next;
          history_.Lost(kFinalFetch, topic,
                        {.cause = GapCause::kRetention,
                         .topics = {{attached.topic, count, attached.next.epoch, next, offset}},
                         .count = count});
        }
        next = offset + 1;
        history_.Delivered(kFinalFetch, topic, each);
        return true;
      });
  history_.Closed(kFinalFetch, topic, topic);
  EXPECT_TRUE(result.ok()) << result.error.text;
  EXPECT_EQ(result.next, end);
  return result.ok();
}

void LetRun(std::chrono::milliseconds time) {
  std::mutex mutex;
  std::condition_variable never;
  std::unique_lock lock(mutex);
  const auto end = std::chrono::steady_clock::now() + time;
  never.wait_until(lock, end, [&] { return std::chrono::steady_clock::now() >= end; });
}

uint64_t RunSeed() {
  const char* given = std::getenv("BELFRY_SEED");
  return given != nullptr ? std::strtoull(given, nullptr, 0) : std::random_device()();
}

}  // namespace belfry::test
