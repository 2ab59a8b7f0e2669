// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <chrono>
#include <string>

#include "bench/load/belfry_replay.h"
#include "bench/load/replay_plan.h"
#include "bench/load/replay_result.h"
#include "bench/load/replay_run.h"
#include "cli/bench/bench_door.h"
#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/admin_problem.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/progress.h"
#include "common/random_id.h"

namespace belfry::cli {
namespace {

std::string NameOf(const ReplayBenchCommand& command) {
  return fmt::format("{}.{:016x}", command.topic_prefix, RandomId());
}

}  // namespace

int RunReplayBench(const GlobalOptions& global, const ReplayBenchCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  // It outlives the clients.
  BenchDoor door(global, **admin, size_t{command.load.publishers} + command.load.readers);

  const bench::ReplayPlan plan(command.load, NameOf(command));
  bench::BelfryReplaySystem system(door.Door());
  const SystemClock clock;
  Progress progress(clock, Progress::ForPeople(global));
  bench::ReplaySpectator spectator;
  if (progress.shown()) {
    spectator = [&](bool reading, uint64_t done, uint64_t all, Duration since) {
      progress.Show([&] { return ProgressText(reading ? "read" : "stored", done, all, since); });
    };
  }
  const auto result = bench::RunReplay(plan, system, global.timeout, spectator);
  progress.Clear();
  if (!result.ok()) return Fail(MessageOf(result.status()));
  std::string text =
      global.json ? bench::ReplayResultJson(*result) : ReplayResultText(command.load, *result);
  if (text.back() == '\n') text.pop_back();
  if (!Printer().Line(text)) return Fail(kCannotWrite);
  if (result->published == 0) return Fail("no messages were stored; check the broker's log");
  if (Status gone = (*admin)->DeleteTopic(plan.name(), global.timeout).status(); !gone.ok()) {
    return Fail(
        fmt::format("cannot delete the benchmark topic {}: {}", plan.name(), AdminProblem(gone)));
  }
  return 0;
}

}  // namespace belfry::cli
