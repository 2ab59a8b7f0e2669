// SPDX-License-Identifier: Apache-2.0
//
// Named subscriptions, and the files that keep how far they have come.
#include "belfry/position_store.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <iterator>
#include <map>
#include <stdexcept>

#include "tests/support/temp_folder.h"
#include "tests/unit/client-lib/replay_harness.h"

namespace belfry::client {
namespace {

class MapStore final : public PositionStore {
 public:
  Error Load(const std::string& name, std::optional<Positions>* positions) override {
    const MutexLock lock(mutex_);
    if (!problem.ok()) return problem;
    if (const auto found = kept.find(name); found != kept.end()) *positions = found->second;
    return Error();
  }
  Error Save(const std::string& name, const Positions& positions) override {
    const MutexLock lock(mutex_);
    if (!problem.ok()) return problem;
    kept[name] = positions;
    return Error();
  }
  std::map<std::string, Positions> kept;
  Error problem;

 private:
  Mutex mutex_;
};

ClientOptions With(std::shared_ptr<PositionStore> store) {
  ClientOptions options;
  options.position_store = std::move(store);
  options.position_save_interval = std::chrono::hours(1);
  return options;
}

SubscribeOptions Named(ReplayLog& log, const std::string& name) {
  SubscribeOptions options = log.options(Start::Earliest());
  options.name = name;
  return options;
}

TEST(NamedSubscription, GoesOnWhereTheProcessBeforeHadHandledEverything) {
  const auto store = std::make_shared<MapStore>();
  {
    ReplayLog log;
    ReplayHarness harness(With(store));
    harness.Connect();
    const Subscription made =
        harness.core->Subscribe(Wildcard(">"), log.handler(), Named(log, "n"));
    EXPECT_TRUE(harness.LastSubscribe().start().earliest());
    harness.Result(harness.LastSubscribe().id(), v1::VERDICT_NEW, kReplayLane, 5);
    harness.Attach("a", 0);
    harness.Replay("a", 0, 3);
    harness.core->Close();
    harness.transport().End();
    harness.core->AwaitEnd();
  }
  ASSERT_TRUE(store->kept.contains("n"));
  EXPECT_EQ(store->kept["n"].topics.at("a"), (Position{kEpoch, 3}));
  ReplayLog log;
  ReplayHarness harness(With(store));
  harness.Connect();
  const Subscription made = harness.core->Subscribe(Wildcard(">"), log.handler(), Named(log, "n"));
  const v1::Subscribe asked = harness.LastSubscribe();
  EXPECT_EQ(ReplayHarness::Asked(asked), Lines{"a 7:3"});
  EXPECT_TRUE(asked.start().resume().others_from_earliest());
  EXPECT_EQ(asked.start().resume().others_after(0).sequence(), 5u);
}

TEST(NamedSubscription, EndedAndMadeAgainItGoesOnAtOnce) {
  ReplayLog log;
  ReplayHarness harness(With(std::make_shared<MapStore>()));
  harness.Connect();
  Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), Named(log, "n"));
  harness.Result(harness.LastSubscribe().id());
  harness.Attach("a", 0);
  harness.Replay("a", 0, 2);
  const Subscription twice = harness.core->Subscribe(Literal("a"), log.handler(), Named(log, "n"));
  EXPECT_EQ(twice.error().code, Error::kInvalidOption);
  made.Unsubscribe();
  harness.transport().FinishWrites();
  const Subscription again = harness.core->Subscribe(Literal("a"), log.handler(), Named(log, "n"));
  EXPECT_TRUE(again.error().ok()) << again.error().text;
  EXPECT_EQ(ReplayHarness::Asked(harness.LastSubscribe()), Lines{"a 7:2"});
}

// Its first save lasts until the test ends it.
class SlowStore final : public PositionStore {
 public:
  Error Load(const std::string&, std::optional<Positions>*) override { return Error(); }
  Error Save(const std::string&, const Positions& positions) override {
    if (!last) {
      first_save_begun.set_value();
      first_save_ends.get_future().wait();
    }
    last = positions;
    return Error();
  }
  std::promise<void> first_save_begun;
  std::promise<void> first_save_ends;
  std::optional<Positions> last;
};

TEST(NamedSubscription, OneThatEndsDuringASaveIsSavedOnceMore) {
  const auto store = std::make_shared<SlowStore>();
  ClientOptions options = With(store);
  options.position_save_interval = std::chrono::milliseconds(1);
  ReplayLog log;
  ReplayHarness harness(options);
  harness.Connect();
  Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), Named(log, "n"));
  harness.Result(harness.LastSubscribe().id());
  store->first_save_begun.get_future().wait();
  harness.Attach("a", 0);
  harness.Replay("a", 0, 3);
  made.Unsubscribe();
  store->first_save_ends.set_value();
  harness.transport().FinishWrites();
  harness.core->Close();
  harness.transport().End();
  harness.core->AwaitEnd();
  ASSERT_TRUE(store->last->topics.contains("a"));
  EXPECT_EQ(store->last->topics.at("a"), (Position{kEpoch, 3}));
}

TEST(NamedSubscription, PositionsThatCannotBeReadRefuseIt) {
  const auto store = std::make_shared<MapStore>();
  store->problem = Error{Error::kPositionStore, "no disk", true, 0};
  ReplayLog log;
  ReplayHarness harness(With(store));
  harness.Connect();
  const Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), Named(log, "n"));
  EXPECT_EQ(made.error().code, Error::kPositionStore);
  EXPECT_EQ(log.Take(), Lines{"refused 106"});
}

class ThrowingStore final : public PositionStore {
 public:
  Error Load(const std::string& name, std::optional<Positions>*) override {
    if (name == "unreadable") throw std::runtime_error("the database is down");
    return Error();
  }
  Error Save(const std::string&, const Positions&) override {
    throw std::runtime_error("the database is down");
  }
};

TEST(NamedSubscription, AnExceptionOfTheStoreIsAnError) {
  std::promise<Error> notice;
  ClientOptions options = With(std::make_shared<ThrowingStore>());
  options.on_notice = [&](const Error& error) { notice.set_value(error); };
  ReplayLog log;
  ReplayHarness harness(options);
  harness.Connect();
  EXPECT_EQ(harness.core->Subscribe(Literal("a"), nullptr, Named(log, "unreadable")).error().code,
            Error::kPositionStore);
  Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), Named(log, "n"));
  harness.Result(harness.LastSubscribe().id());
  made.Unsubscribe();
  EXPECT_EQ(notice.get_future().get().text, "the position store threw: the database is down");
  harness.transport().FinishWrites();
  harness.core->Close();
  harness.transport().End();
  harness.core->AwaitEnd();
}

// Tells when the position of the topic "a" has reached `offset`.
class AwaitedStore final : public PositionStore {
 public:
  explicit AwaitedStore(uint64_t offset) : offset_(offset) {}
  Error Load(const std::string&, std::optional<Positions>*) override { return Error(); }
  Error Save(const std::string&, const Positions& positions) override {
    const auto found = positions.topics.find("a");
    if (found != positions.topics.end() && found->second.offset == offset_) saved_.set_value();
    return Error();
  }
  bool IsSavedWithin(std::chrono::seconds patience) {
    return is_saved_.wait_for(patience) == std::future_status::ready;
  }

 private:
  const uint64_t offset_;
  std::promise<void> saved_;
  std::future<void> is_saved_ = saved_.get_future();
};

TEST(NamedSubscription, IsSavedWhenDrainReturns) {
  const auto store = std::make_shared<AwaitedStore>(3);
  ReplayLog log;
  ReplayHarness harness(With(store));
  harness.Connect();
  const Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), Named(log, "n"));
  harness.Result(harness.LastSubscribe().id());
  harness.Attach("a", 0);
  harness.Replay("a", 0, 3);
  EXPECT_TRUE(harness.core->Drain(std::chrono::minutes(1)));
  EXPECT_TRUE(store->IsSavedWithin(std::chrono::seconds(0)));
}

TEST(NamedSubscription, ASaveThatFailsFailsDrain) {
  ReplayLog log;
  ReplayHarness harness(With(std::make_shared<ThrowingStore>()));
  harness.Connect();
  const Subscription made = harness.core->Subscribe(Literal("a"), log.handler(), Named(log, "n"));
  harness.Result(harness.LastSubscribe().id());
  harness.Attach("a", 0);
  harness.Replay("a", 0, 3);
  EXPECT_FALSE(harness.core->Drain(std::chrono::minutes(1)));
  harness.transport().FinishWrites();
  harness.transport().End();
  harness.core->AwaitEnd();
}

TEST(NamedSubscription, IsSavedAfterItsHandlerHasClosedTheClient) {
  const auto store = std::make_shared<AwaitedStore>(2);
  ReplayLog log;
  ReplayHarness harness(With(store));
  harness.Connect();
  const auto handler = [&](const Message& message) {
    if (message.position()->offset == 0) return;
    harness.core->Close();
    harness.core->AwaitEnd();
  };
  const Subscription made = harness.core->Subscribe(Literal("a"), handler, Named(log, "n"));
  harness.Result(harness.LastSubscribe().id());
  harness.Attach("a", 0);
  harness.Replay("a", 0, 3);
  EXPECT_TRUE(store->IsSavedWithin(std::chrono::minutes(1)));
}

class FilePositionStoreTest : public testing::Test {
 protected:
  std::string Read(const std::string& file) {
    std::ifstream in(folder_.Path(file), std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  void Write(const std::string& file, const std::string& text) {
    std::ofstream(folder_.Path(file), std::ios::binary) << text;
  }
  Error Load() {
    std::optional<Positions> loaded;
    const Error error = FilePositionStore(folder_.path()).Load("n", &loaded);
    EXPECT_FALSE(!error.ok() && loaded.has_value());
    return error;
  }

  const test::TempFolder folder_;
};

const Positions kPositions = {
    {{"a b", {1, 2}}, {"end ", {UINT64_MAX, UINT64_MAX}}}, true, {{9, 42}, {UINT64_MAX, 0}}};

TEST_F(FilePositionStoreTest, KeepsWhatItWasGiven) {
  FilePositionStore store(folder_.path());
  std::optional<Positions> loaded;
  EXPECT_TRUE(store.Load("a/b", &loaded).ok());
  EXPECT_FALSE(loaded.has_value());
  ASSERT_TRUE(store.Save("a/b", kPositions).ok());
  ASSERT_TRUE(store.Save("n", Positions()).ok());
  ASSERT_TRUE(store.Load("a/b", &loaded).ok());
  EXPECT_EQ(loaded, kPositions);
  EXPECT_TRUE(std::filesystem::exists(folder_.Path("a%2Fb.positions")));
  EXPECT_FALSE(std::filesystem::exists(folder_.Path("a%2Fb.positions.partial")));
  ASSERT_TRUE(store.Load("n", &loaded).ok());
  EXPECT_EQ(loaded, Positions());
}

TEST_F(FilePositionStoreTest, TheFormatStaysReadable) {
  const std::string golden =
      "belfry-positions 1\nothers after\nstore 0000000000000009 42\n"
      "topic 00000000000000ff 7 orders.eu\nend 3c1d40d0ad86b709\n";
  Write("n.positions", golden);
  std::optional<Positions> loaded;
  const Error error = FilePositionStore(folder_.path()).Load("n", &loaded);
  ASSERT_TRUE(error.ok()) << error.text;
  EXPECT_EQ(loaded, (Positions{{{"orders.eu", {255, 7}}}, false, {{9, 42}}}));
  ASSERT_TRUE(FilePositionStore(folder_.path()).Save("n", *loaded).ok());
  EXPECT_EQ(Read("n.positions"), golden);
}

TEST_F(FilePositionStoreTest, AnyDamageIsAnError) {
  ASSERT_TRUE(FilePositionStore(folder_.path()).Save("n", kPositions).ok());
  const std::string good = Read("n.positions");
  for (size_t at = 0; at < good.size(); ++at) {
    std::string bad = good;
    bad[at] = static_cast<char>(bad[at] ^ 1);
    Write("n.positions", bad);
    EXPECT_EQ(Load().code, Error::kPositionStore) << at;
    Write("n.positions", good.substr(0, at));
    EXPECT_EQ(Load().code, Error::kPositionStore) << at;
  }
  EXPECT_NE(Load().text.find("n.positions: corrupt; restore it"), std::string::npos);
}

TEST_F(FilePositionStoreTest, ANewerVersionIsAnError) {
  Write("n.positions", "belfry-positions 2\nsomething else\nend 0\n");
  EXPECT_NE(Load().text.find("newer version"), std::string::npos) << Load().text;
}

TEST_F(FilePositionStoreTest, LoadCreatesTheDirectoryOrFails) {
  std::optional<Positions> loaded;
  FilePositionStore store(folder_.Path("new/positions"));
  EXPECT_TRUE(store.Load("n", &loaded).ok());
  EXPECT_TRUE(store.Save("n", kPositions).ok());
  Write("file", "");
  EXPECT_EQ(FilePositionStore(folder_.Path("file/positions")).Load("n", &loaded).code,
            Error::kPositionStore);
}

TEST_F(FilePositionStoreTest, ADirectoryThatIsNotThereIsAnError) {
  const Error error = FilePositionStore(folder_.Path("none")).Save("n", Positions());
  EXPECT_EQ(error.code, Error::kPositionStore);
  EXPECT_NE(error.text.find("check that the directory exists"), std::string::npos);
}

}  // namespace
}  // namespace belfry::client
