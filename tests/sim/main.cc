// SPDX-License-Identifier: Apache-2.0
//
// belfry_sim: runs seeds of the simulation and says what it found.
#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <string_view>
#include <utility>

#include "broker/replicas/raft/raft_library.h"
#include "common/check.h"
#include "tests/sim/agreement.h"
#include "tests/sim/copies.h"
#include "tests/sim/failure_notice.h"
#include "tests/sim/moves/moves.h"
#include "tests/sim/settings/settings.h"
#include "tests/sim/simulation.h"

namespace {

// An hour or so; more is a loop around this command.
constexpr uint64_t kSeedsMax = 10'000'000;

constexpr uint64_t kEventsMax = 1'000'000;

constexpr char kUsage[] =
    "usage: belfry_sim [--seeds N] [--seed S] [--events N] [--coverage]\n"
    "       belfry_sim --cluster | --moves | --settings [--seeds N] [--seed S]\n"
    "  --cluster    three and five nodes that keep copies of topics, instead of one node\n"
    "  --moves      three nodes whose topics get other numbers of copies\n"
    "  --settings   three to five nodes whose settings and members change\n"
    "  --seeds N    how many seeds (2000)\n"
    "  --seed S     the first one (1); --seeds 1 runs just that\n"
    "  --events N   how many of the last events a failure shows (40)\n"
    "  --coverage   also how often each thing happened\n";

bool ParseNumber(const char* text, uint64_t* number) {
  if (text == nullptr) return false;
  const char* const end = text + std::strlen(text);
  return std::from_chars(text, end, *number).ptr == end && end != text;
}

// First with logs that are made up, then with the product's on RocksDB.
int RunCluster(uint64_t first, uint64_t seeds) {
  const auto start = std::chrono::steady_clock::now();
  size_t acknowledged = 0;
  size_t copies = 0;
  size_t cuts = 0;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    belfry::sim::NoteSeed(seed);
    const auto agreement = belfry::sim::RunAgreement(belfry::sim::AgreementNodes(seed), seed);
    const auto stored =
        agreement.problem.empty() ? belfry::sim::RunCopies(seed) : belfry::sim::CopiesResult();
    if (!agreement.problem.empty() || !stored.problem.empty()) {
      std::printf("sim: seed %llu of the cluster: %s%s\n", static_cast<unsigned long long>(seed),
                  agreement.problem.c_str(), stored.problem.c_str());
      return 1;
    }
    acknowledged += agreement.accepted + stored.acknowledged;
    copies += agreement.copies + stored.copies;
    cuts += stored.cuts;
  }
  std::printf(
      "sim: %llu seeds of the cluster from %llu passed, %zu messages acknowledged, %zu copies "
      "given to others, %zu power cuts under RocksDB, %.1f s\n",
      static_cast<unsigned long long>(seeds), static_cast<unsigned long long>(first), acknowledged,
      copies, cuts,
      std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count());
  return 0;
}

// As the broker does it: from outside, each call of the raft core costs several system calls.
int RunClusterInRaftRuntime(uint64_t first, uint64_t seeds) {
  const auto library = belfry::replicas::RaftLibrary::Load();
  BELFRY_CHECK(library.ok());
  int status = 0;
  (*library)->Enter([&] { status = RunCluster(first, seeds); });
  return status;
}

int RunMoves(uint64_t first, uint64_t seeds) {
  const auto start = std::chrono::steady_clock::now();
  belfry::sim::MovesResult all;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    belfry::sim::NoteSeed(seed);
    const belfry::sim::MovesResult result = belfry::sim::RunMoves(seed);
    if (!result.problem.empty()) {
      std::printf("sim: seed %llu of moves: %s\n", static_cast<unsigned long long>(seed),
                  result.problem.c_str());
      return 1;
    }
    all.acknowledged += result.acknowledged;
    all.changes += result.changes;
    all.faults += result.faults;
  }
  std::printf(
      "sim: %llu seeds of moves from %llu passed, %zu messages acknowledged, %zu changes of "
      "settings, %zu faults while logs moved, %.1f s\n",
      static_cast<unsigned long long>(seeds), static_cast<unsigned long long>(first),
      all.acknowledged, all.changes, all.faults,
      std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count());
  return 0;
}

int RunSettings(uint64_t first, uint64_t seeds) {
  const auto start = std::chrono::steady_clock::now();
  belfry::sim::SettingsResult all;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    belfry::sim::NoteSeed(seed);
    const belfry::sim::SettingsResult result = belfry::sim::RunSettings(seed);
    if (!result.problem.empty()) {
      std::printf("sim: seed %llu of settings: %s\n", static_cast<unsigned long long>(seed),
                  result.problem.c_str());
      return 1;
    }
    all.changes += result.changes;
    all.refusals += result.refusals;
    all.faults += result.faults;
  }
  std::printf(
      "sim: %llu seeds of settings from %llu passed, %zu commands succeeded, %zu failed, %zu "
      "faults, %.1f s\n",
      static_cast<unsigned long long>(seeds), static_cast<unsigned long long>(first), all.changes,
      all.refusals, all.faults,
      std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count());
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  uint64_t seeds = 2000;
  uint64_t first = 1;
  uint64_t kept = belfry::sim::Trace::kKeptUsually;
  bool show_coverage = false;
  // None: the simulation of one node.
  int (*run)(uint64_t first, uint64_t seeds) = nullptr;
  for (int i = 1; i < argc; ++i) {
    const std::string_view option = argv[i];
    bool good = true;
    if (option == "--seeds") {
      good = ParseNumber(argv[++i], &seeds) && seeds >= 1 && seeds <= kSeedsMax;
    } else if (option == "--seed") {
      good = ParseNumber(argv[++i], &first);
    } else if (option == "--events") {
      good = ParseNumber(argv[++i], &kept) && kept >= 1 && kept <= kEventsMax;
    } else if (option == "--cluster") {
      good = std::exchange(run, RunClusterInRaftRuntime) == nullptr;
    } else if (option == "--moves") {
      good = std::exchange(run, RunMoves) == nullptr;
    } else if (option == "--settings") {
      good = std::exchange(run, RunSettings) == nullptr;
    } else if (option == "--coverage") {
      show_coverage = true;
    } else {
      good = false;
    }
    if (!good) {
      std::fputs(kUsage, stderr);
      return 2;
    }
  }
  belfry::sim::InstallFailureNotice();
  if (run != nullptr) return run(first, seeds);
  using belfry::sim::SeedResult;
  belfry::sim::Coverage coverage;
  uint64_t events = 0;
  const auto start = std::chrono::steady_clock::now();
  for (uint64_t i = 0; i < seeds; ++i) {
    belfry::sim::NoteSeed(first + i);
    const SeedResult result = belfry::sim::RunSeed(first + i, kept);
    if (!result.ok()) {
      std::fputs(result.Explain().c_str(), stdout);
      return 1;
    }
    if (i % 100 == 0 && belfry::sim::RunSeed(first + i).hash != result.hash) {
      std::printf("seed %llu: two runs differ\n", static_cast<unsigned long long>(first + i));
      return 1;
    }
    coverage.Merge(result.coverage);
    events += result.events;
  }
  const double seconds =
      std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  if (show_coverage) {
    for (size_t i = 0; i < belfry::sim::kSeenCount; ++i) {
      const auto seen = static_cast<belfry::sim::Seen>(i);
      std::printf("%10llu  %s\n", static_cast<unsigned long long>(coverage[seen]),
                  belfry::sim::SeenName(seen));
    }
  }
  std::printf("sim: %llu seeds from %llu passed, %llu events, %.1f s, %.0f seeds/s\n",
              static_cast<unsigned long long>(seeds), static_cast<unsigned long long>(first),
              static_cast<unsigned long long>(events), seconds,
              static_cast<double>(seeds) / seconds);
  return 0;
}
