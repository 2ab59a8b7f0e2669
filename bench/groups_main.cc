// SPDX-License-Identifier: Apache-2.0
//
// The load of `./dev bench groups`. Prints one line of JSON.
//
//     work     10 workers, each with a connection of its own, work off stored messages of 128 bytes
//              and acknowledge each. Each system takes and acknowledges in batches where it can.
//     topics   belfry: 10,000 messages a second to 100 topics, in a group that has --topics.
//     killed   belfry: from kill -9 of a worker until another one has its message.
#include <amqp.h>
#include <amqp_tcp_socket.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <future>
#include <map>
#include <thread>

#include "bench/load/result_json.h"
#include "bench/small_load.h"

namespace belfry::bench {
namespace {

constexpr int kWorkers = 10;
constexpr int kBatch = 500;
constexpr std::string_view kGroupName = "bench";
const std::string kJob(128, 'x');

struct GroupLoad : SmallLoad {
  uint64_t messages = 0;
  uint64_t topics = 100;
  std::atomic<uint64_t> done{0};
  std::atomic<bool> stopped{false};
};

// From the first message that is done to the last one, or for --seconds.
void MeasureWork(GroupLoad& load, ResultObject& result) {
  const auto pause = [] { std::this_thread::sleep_for(std::chrono::milliseconds(1)); };
  for (const auto end = Steady::now() + kPatience; load.done == 0; pause()) {
    Require(Steady::now() < end, "the workers get no message");
  }
  const uint64_t first = load.done;
  const auto began = Steady::now();
  const double cpu = ScheduledSeconds(load.server_pid);
  for (const auto end = load.End(); load.done < load.messages && Steady::now() < end;) pause();
  const double seconds = Since(began);
  result.Decimal("deliveries_per_s", PerSecond(load.done - first, seconds), 0);
  result.Decimal("seconds", seconds, 4);
  result.Decimal("broker_cpu_s", ScheduledSeconds(load.server_pid) - cpu, 4);
  load.stopped = true;
}

void MeasureThreads(GroupLoad& load, void (*work)(GroupLoad&, int), ResultObject& result) {
  std::vector<std::jthread> workers;
  workers.reserve(kWorkers);
  for (int worker = 0; worker < kWorkers; ++worker)
    workers.emplace_back(work, std::ref(load), worker);
  MeasureWork(load, result);
}

// ---- Belfry

void Store(Client& client, uint64_t messages, uint64_t topics) {
  for (uint64_t i = 0; i < messages; ++i) {
    client.Publish("jobs." + std::to_string(i % topics), kJob, {}, nullptr);
  }
  Require(client.Flush(kPatience) && client.stats().outcomes_failed == 0, "a publish failed");
}

struct BelfryWorkers {
  explicit BelfryWorkers(GroupLoad& load) {
    while (clients.size() < kWorkers) clients.push_back(ConnectBelfry(load));
    for (const auto& client : clients) {
      workers.push_back(client->Work(kGroupName, "jobs.>", [&](const Message&) { ++load.done; }));
    }
  }
  std::vector<std::unique_ptr<Client>> clients;
  std::vector<Worker> workers;
};

void BelfryWork(GroupLoad& load, ResultObject& result) {
  Store(*ConnectBelfry(load), load.messages, 1);
  const BelfryWorkers workers(load);
  MeasureWork(load, result);
}

void BelfryTopics(GroupLoad& load, ResultObject& result) {
  constexpr uint64_t kBusy = 100;
  const auto publisher = ConnectBelfry(load);
  Store(*publisher, load.topics, load.topics);
  const BelfryWorkers workers(load);
  const auto run_until = [&](Steady::time_point end) {
    for (auto next = Steady::now(); Steady::now() < end;) {
      Store(*publisher, kBusy, kBusy);
      std::this_thread::sleep_until(next += std::chrono::milliseconds(10));
    }
  };
  do {
    run_until(Steady::now() + std::chrono::seconds(1));
  } while (load.done + 1000 < publisher->stats().published);
  const uint64_t first = load.done;
  const auto began = Steady::now();
  const double cpu = ScheduledSeconds(load.server_pid);
  run_until(load.End());
  result.Decimal("deliveries_per_s", PerSecond(load.done - first, Since(began)), 0);
  result.Decimal("seconds", Since(began), 4);
  result.Decimal("broker_cpu_s", ScheduledSeconds(load.server_pid) - cpu, 4);
}

void BelfryKilled(GroupLoad& load, ResultObject& result) {
  int at_work[2];
  Require(pipe(at_work) == 0, "cannot make a pipe");
  const pid_t victim = fork();
  Require(victim >= 0, "cannot start a worker");
  if (victim == 0) {
    const auto client = ConnectBelfry(load);
    Store(*client, 1, 1);
    const Worker worker = client->Work(kGroupName, "jobs.>", [&](const Message&) {
      close(at_work[1]);
      std::this_thread::sleep_for(kPatience);
    });
    std::this_thread::sleep_for(kPatience);
    std::_Exit(1);
  }
  close(at_work[1]);
  char nothing = 0;
  Require(read(at_work[0], &nothing, 1) == 0, "cannot wait for the worker");
  std::promise<void> again;
  const auto client = ConnectBelfry(load);
  const Worker worker =
      client->Work(kGroupName, "jobs.>", [&](const Message&) { again.set_value(); });
  Require(worker.WaitUntilConfirmed(kPatience), "cannot join the group");
  const auto began = Steady::now();
  kill(victim, SIGKILL);
  waitpid(victim, nullptr, 0);
  Require(again.get_future().wait_for(2 * kPatience) == std::future_status::ready,
          "the message does not come again");
  result.Decimal("ms", 1000 * Since(began), 1);
}

// ---- Redis streams

void RedisWorker(GroupLoad& load, int number) {
  const Address address = AddressOf(load);
  redisContext* const redis = redisConnect(address.host.c_str(), address.port);
  while (!load.stopped) {
    const Reply read(static_cast<redisReply*>(redisCommand(
        redis, "XREADGROUP GROUP bench w%d COUNT %d BLOCK 50 STREAMS jobs >", number, kBatch)));
    Require(read != nullptr && read->type != REDIS_REPLY_ERROR, "XREADGROUP failed");
    if (read->elements == 0) continue;
    const redisReply& entries = *read->element[0]->element[1];
    std::vector<const char*> words = {"XACK", "jobs", "bench"};
    for (size_t i = 0; i < entries.elements; ++i)
      words.push_back(entries.element[i]->element[0]->str);
    const Reply acknowledged(static_cast<redisReply*>(
        redisCommandArgv(redis, static_cast<int>(words.size()), words.data(), nullptr)));
    load.done += entries.elements;
  }
  redisFree(redis);
}

void RedisWork(GroupLoad& load, ResultObject& result) {
  const auto redis = ConnectRedis(load);
  Require(redis->Ask({"XGROUP", "CREATE", "jobs", kGroupName, "0", "MKSTREAM"}).ok(), "no group");
  for (uint64_t stored = 0; stored < load.messages; stored += kBatch) {
    for (int i = 0; i < kBatch; ++i) redis->Append({"XADD", "jobs", "*", "p", kJob});
    AwaitReplies(*redis, kBatch);
  }
  MeasureThreads(load, RedisWorker, result);
}

// ---- JetStream, a work queue in files

using JetStream = std::unique_ptr<jsCtx, decltype(&jsCtx_Destroy)>;

JetStream JetStreamOf(const NatsConnection& connection) {
  jsCtx* stream = nullptr;
  Require(natsConnection_JetStream(&stream, connection.get(), nullptr) == NATS_OK, "no JetStream");
  return {stream, jsCtx_Destroy};
}

void NatsWorker(GroupLoad& load, int /*number*/) {
  const NatsConnection connection = ConnectNats(load, /*send_at_once=*/false);
  const JetStream stream = JetStreamOf(connection);
  natsSubscription* pull = nullptr;
  Require(
      js_PullSubscribe(&pull, stream.get(), "jobs", "bench", nullptr, nullptr, nullptr) == NATS_OK,
      "cannot pull");
  while (!load.stopped) {
    natsMsgList messages{};
    natsSubscription_Fetch(&messages, pull, kBatch, 1000, nullptr);
    for (int i = 0; i < messages.Count; ++i) natsMsg_Ack(messages.Msgs[i], nullptr);
    load.done += static_cast<uint64_t>(messages.Count);
    natsMsgList_Destroy(&messages);
  }
  natsConnection_Close(connection.get());
  natsSubscription_Destroy(pull);
}

void NatsWork(GroupLoad& load, ResultObject& result) {
  const NatsConnection connection = ConnectNats(load, /*send_at_once=*/false);
  const JetStream stream = JetStreamOf(connection);
  jsStreamConfig queue;
  jsStreamConfig_Init(&queue);
  queue.Name = "jobs";
  queue.Retention = js_WorkQueuePolicy;
  Require(js_AddStream(nullptr, stream.get(), &queue, nullptr, nullptr) == NATS_OK, "no stream");
  for (uint64_t stored = 0; stored < load.messages; stored += kBatch) {
    for (int i = 0; i < kBatch; ++i) {
      js_PublishAsync(stream.get(), "jobs", kJob.data(), static_cast<int>(kJob.size()), nullptr);
    }
    Require(js_PublishAsyncComplete(stream.get(), nullptr) == NATS_OK, "a publish failed");
  }
  jsConsumerConfig consumer;
  jsConsumerConfig_Init(&consumer);
  consumer.Durable = "bench";
  consumer.AckPolicy = js_AckExplicit;
  consumer.MaxAckPending = 20'000;
  Require(js_AddConsumer(nullptr, stream.get(), "jobs", &consumer, nullptr, nullptr) == NATS_OK,
          "no consumer");
  MeasureThreads(load, NatsWorker, result);
}

// ---- RabbitMQ, a quorum queue

using Amqp = std::unique_ptr<amqp_connection_state_t_, decltype(&amqp_destroy_connection)>;

Amqp ConnectAmqp(const GroupLoad& load) {
  const Address address = AddressOf(load);
  Amqp amqp(amqp_new_connection(), amqp_destroy_connection);
  Require(
      amqp_socket_open(amqp_tcp_socket_new(amqp.get()), address.host.c_str(), address.port) == 0 &&
          amqp_login(amqp.get(), "/", 0, 131072, 0, AMQP_SASL_METHOD_PLAIN, "guest", "guest")
                  .reply_type == AMQP_RESPONSE_NORMAL &&
          amqp_channel_open(amqp.get(), 1) != nullptr,
      "cannot reach RabbitMQ");
  return amqp;
}

void RabbitWorker(GroupLoad& load, int /*number*/) {
  constexpr uint64_t kAcknowledgeEvery = 100;
  const Amqp amqp = ConnectAmqp(load);
  amqp_basic_qos(amqp.get(), 1, 0, kBatch, 0);
  amqp_basic_consume(amqp.get(), 1, amqp_cstring_bytes("jobs"), amqp_empty_bytes, 0, 0, 0,
                     amqp_empty_table);
  while (!load.stopped) {
    timeval patience{0, 50'000};
    amqp_envelope_t envelope;
    amqp_maybe_release_buffers(amqp.get());
    if (amqp_consume_message(amqp.get(), &envelope, &patience, 0).reply_type !=
        AMQP_RESPONSE_NORMAL) {
      continue;
    }
    if (envelope.delivery_tag % kAcknowledgeEvery == 0) {
      amqp_basic_ack(amqp.get(), 1, envelope.delivery_tag, /*multiple=*/1);
    }
    amqp_destroy_envelope(&envelope);
    ++load.done;
  }
}

void RabbitWork(GroupLoad& load, ResultObject& result) {
  const Amqp amqp = ConnectAmqp(load);
  amqp_table_entry_t quorum{amqp_cstring_bytes("x-queue-type"), {}};
  quorum.value.kind = AMQP_FIELD_KIND_UTF8;
  quorum.value.value.bytes = amqp_cstring_bytes("quorum");
  const auto stored = [&] {
    const amqp_queue_declare_ok_t* const queue =
        amqp_queue_declare(amqp.get(), 1, amqp_cstring_bytes("jobs"), 0, 1, 0, 0, {1, &quorum});
    Require(queue != nullptr, "no quorum queue");
    return queue == nullptr ? 0 : queue->message_count;
  };
  stored();
  for (uint64_t i = 0; i < load.messages; ++i) {
    amqp_basic_publish(amqp.get(), 1, amqp_empty_bytes, amqp_cstring_bytes("jobs"), 0, 0, nullptr,
                       amqp_cstring_bytes(kJob.c_str()));
  }
  while (stored() < load.messages) std::this_thread::sleep_for(std::chrono::milliseconds(100));
  MeasureThreads(load, RabbitWorker, result);
}

}  // namespace
}  // namespace belfry::bench

int main(int argc, char** argv) {
  namespace bench = belfry::bench;
  const std::map<std::string, void (*)(bench::GroupLoad&, bench::ResultObject&)> loads = {
      {"work belfry", bench::BelfryWork},     {"work redis", bench::RedisWork},
      {"work nats", bench::NatsWork},         {"work rabbitmq", bench::RabbitWork},
      {"topics belfry", bench::BelfryTopics}, {"killed belfry", bench::BelfryKilled}};
  bench::GroupLoad load;
  CLI::App app("The load of ./dev bench groups; one line of JSON", "belfry_groups_bench");
  load.AddOptions(app);
  app.add_option("--messages", load.messages, "how many are stored first, for work");
  app.add_option("--topics", load.topics, "how many the group has, for topics (100)");
  CLI11_PARSE(app, argc, argv);
  const auto chosen = loads.find(load.load + " " + load.system);
  bench::Require(chosen != loads.end(), "no such load for that system; see bench/groups_main.cc");
  bench::ResultObject result;
  chosen->second(load, result);
  std::puts(result.Text().c_str());
  return 0;
}
