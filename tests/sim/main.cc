// SPDX-License-Identifier: Apache-2.0
//
// belfry_sim: runs seeds of the simulation and says what it found.
#include <fmt/format.h>

#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/replicas/raft/raft_library.h"
#include "common/check.h"
#include "tests/sim/agreement.h"
#include "tests/sim/copies.h"
#include "tests/sim/failure_notice.h"
#include "tests/sim/hosts/hosts.h"
#include "tests/sim/moves/moves.h"
#include "tests/sim/resume/resume.h"
#include "tests/sim/session_moves/session_moves.h"
#include "tests/sim/settings/settings.h"
#include "tests/sim/simulation.h"

namespace {

// An hour or so; more is a loop around this command.
constexpr uint64_t kSeedsMax = 10'000'000;

constexpr uint64_t kEventsMax = 1'000'000;

constexpr char kUsage[] =
    "usage: belfry_sim [--seeds N] [--seed S] [--events N] [--coverage]\n"
    "       belfry_sim --cluster | --moves | --settings | --resume | --sessions | --hosts\n"
    "                  [--seeds N] [--seed S]\n"
    "  --cluster    three and five nodes that keep copies of topics, instead of one node\n"
    "  --moves      three nodes whose topics get other numbers of copies\n"
    "  --settings   three to five nodes whose settings and members change\n"
    "  --resume     one node that forgets topics, restarts and is restored, and readers that "
    "resume\n"
    "  --sessions   nodes that are drained and restarted, and clients that move between them\n"
    "  --hosts      four or five whole nodes with all their threads; seconds for each seed\n"
    "  --seeds N    how many seeds (2000; 20 of hosts)\n"
    "  --seed S     the first one (1); --seeds 1 runs just that\n"
    "  --events N   how many of the last events a failure shows (40)\n"
    "  --coverage   also how often each thing happened\n";

bool ParseNumber(const char* text, uint64_t* number) {
  if (text == nullptr) return false;
  const char* const end = text + std::strlen(text);
  return std::from_chars(text, end, *number).ptr == end && end != text;
}

// Runs seeds until one fails. `run_seed` returns what went wrong, `totals` describes all seeds.
int RunSeeds(const char* what, uint64_t first, uint64_t seeds,
             const std::function<std::string(uint64_t)>& run_seed,
             const std::function<std::string()>& totals) {
  const auto start = std::chrono::steady_clock::now();
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    belfry::sim::NoteSeed(seed);
    if (const std::string problem = run_seed(seed); !problem.empty()) {
      fmt::print("sim: seed {} of {}: {}\n", seed, what, problem);
      return 1;
    }
  }
  const std::chrono::duration<double> time = std::chrono::steady_clock::now() - start;
  fmt::print("sim: {} seeds of {} from {} passed, {}, {:.1f} s\n", seeds, what, first, totals(),
             time.count());
  return 0;
}

// First with logs that are made up, then with the product's on RocksDB.
int RunCluster(uint64_t first, uint64_t seeds) {
  belfry::sim::CopiesResult all;
  const auto run_seed = [&](uint64_t seed) {
    const auto agreement = belfry::sim::RunAgreement(belfry::sim::AgreementNodes(seed), seed);
    if (!agreement.problem.empty()) return agreement.problem;
    const belfry::sim::CopiesResult stored = belfry::sim::RunCopies(seed);
    all.acknowledged += agreement.accepted + stored.acknowledged;
    all.copies += agreement.copies + stored.copies;
    all.cuts += stored.cuts;
    return stored.problem;
  };
  return RunSeeds("the cluster", first, seeds, run_seed, [&] {
    return fmt::format(
        "{} messages acknowledged, {} copies given to others, {} power cuts under RocksDB",
        all.acknowledged, all.copies, all.cuts);
  });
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
  belfry::sim::MovesResult all;
  const auto run_seed = [&](uint64_t seed) {
    const belfry::sim::MovesResult result = belfry::sim::RunMoves(seed);
    all.acknowledged += result.acknowledged;
    all.changes += result.changes;
    all.faults += result.faults;
    return result.problem;
  };
  return RunSeeds("moves", first, seeds, run_seed, [&] {
    return fmt::format(
        "{} messages acknowledged, {} changes of settings, {} faults while logs moved",
        all.acknowledged, all.changes, all.faults);
  });
}

int RunSettings(uint64_t first, uint64_t seeds) {
  belfry::sim::SettingsResult all;
  const auto run_seed = [&](uint64_t seed) {
    const belfry::sim::SettingsResult result = belfry::sim::RunSettings(seed);
    all.changes += result.changes;
    all.refusals += result.refusals;
    all.faults += result.faults;
    all.unconfirmed += result.unconfirmed;
    return result.problem;
  };
  return RunSeeds("settings", first, seeds, run_seed, [&] {
    return fmt::format("{} commands succeeded ({} unconfirmed), {} failed, {} faults", all.changes,
                       all.unconfirmed, all.refusals, all.faults);
  });
}

int RunResume(uint64_t first, uint64_t seeds) {
  belfry::sim::ResumeResult all;
  const auto run_seed = [&](uint64_t seed) {
    const belfry::sim::ResumeResult result = belfry::sim::RunResume(seed);
    all.delivered += result.delivered;
    all.gaps += result.gaps;
    all.forgotten += result.forgotten;
    all.restarts += result.restarts + result.restores;
    return result.problem;
  };
  return RunSeeds("resumes", first, seeds, run_seed, [&] {
    return fmt::format("{} messages delivered, {} gaps, {} logs forgotten, {} restarts",
                       all.delivered, all.gaps, all.forgotten, all.restarts);
  });
}

int RunSessions(uint64_t first, uint64_t seeds) {
  belfry::sim::SessionMovesResult all;
  const auto run_seed = [&](uint64_t seed) {
    const belfry::sim::SessionMovesResult result = belfry::sim::RunSessionMoves(seed);
    all.delivered += result.delivered;
    all.gaps += result.gaps;
    all.moves.front() += result.moves.front();
    return result.problem;
  };
  return RunSeeds("sessions", first, seeds, run_seed, [&] {
    return fmt::format("{} messages delivered, {} whole moves, {} gaps", all.delivered,
                       all.moves.front(), all.gaps);
  });
}

int RunHosts(uint64_t first, uint64_t seeds) {
  belfry::sim::HostsResult all;
  const auto run_seed = [&](uint64_t seed) {
    const belfry::sim::HostsResult result = belfry::sim::RunHosts(seed);
    all.acknowledged += result.acknowledged;
    all.changes += result.changes;
    all.kills += result.kills;
    all.lost_disks += result.lost_disks;
    all.schedule ^= result.schedule;
    return result.problem;
  };
  return RunSeeds("hosts", first, seeds, run_seed, [&] {
    return fmt::format(
        "{} messages acknowledged, {} commands succeeded, {} kills, {} disks lost, schedule {:x}",
        all.acknowledged, all.changes, all.kills, all.lost_disks, all.schedule);
  });
}

}  // namespace

int main(int argc, char** argv) {
  // 0: not given.
  uint64_t seeds = 0;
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
    } else if (option == "--resume") {
      good = std::exchange(run, RunResume) == nullptr;
    } else if (option == "--sessions") {
      good = std::exchange(run, RunSessions) == nullptr;
    } else if (option == "--hosts") {
      good = std::exchange(run, RunHosts) == nullptr;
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
  if (seeds == 0) seeds = run == RunHosts ? 20 : 2000;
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
