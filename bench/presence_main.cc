// SPDX-License-Identifier: Apache-2.0
//
// The load of `./dev bench presence`. Prints one line of JSON.
//
//     members   belfry, redis: application servers join 10,000 members, and a watcher sees them
//               all. Then they are idle, and the server's CPU time is read.
//     requests  belfry, nats: one client asks, another replies, one request at a time.
//
// On Redis a member is what applications usually build: a key that expires after 30 s, an entry in
// a sorted set of the room, and a message. Its server renews both every 10 s.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <future>
#include <thread>

#include "bench/load/result_json.h"
#include "bench/small_load.h"

namespace belfry::bench {
namespace {

constexpr size_t kMembers = 10'000;
const std::string kData(64, 'x');

struct PresenceOptions : SmallLoad {
  std::string topic;
  size_t servers = 20;
};

// `tick` runs ten times a second while the members are idle.
void MeasureIdle(const PresenceOptions& options, const std::function<void()>& tick,
                 ResultObject& result) {
  const double before = ScheduledSeconds(options.server_pid);
  const auto began = Steady::now();
  const auto end = options.End();
  for (auto next = began; next < end;) {
    tick();
    std::this_thread::sleep_until(next += std::chrono::milliseconds(100));
  }
  const double used = ScheduledSeconds(options.server_pid) - before;
  result.Decimal("idle_percent", 100 * used / Since(began), 3);
}

void MeasureRequests(const PresenceOptions& options, const std::function<bool()>& ask,
                     ResultObject& result) {
  for (int warm_up = 0; warm_up < 1000; ++warm_up) Require(ask(), "a request failed");
  Histogram delays;
  for (const auto end = options.End(); Steady::now() < end;) {
    const auto began = Steady::now();
    Require(ask(), "a request failed");
    delays.Record(static_cast<uint64_t>((Steady::now() - began).count()));
  }
  result.Count("requests", delays.Count());
  result.Delays(delays);
}

// ---- Belfry

void BelfryMembers(const PresenceOptions& options, ResultObject& result) {
  std::vector<std::unique_ptr<Client>> servers;
  while (servers.size() < options.servers) servers.push_back(ConnectBelfry(options));
  const auto watcher = ConnectBelfry(options);
  size_t seen = 0;
  std::promise<void> all_seen;
  Mirror room = watcher->Presence(Literal(options.topic), [&](MemberEvent event, const Message&) {
    Require(event == MemberEvent::kJoined, "a member has left");
    if (++seen == kMembers) all_seen.set_value();
  });
  Require(room.WaitUntilComplete(kPatience), "cannot watch the room: " + room.error().text);
  const auto began = Steady::now();
  std::vector<Hold> members;
  for (size_t member = 0; member < kMembers; ++member) {
    members.push_back(
        servers[member % options.servers]->Join(options.topic, std::to_string(member), kData));
  }
  for (const Hold& member : members) Require(member.WaitUntilHeld(kPatience), "a join failed");
  Require(all_seen.get_future().wait_for(kPatience) == std::future_status::ready,
          "the watcher misses members");
  result.Decimal("ms", 1000 * Since(began), 1);
  // Checkpoints and positions follow the joins.
  std::this_thread::sleep_for(std::chrono::milliseconds(500));
  MeasureIdle(
      options, [] {}, result);
  room = Mirror();
}

void BelfryRequests(const PresenceOptions& options, ResultObject& result) {
  const auto asker = ConnectBelfry(options);
  const auto replier = ConnectBelfry(options);
  Subscription serving =
      replier->Serve(Literal(options.topic), [](const Message&) { return kData; });
  Require(serving.WaitUntilConfirmed(kPatience), "cannot serve");
  MeasureRequests(
      options, [&] { return asker->Request(options.topic, kData).get().ok(); }, result);
}

// ---- Redis

void RedisMembers(const PresenceOptions& options, ResultObject& result) {
  std::vector<std::unique_ptr<RedisConnection>> servers;
  while (servers.size() < options.servers) servers.push_back(ConnectRedis(options));
  const auto watcher = ConnectRedis(options);
  Require(watcher->Ask({"SUBSCRIBE", options.topic}).ok(), "cannot watch the room");
  const auto key_of = [&](size_t member) { return fmt::format("{}:{}", options.topic, member); };
  const auto began = Steady::now();
  for (size_t member = 0; member < kMembers; ++member) {
    RedisConnection& server = *servers[member % options.servers];
    server.Append({"SET", key_of(member), kData, "EX", "30"});
    server.Append({"ZADD", options.topic, "0", std::to_string(member)});
    server.Append({"PUBLISH", options.topic, kData});
  }
  for (const auto& server : servers) server->Send();
  for (const auto& server : servers) AwaitReplies(*server, 3 * kMembers / options.servers);
  AwaitReplies(*watcher, kMembers);
  result.Decimal("ms", 1000 * Since(began), 1);
  // Each tick renews a hundredth of the members.
  constexpr size_t kEachTick = kMembers / 100;
  size_t tick = 0;
  const auto renew = [&] {
    RedisConnection& server = *servers[tick % options.servers];
    const size_t first = tick++ % 100 * kEachTick;
    for (size_t member = first; member < first + kEachTick; ++member) {
      server.Append({"EXPIRE", key_of(member), "30"});
      server.Append({"ZADD", options.topic, std::to_string(tick), std::to_string(member)});
    }
    AwaitReplies(server, 2 * kEachTick);
  };
  MeasureIdle(options, renew, result);
}

// ---- NATS

void NatsRequests(const PresenceOptions& options, ResultObject& result) {
  const NatsConnection asker = ConnectNats(options, /*send_at_once=*/true);
  const NatsConnection replier = ConnectNats(options, /*send_at_once=*/true);
  const auto reply = [](natsConnection* connection, natsSubscription*, natsMsg* request, void*) {
    natsConnection_PublishString(connection, natsMsg_GetReply(request), kData.c_str());
    natsMsg_Destroy(request);
  };
  natsSubscription* serving = nullptr;
  natsConnection_Subscribe(&serving, replier.get(), options.topic.c_str(), reply, nullptr);
  Require(natsConnection_Flush(replier.get()) == NATS_OK, "cannot serve");
  const auto ask = [&] {
    natsMsg* answer = nullptr;
    const natsStatus asked = natsConnection_RequestString(
        &answer, asker.get(), options.topic.c_str(), kData.c_str(), NatsMillis(kPatience));
    natsMsg_Destroy(answer);
    return asked == NATS_OK;
  };
  MeasureRequests(options, ask, result);
  natsSubscription_Destroy(serving);
}

}  // namespace
}  // namespace belfry::bench

int main(int argc, char** argv) {
  namespace bench = belfry::bench;
  bench::PresenceOptions options;
  CLI::App app("The load of ./dev bench presence; one line of JSON", "belfry_presence_bench");
  options.AddOptions(app);
  app.add_option("--topic", options.topic)->required();
  app.add_option("--servers", options.servers, "among which the members are divided (20)");
  CLI11_PARSE(app, argc, argv);
  bench::Require(options.servers != 0 && bench::kMembers % options.servers == 0,
                 "--servers must divide 10,000");
  const bool members = options.load == "members";
  const bool ours = options.system == "belfry";
  bench::Require((members || options.load == "requests") &&
                     (ours || options.system == (members ? "redis" : "nats")),
                 "no such load for that system; see bench/presence_main.cc");
  bench::ResultObject result;
  if (members) {
    (ours ? bench::BelfryMembers : bench::RedisMembers)(options, result);
  } else {
    (ours ? bench::BelfryRequests : bench::NatsRequests)(options, result);
  }
  std::puts(result.Text().c_str());
  return 0;
}
