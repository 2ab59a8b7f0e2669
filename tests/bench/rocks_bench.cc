// SPDX-License-Identifier: Apache-2.0
//
// The batches that a broker stored, straight into RocksDB with the same options and the same sync:
// what is left of the disk's speed when there is no broker. One line of JSON. Making the records
// and their blobs is not counted, only the writes.
//
//   rocks_bench DIRECTORY --messages 100000 --per-batch 64 --per-write 512
//
// The directory is on the disk that is to be measured; what is made there is removed.
#include <fmt/format.h>
#include <rocksdb/db.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <random>
#include <string>
#include <system_error>
#include <vector>

#include "broker/core/message/record.h"
#include "broker/store/rocks/rocks_store.h"
#include "broker/store/rocks/store_format.h"
#include "common/clock.h"

namespace belfry::store {
namespace {

struct Options {
  std::string directory;
  uint64_t messages = 100'000;
  size_t bytes = 128;
  uint64_t per_batch = 64;
  uint64_t per_write = 512;
  bool async = false;
};

int Fail(std::string_view text) {
  std::fprintf(stderr, "belfry: %.*s\n", static_cast<int>(text.size()), text.data());
  return 1;
}

// Payloads of noise, which no store can make smaller.
class Records {
 public:
  explicit Records(size_t bytes) : payload_(bytes, '\0') {}

  std::vector<Ref<core::Record>> Make(uint64_t count, int64_t time) {
    std::vector<Ref<core::Record>> records;
    for (uint64_t i = 0; i < count; ++i) {
      for (size_t at = 0; at < payload_.size(); at += sizeof(uint64_t)) {
        const uint64_t word = random_();
        std::memcpy(payload_.data() + at, &word, std::min(sizeof word, payload_.size() - at));
      }
      wire::PublishView publish;
      publish.topic = "belfry.bench.replay.0123456789abcdef";
      publish.payload = payload_;
      records.push_back(core::Record::Encode(publish, {.time_unix_us = time}));
    }
    return records;
  }

 private:
  std::mt19937_64 random_{7};
  std::string payload_;
};

// Seconds of writing; negative: it failed.
double WriteAll(const Options& options, rocksdb::DB& db, RocksStore& store) {
  const SystemClock clock;
  Records records(options.bytes);
  BatchHead head{.topic = 1, .epoch = 7, .base = 0, .count = 0};
  Duration spent{};
  for (uint64_t left = options.messages; left > 0;) {
    uint64_t of_write = std::min(left, options.per_write);
    left -= of_write;
    std::vector<std::pair<std::string, std::string>> rows;
    while (of_write > 0) {
      head.count = static_cast<uint32_t>(std::min(of_write, options.per_batch));
      rows.emplace_back(BatchKey(1, head.base),
                        EncodeBatch(head, records.Make(head.count, clock.WallUnixMicros())));
      head.base += head.count;
      of_write -= head.count;
    }
    const Instant before = clock.Now();
    rocksdb::WriteBatch batch = RocksStore::NewBatch(0);
    for (const auto& [key, blob] : rows) batch.Put(store.batches(), key, blob);
    if (!db.Write(RocksStore::Writing(!options.async), &batch).ok()) return -1;
    spent += clock.Now() - before;
  }
  return std::chrono::duration<double>(spent).count();
}

int Run(const Options& options) {
  const SystemClock clock;
  observability::Log log(clock, observability::LogLevel::kWarn, observability::LogFormat::kText);
  const std::string path = options.directory + "/rocks-bench";
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
  if (!RocksStore::Create(path, 7, log).ok()) {
    return Fail(fmt::format("cannot make a store in {}; name a directory that can be written",
                            options.directory));
  }
  auto opened = RocksStore::Open(path, log);
  if (!opened.ok()) return Fail("cannot open the store that was just made; look at the disk");
  const double seconds = WriteAll(options, opened->store->db(), *opened->store);
  opened->store.reset();
  std::filesystem::remove_all(path, ignored);
  if (seconds < 0) return Fail("cannot write to the store; is the disk full?");
  fmt::print("{{\"publishes_per_s\":{:.1f},\"seconds\":{:.3f},\"writes\":{}}}\n",
             static_cast<double>(options.messages) / std::max(seconds, 1e-9), seconds,
             (options.messages + options.per_write - 1) / options.per_write);
  return 0;
}

}  // namespace

int Main(int argc, char** argv) {
  CLI::App app("Batches straight into RocksDB, as a broker writes them; one line of JSON",
               "rocks_bench");
  Options options;
  app.add_option("DIRECTORY", options.directory, "on the disk that is measured")->required();
  app.add_option("--messages", options.messages, "how many (100000)");
  app.add_option("--size", options.bytes, "bytes of a payload (128)");
  app.add_option("--per-batch", options.per_batch, "messages in a row (64)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1} << 20));
  app.add_option("--per-write", options.per_write, "messages written, and synced, at once (512)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1} << 20));
  app.add_flag("--async", options.async, "do not sync");
  app.footer("Example:\n  rocks_bench /var/tmp --messages 10000");
  CLI11_PARSE(app, argc, argv);
  return Run(options);
}

}  // namespace belfry::store

int main(int argc, char** argv) { return belfry::store::Main(argc, argv); }
