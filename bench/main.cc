// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <hiredis/hiredis.h>
#include <nats/nats.h>
#include <stdlib.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "bench/address.h"
#include "bench/idle_clients.h"
#include "bench/load/belfry_replay.h"
#include "bench/load/belfry_system.h"
#include "bench/load/plan.h"
#include "bench/load/replay_run.h"
#include "bench/load/result.h"
#include "bench/load/run.h"
#include "bench/nats_replay.h"
#include "bench/nats_system.h"
#include "bench/process_cpu.h"
#include "bench/redis_replay.h"
#include "bench/redis_system.h"
#include "bench/result_load.h"
#include "bench/web_system.h"
#include "common/version.h"

namespace belfry::bench {
namespace {

constexpr Duration kPatience = std::chrono::seconds(30);

struct Invocation {
  std::string system;
  std::string server;
  // Where subscribers connect, in turns. Empty: to `server`.
  std::vector<std::string> listen;
  std::vector<pid_t> server_pids;
  RedisSystem::Options redis;
  bool versions = false;
  Load load;
  // Subscribers connect, and nothing is published.
  bool idle = false;
  bool inline_executor = false;
  // See ResultLoad.
  bool result = false;
  bool future = false;
  // Instead of `load`.
  bool replay = false;
  bool only_read = false;
  std::string topic;
  ReplayLoad replay_load;
  ValuesLoad values;
  int replicas = 1;
};

int Fail(std::string_view text) {
  std::fprintf(stderr, "belfry: %.*s\n", static_cast<int>(text.size()), text.data());
  return 1;
}

uint64_t RunNumber() { return std::random_device()(); }

Duration FromSeconds(double seconds) {
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

void AddReplayOptions(CLI::App& app, Invocation& invocation) {
  ReplayLoad& load = invocation.replay_load;
  CLI::Option* const replay =
      app.add_flag("--replay", invocation.replay, "the load of `belfry bench replay` instead");
  const auto add = [&](const std::string& name, auto& value, const std::string& about) {
    return app.add_option(name, value, about)->needs(replay);
  };
  add("--topic", invocation.topic, "replay: its topic (one of its own)")->type_name("TOPIC");
  add("--messages", load.messages, "replay: of all publishers (100000)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1} << 40));
  add("--readers", load.readers, "replay: reading connections (1)")->check(CLI::Range(0, 10000));
  add("--window", load.window, "replay: maximum publishes in flight (8192)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{1} << 20));
  CLI::Option* const keys =
      add("--keys", load.keys,
          "replay: messages with so many keys, of which readers read the values")
          ->check(CLI::Range(uint64_t{1}, uint64_t{1} << 30));
  add("--get", invocation.values.get_batch, "replay: belfry: readers get so many values a request")
      ->needs(keys);
  add("--ttl", invocation.values.ttl, "replay: belfry: values expire after this time")->needs(keys);
  app.add_flag("--idempotency-keys", invocation.values.idempotency_keys,
               "replay: belfry: each message has an idempotency key")
      ->needs(replay);
  add("--replicas", invocation.replicas, "replay: nats: of its stream (1)")
      ->check(CLI::IsMember({1, 3, 5}));
  app.add_flag("--only-read", invocation.only_read,
               "replay: publish nothing, as many messages are there")
      ->needs(replay);
}

// False: what was given does not go together.
bool CheckReplay(Invocation& invocation) {
  ReplayLoad& load = invocation.replay_load;
  load.publishers = invocation.only_read ? 0 : invocation.load.publishers;
  load.topics = invocation.load.topics;
  load.payload_bytes = invocation.load.payload_bytes;
  if (invocation.topic.empty()) {
    invocation.topic = fmt::format("belfry.bench.replay.{:016x}", RunNumber());
  }
  return load.topics == 1 || load.readers == 0;
}

// An exit code if there is nothing to run.
std::optional<int> Parse(int argc, char** argv, Invocation& invocation) {
  CLI::App app("The load of `belfry bench fanout` on Belfry, Redis or NATS; one line of JSON",
               "belfry_peer_bench");
  double seconds = 5;
  double warmup = 1;
  bool one_at_a_time = false;
  uint64_t rate = 0;
  Load& load = invocation.load;
  app.add_flag("--versions", invocation.versions, "print the versions of the client libraries");
  app.add_option("SYSTEM", invocation.system, "belfry, redis, nats, or web: Belfry by HTTP")
      ->check(CLI::IsMember({"belfry", "redis", "nats", "web"}));
  app.add_option("--server", invocation.server, "its address")->type_name("HOST:PORT");
  app.add_option("--listen", invocation.listen,
                 "of a cluster: where subscribers connect, in turns (--server)")
      ->type_name("HOST:PORT");
  app.add_option("--server-pid", invocation.server_pids,
                 "its process, or all of a cluster, whose CPU time is read")
      ->type_name("PID");
  CLI::Option* const sharded =
      app.add_flag("--sharded", invocation.redis.sharded,
                   "redis: SPUBLISH and SSUBSCRIBE, where a cluster has the topic");
  app.add_flag("--raw", invocation.redis.raw, "redis: subscribers read bytes, without hiredis")
      ->excludes(sharded);
  app.add_option("--publishers", load.publishers, "publishing connections (1)")
      ->check(CLI::Range(1, 1000));
  app.add_option("--subscribers", load.subscribers, "subscribing connections (1)")
      ->check(CLI::Range(1, 10000));
  app.add_option("--topics", load.topics, "topics (1)")->check(CLI::Range(1, 1000000));
  app.add_option("--size", load.payload_bytes, "bytes of a payload (128)")
      ->check(CLI::Range(kPayloadBytesMin, kPayloadBytesMax));
  CLI::Option* const with_rate =
      app.add_option("--rate", rate, "messages per second in total; without it at full speed")
          ->check(CLI::Range(uint64_t{1}, uint64_t{1} << 40));
  app.add_flag("--one-at-a-time", one_at_a_time,
               "publish each message after the last one was delivered")
      ->excludes(with_rate);
  app.add_option("--seconds", seconds, "how long to measure (5)")->check(CLI::Range(0.1, 86400.0));
  app.add_option("--warmup", warmup, "how long to publish before that (1)")
      ->check(CLI::Range(0.0, 3600.0));
  app.add_flag("--idle", invocation.idle,
               "publish nothing: say when all subscribers are connected, and stay until ended");
  app.add_flag("--inline", invocation.inline_executor, "belfry: with the inline executor");
  CLI::Option* const result =
      app.add_flag("--result", invocation.result, "no subscribers: wait for each publish's result");
  app.add_flag("--future", invocation.future, "belfry: wait on a future")->needs(result);
  AddReplayOptions(app, invocation);
  app.footer(
      "Example:\n  belfry_peer_bench redis --server 127.0.0.1:6379 --subscribers 10 --seconds 2");
  try {  // CLI11 says everything by exceptions
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp&) {
    std::fputs(app.help().c_str(), stdout);
    return 0;
  } catch (const CLI::ParseError& error) {
    Fail(fmt::format("{}; see belfry_peer_bench --help", error.what()));
    return 2;
  }
  if (!invocation.versions && (invocation.system.empty() || !ParseAddress(invocation.server))) {
    Fail("SYSTEM and --server HOST:PORT are needed; see belfry_peer_bench --help");
    return 2;
  }
  if ((invocation.replay || invocation.result) && invocation.system == "web") {
    Fail("--replay and --result are for belfry, redis and nats");
    return 2;
  }
  for (const std::string& address : invocation.listen) {
    if (ParseAddress(address)) continue;
    Fail(fmt::format("--listen {}: give HOST:PORT; see belfry_peer_bench --help", address));
    return 2;
  }
  if (invocation.replay && !CheckReplay(invocation)) {
    Fail("readers read one topic; give --readers 0 or --topics 1");
    return 2;
  }
  if (one_at_a_time) load.kind = Load::Kind::kLatency;
  load.measured = FromSeconds(seconds);
  load.warmup = FromSeconds(warmup);
  if (with_rate->count() > 0) load.rate = rate;
  if (invocation.idle) load.publishers = 0;
  return std::nullopt;
}

std::function<std::optional<double>()> CpuOf(const Invocation& invocation) {
  return [pids = invocation.server_pids]() -> std::optional<double> {
    std::optional<double> sum;
    for (const pid_t pid : pids) {
      const std::optional<double> seconds = ProcessCpuSeconds(pid);
      if (!seconds) return std::nullopt;
      sum = sum.value_or(0) + *seconds;
    }
    return sum;
  };
}

// Of the client with this number: subscribers come first.
const std::string& ServerOf(const Invocation& invocation, size_t client) {
  const std::vector<std::string>& listen = invocation.listen;
  const bool publishes = client >= invocation.load.subscribers;
  return publishes || listen.empty() ? invocation.server : listen[client % listen.size()];
}

BelfryDoor DoorOf(const Invocation& invocation) {
  BelfryDoor door;
  door.options = [&invocation](size_t client) {
    ClientOptions options;
    options.endpoints = {ServerOf(invocation, client)};
    if (invocation.inline_executor) {
      options.executor = MakeInlineExecutor();
      options.event_loop = EventLoop::kShared;
    }
    return options;
  };
  door.explain_options = [](const Error& error) {
    return error.text + "; see belfry_peer_bench --help";
  };
  door.explain_absence = [&invocation](size_t client) {
    return fmt::format("cannot reach Belfry at {}; start belfryd there",
                       ServerOf(invocation, client));
  };
  door.cpu_seconds = CpuOf(invocation);
  return door;
}

std::unique_ptr<System> MakeSystem(const Invocation& invocation) {
  if (invocation.system == "redis") {
    std::vector<Address> listen;
    for (const std::string& address : invocation.listen) listen.push_back(*ParseAddress(address));
    return std::make_unique<RedisSystem>(*ParseAddress(invocation.server), std::move(listen),
                                         invocation.redis, CpuOf(invocation));
  }
  if (invocation.system == "nats") {
    return std::make_unique<NatsSystem>(invocation.server, invocation.listen, CpuOf(invocation));
  }
  if (invocation.system == "web") {
    return std::make_unique<WebSystem>(*ParseAddress(invocation.server), CpuOf(invocation));
  }
  return std::make_unique<BelfrySystem>(DoorOf(invocation));
}

std::unique_ptr<ReplaySystem> MakeReplaySystem(const Invocation& invocation) {
  if (invocation.system == "redis") {
    return std::make_unique<RedisReplaySystem>(*ParseAddress(invocation.server), CpuOf(invocation));
  }
  if (invocation.system == "nats") {
    return std::make_unique<NatsReplaySystem>(invocation.server, invocation.replicas,
                                              CpuOf(invocation));
  }
  return std::make_unique<BelfryReplaySystem>(DoorOf(invocation), invocation.values);
}

// JSON.
StatusOr<std::string> Run(const Invocation& invocation) {
  if (invocation.result) {
    const Load& load = invocation.load;
    return RunResultLoad({invocation.system, invocation.server, load.payload_bytes, load.warmup,
                          load.measured, invocation.future});
  }
  if (invocation.replay) {
    const ReplayPlan plan(invocation.replay_load, invocation.topic);
    const std::unique_ptr<ReplaySystem> system = MakeReplaySystem(invocation);
    auto result = RunReplay(plan, *system, kPatience);
    if (!result.ok()) return result.status();
    return ReplayResultJson(*result);
  }
  const Plan plan(invocation.load, RunNumber());
  const std::unique_ptr<System> system = MakeSystem(invocation);
  if (invocation.idle) return HoldIdleClients(plan, *system, kPatience);
  auto result = RunLoad(plan, *system, kPatience);
  if (!result.ok()) return result.status();
  return ResultJson(*result);
}

int Main(int argc, char** argv) {
  Invocation invocation;
  if (const auto code = Parse(argc, argv, invocation)) return *code;
  if (invocation.versions) {
    std::printf("{\"belfry\":\"%s\",\"hiredis\":\"%d.%d.%d\",\"cnats\":\"%s\"}\n", kVersionText,
                HIREDIS_MAJOR, HIREDIS_MINOR, HIREDIS_PATCH, nats_GetVersion());
    return 0;
  }
  const auto json = Run(invocation);
  if (!json.ok()) return Fail(MessageOf(json.status()));
  std::puts(json->c_str());
  return std::fflush(stdout) == 0 ? 0 : Fail("cannot write to standard output; is the disk full?");
}

}  // namespace
}  // namespace belfry::bench

int main(int argc, char** argv) {
  // gRPC would log failed connections to stderr in its own words; ours say what to do.
  setenv("GRPC_VERBOSITY", "NONE", 0);
  return belfry::bench::Main(argc, argv);
}
