// SPDX-License-Identifier: Apache-2.0
//
// What the log on disk alone costs, without network: durable appends against the same batches
// straight into RocksDB, reading history, opening a store of 1 GiB, idle topics.
//
//   store_bench DIRECTORY
//
// The directory is on the disk that is to be measured; what is made there is removed.
#include <fmt/format.h>
#include <malloc.h>
#include <rocksdb/db.h>
#include <time.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "broker/store/disk/disk_log.h"
#include "broker/store/recovery/tip_file.h"
#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/store_format.h"
#include "common/check.h"
#include "common/mutex.h"

namespace belfry::store {
namespace {

constexpr size_t kPayload = 128;
constexpr core::TopicSettings kSettings{.replay = core::ReplayKind::kDisk};

// Counts what was settled, and lets a publisher wait for it.
class Publisher final : public core::CommitListener {
 public:
  void OnCommits(std::vector<core::Commit> commits) override {
    MutexLock lock(mutex_);
    for (const core::Commit& commit : commits) settled_ += commit.settled.size();
    changed_.notify_all();
  }
  void WaitFor(uint64_t settled) {
    MutexLock lock(mutex_);
    while (settled_ < settled) changed_.wait(lock);
  }

 private:
  Mutex mutex_;
  Condition changed_;
  uint64_t settled_ BELFRY_GUARDED_BY(mutex_) = 0;
};

std::vector<Ref<core::Record>> Records(size_t count, int64_t time) {
  const std::string payload(kPayload, 'p');
  std::vector<Ref<core::Record>> records;
  for (size_t i = 0; i < count; ++i) {
    wire::PublishView publish;
    publish.topic = "orders.eu";
    publish.payload = payload;
    records.push_back(core::Record::Encode(publish, {.time_unix_us = time}));
  }
  return records;
}

double Seconds(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}
double Timed(const std::function<void()>& work) {
  const double before = Seconds(CLOCK_MONOTONIC);
  work();
  return Seconds(CLOCK_MONOTONIC) - before;
}

struct Bench {
  explicit Bench(std::string the_directory) : directory(std::move(the_directory)) {}
  std::unique_ptr<DiskLog> Open() {
    auto opened =
        DiskLog::Open({.directory = directory + "/log", .free_min = 1 << 20, .ballast = 0},
                      publisher, clock, log);
    BELFRY_CHECK(opened.ok());
    return std::move(*opened);
  }
  // One append with `count` records, not waited for.
  void Append(DiskLog& to, const Ref<const core::ReplayTopic>& topic, size_t count) {
    core::Append append{.topic = topic};
    append.producer_id = "producer-0123456789";
    append.sequences = {{next_sequence, static_cast<uint32_t>(count)}};
    append.records = Records(count, clock.WallUnixMicros());
    next_sequence += count;
    ++appends;
    to.Append(std::move(append));
  }

  const std::string directory;
  SystemClock clock;
  observability::Log log{clock, observability::LogLevel::kWarn, observability::LogFormat::kText};
  Publisher publisher;
  uint64_t next_sequence = 1;
  uint64_t appends = 0;
};

// `ahead` appends are under way at any time.
double AppendAll(Bench& bench, DiskLog& log, size_t appends, size_t count, size_t ahead) {
  const auto topic = log.Create("orders.eu", kSettings);
  return Timed([&] {
    for (size_t i = 0; i < appends; ++i) {
      bench.Append(log, topic, count);
      if (bench.appends > ahead) bench.publisher.WaitFor(bench.appends - ahead);
    }
    bench.publisher.WaitFor(bench.appends);
  });
}

// The same batches into RocksDB, each a write of its own with the same sync.
double AppendRaw(Bench& bench, size_t appends, size_t count, bool tip) {
  const std::string path = bench.directory + "/raw";
  std::filesystem::remove_all(path);
  BELFRY_CHECK(RocksStore::Create(path, 7, bench.log).ok());
  auto opened = RocksStore::Open(path, bench.log);
  BELFRY_CHECK(opened.ok());
  auto file = TipFile::Open(bench.directory + "/raw.tip", 0);
  RocksStore& store = *opened->store;
  BatchHead head{.topic = 1, .epoch = 7, .base = 0, .count = static_cast<uint32_t>(count)};
  const double seconds = Timed([&] {
    for (size_t i = 0; i < appends; ++i) {
      const auto records = Records(count, bench.clock.WallUnixMicros());
      rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
      batch.Put(store.batches(), BatchKey(1, head.base), EncodeBatch(head, records));
      BELFRY_CHECK(store.db().Write(RocksStore::Writing(true), &batch).ok());
      if (tip) BELFRY_CHECK((*file)->Write(7, i, false).ok());
      head.base += count;
    }
  });
  opened->store.reset();
  std::filesystem::remove_all(path);
  return seconds;
}

void Durable(Bench& bench) {
  constexpr size_t kAppends = 2000;
  fmt::print("durable appends, {} B, {} of each, µs each (median of 5)\n", kPayload, kAppends);
  fmt::print("{:>8} {:>22} {:>16} {:>16} {:>14}\n", "records", "rocksdb, tip behind it",
             "rocksdb alone", "log, one by one", "log, 64 ahead");
  auto log = bench.Open();
  for (const size_t count : {1u, 100u, 1000u}) {
    std::vector<double> results[4];
    const size_t appends = count == 1000 ? kAppends / 4 : kAppends;
    for (int round = 0; round < 5; ++round) {
      results[0].push_back(AppendRaw(bench, appends, count, true));
      results[1].push_back(AppendRaw(bench, appends, count, false));
      results[2].push_back(AppendAll(bench, *log, appends, count, 0));
      results[3].push_back(AppendAll(bench, *log, appends, count, 64));
    }
    fmt::print("{:>8}", count);
    const int widths[] = {22, 16, 16, 14};
    for (int i = 0; i < 4; ++i) {
      std::sort(results[i].begin(), results[i].end());
      fmt::print(" {:>{}.1f}", results[i][2] / static_cast<double>(appends) * 1e6, widths[i]);
    }
    fmt::print("\n");
  }
}

core::ReadAnswer ReadOne(DiskLog& log, core::ReadRequest request) {
  std::promise<core::ReadAnswer> answer;
  log.Read(std::move(request), [&](core::ReadAnswer read) { answer.set_value(std::move(read)); });
  return answer.get_future().get();
}

void ReadAll(Bench& bench, size_t records, size_t batch) {
  std::filesystem::remove_all(bench.directory + "/log");
  {
    auto log = bench.Open();
    AppendAll(bench, *log, records / batch, batch, 64);
  }
  auto log = bench.Open();
  const auto topic = log->Find("orders.eu");
  std::vector<double> rates;
  std::vector<double> cpu_rates;
  for (int round = 0; round < 5; ++round) {
    const double cpu = Seconds(CLOCK_PROCESS_CPUTIME_ID);
    const double seconds = Timed([&] {
      for (core::Offset next = 0; next < topic->head();) {
        const core::ReadAnswer answer = ReadOne(*log, {.topic = topic, .from = next});
        BELFRY_CHECK(answer.error == ErrorCode::kNone);
        next = answer.chunk->end();
      }
    });
    const auto all = static_cast<double>(topic->head());
    rates.push_back(all / seconds);
    cpu_rates.push_back(all / (Seconds(CLOCK_PROCESS_CPUTIME_ID) - cpu));
  }
  std::sort(rates.begin(), rates.end());
  std::sort(cpu_rates.begin(), cpu_rates.end());
  fmt::print(
      "read of {} records in batches of {:>4}: {:>6.2f} M records/s, {:>6.2f} M per core-second\n",
      topic->head(), batch, rates[2] / 1e6, cpu_rates[2] / 1e6);
}

// Ended by kill -9, as far as its files tell: they are copied while it runs.
void Restart(Bench& bench) {
  std::filesystem::remove_all(bench.directory + "/log");
  const std::string copy = bench.directory + "/copy";
  {
    auto log = bench.Open();
    AppendAll(bench, *log, (1ull << 30) / (kPayload + 40) / 1000, 1000, 64);
    std::filesystem::remove_all(copy);
    std::filesystem::copy(bench.directory + "/log", copy, std::filesystem::copy_options::recursive);
  }
  std::filesystem::remove_all(bench.directory + "/log");
  std::filesystem::rename(copy, bench.directory + "/log");
  std::unique_ptr<DiskLog> log;
  const double opened = Timed([&] { log = bench.Open(); });
  const double acknowledged = Timed([&] {
    bench.Append(*log, log->Find("orders.eu"), 1);
    bench.publisher.WaitFor(bench.appends);
  });
  fmt::print("restart with {} MiB of log: open {:.3f} s, first outcome {:.3f} s behind it\n",
             log->Find("orders.eu")->bytes() >> 20, opened, acknowledged);
}

void Idle(Bench& bench) {
  std::filesystem::remove_all(bench.directory + "/log");
  constexpr size_t kTopics = 100'000;
  const auto name = [](size_t i) { return fmt::format("orders.region.{:010}", i); };
  {
    auto log = bench.Open();
    for (size_t i = 0; i < kTopics; ++i) log->Create(name(i), kSettings);
    std::promise<void> written;
    log->Configure(name(0), kSettings, [&] { written.set_value(); });
    written.get_future().wait();
  }
  std::unique_ptr<DiskLog> log;
  // What an open store without topics holds, is held before.
  const size_t before = mallinfo2().uordblks;
  const double seconds = Timed([&] { log = bench.Open(); });
  fmt::print("{} idle topics: opened in {:.3f} s, {:.0f} B each with the store itself\n", kTopics,
             seconds,
             static_cast<double>(mallinfo2().uordblks - before) / static_cast<double>(kTopics));
}

}  // namespace

int Main(int count, char** arguments) {
  if (count != 2) {
    fmt::print(stderr,
               "store_bench: one argument is wanted; give a directory on the disk that is to "
               "be measured\n");
    return 2;
  }
  const std::string directory = std::string(arguments[1]) + "/belfry-store-bench";
  std::filesystem::create_directories(directory);
  Bench bench(directory);
  Durable(bench);
  ReadAll(bench, 2'000'000, 1000);
  ReadAll(bench, 500'000, 100);
  ReadAll(bench, 100'000, 1);
  Restart(bench);
  Idle(bench);
  std::filesystem::remove_all(directory);
  return 0;
}

}  // namespace belfry::store

int main(int count, char** arguments) { return belfry::store::Main(count, arguments); }
