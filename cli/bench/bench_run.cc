// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <random>
#include <string>

#include "bench/load/belfry_system.h"
#include "bench/load/plan.h"
#include "bench/load/result.h"
#include "bench/load/run.h"
#include "cli/bench/bench_door.h"
#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/progress.h"
#include "common/duration.h"

namespace belfry::cli {
namespace {

std::string SoFar(const BenchCommand& command, std::optional<Duration> measured_for,
                  uint64_t delivered) {
  if (!measured_for) return "warming up";
  return fmt::format("measuring, {:.0f} of {:.0f} s: {}", ToSeconds(*measured_for),
                     ToSeconds(command.measured),
                     ProgressText("delivered", delivered, 0, *measured_for));
}

}  // namespace

int RunBench(const GlobalOptions& global, const BenchCommand& command) {
  auto admin = Admin::Create(global);
  if (!admin.ok()) return Fail(MessageOf(admin.status()));
  // It outlives the clients.
  BenchDoor door(global, **admin, size_t{command.subscribers} + command.publishers);

  const bench::Plan plan(command, std::random_device()());
  bench::BelfrySystem system(door.Door());
  const SystemClock clock;
  Progress progress(clock, Progress::ForPeople(global));
  bench::Spectator spectator;
  if (progress.shown()) {
    spectator = [&](std::optional<Duration> measured_for, uint64_t delivered) {
      progress.Show([&] { return SoFar(command, measured_for, delivered); });
    };
  }
  const auto result = bench::RunLoad(plan, system, global.timeout, spectator);
  progress.Clear();
  if (!result.ok()) return Fail(MessageOf(result.status()));
  std::string text = global.json ? bench::ResultJson(*result) : bench::ResultText(command, *result);
  if (text.back() == '\n') text.pop_back();
  if (!Printer().Line(text)) return Fail(kCannotWrite);
  if (result->published == 0) {
    // At a rate far too high the publishers are still busy with the warm-up when the time is over.
    return Fail(
        result->failed > 0 && command.rate
            ? "every publish failed during the measurement; lower --rate, or check the broker's log"
            : "no messages were published during the measurement; check the broker's log");
  }
  return 0;
}

}  // namespace belfry::cli
