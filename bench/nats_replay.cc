// SPDX-License-Identifier: Apache-2.0
#include "bench/nats_replay.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <thread>
#include <utility>

#include "bench/nats_connect.h"
#include "common/check.h"

namespace belfry::bench {
namespace {

// Far more than its threads need to end.
constexpr Duration kClosePatience = std::chrono::seconds(30);

struct DestroyJetStream {
  void operator()(jsCtx* stream) const { jsCtx_Destroy(stream); }
};
using JetStream = std::unique_ptr<jsCtx, DestroyJetStream>;

StatusOr<JetStream> JetStreamOf(natsConnection* connection, jsOptions& options) {
  jsCtx* made = nullptr;
  const natsStatus status = natsConnection_JetStream(&made, connection, &options);
  if (status != NATS_OK) return NatsRefused("use JetStream", status);
  return JetStream(made);
}

jsOptions OptionsFor(Duration patience) {
  jsOptions options;
  jsOptions_Init(&options);
  options.Wait = NatsMillis(patience);
  return options;
}

}  // namespace

class NatsReplaySystem::Wire final : public DurableWire {
 public:
  Wire(const ReplayPlan& plan, Settlements& settlements)
      : settlements_(settlements), one_at_a_time_(plan.Window() == 1) {
    for (uint32_t topic = 0; topic < plan.load().topics; ++topic) {
      topics_.push_back(plan.TopicName(topic));
    }
  }

  Status Start(const std::string& server, Duration patience) {
    NatsOptions connecting = NatsOptionsFor(server, patience);
    // Otherwise cnats holds each message for a millisecond.
    if (connecting != nullptr) natsOptions_SetSendAsap(connecting.get(), one_at_a_time_);
    auto connection = OpenNats(server, std::move(connecting));
    if (!connection.ok()) return connection.status();
    connection_ = *std::move(connection);
    jsOptions options = OptionsFor(patience);
    options.PublishAsync.AckHandler = OnAck;
    options.PublishAsync.AckHandlerClosure = this;
    auto stream = JetStreamOf(connection_.get(), options);
    if (!stream.ok()) return stream.status();
    stream_ = *std::move(stream);
    return Status();
  }

  void Publish(uint32_t topic, uint64_t, std::string_view payload) override {
    const natsStatus status = js_PublishAsync(stream_.get(), topics_[topic].c_str(), payload.data(),
                                              static_cast<int>(payload.size()), nullptr);
    // OnAck is not called for it.
    if (status != NATS_OK) settlements_.Refuse("NATS: cannot publish; look at its log");
  }

  // The library flushes by itself.
  void Await(uint64_t settled) override { settlements_.Await(settled, kAwaitStep); }

 private:
  static void OnAck(jsCtx*, natsMsg* message, jsPubAck* ack, jsPubAckErr*, void* self) {
    const auto mark =
        ReadMark({natsMsg_GetData(message), static_cast<size_t>(natsMsg_GetDataLength(message))});
    natsMsg_Destroy(message);
    static_cast<Wire*>(self)->settlements_.Settle(mark->number,
                                                  ack ? Settled::kOk : Settled::kFailed);
  }

  Settlements& settlements_;
  const bool one_at_a_time_;
  std::vector<std::string> topics_;
  NatsConnection connection_;
  JetStream stream_;
};

class NatsReplaySystem::Listener {
 public:
  Status Start(const std::string& server, Duration patience) {
    auto connection = OpenNats(server, NatsOptionsFor(server, patience));
    if (!connection.ok()) return connection.status();
    connection_ = *std::move(connection);
    jsOptions options = OptionsFor(patience);
    auto stream = JetStreamOf(connection_.get(), options);
    if (!stream.ok()) return stream.status();
    stream_ = *std::move(stream);
    return Status();
  }

  Status Read(const std::string& topic, const std::string& stream, ReadTally& tally) {
    tally_ = &tally;
    jsSubOptions options;
    jsSubOptions_Init(&options);
    options.Stream = stream.c_str();
    options.Ordered = true;
    const natsStatus status = js_Subscribe(&subscription_, stream_.get(), topic.c_str(), OnMessage,
                                           this, nullptr, &options, nullptr);
    return status == NATS_OK ? Status() : NatsRefused("read the stream", status);
  }

  // Callbacks may still run afterwards, until the library is closed.
  void End() {
    ending_ = true;
    natsSubscription_Destroy(std::exchange(subscription_, nullptr));
    stream_.reset();
    connection_.reset();
  }

 private:
  static void OnMessage(natsConnection*, natsSubscription*, natsMsg* message, void* self) {
    auto* const listener = static_cast<Listener*>(self);
    if (!listener->ending_) {
      listener->tally_->Take(
          {natsMsg_GetData(message), static_cast<size_t>(natsMsg_GetDataLength(message))});
    }
    natsMsg_Destroy(message);
  }

  ReadTally* tally_ = nullptr;
  std::atomic<bool> ending_{false};
  NatsConnection connection_;
  JetStream stream_;
  natsSubscription* subscription_ = nullptr;
};

NatsReplaySystem::NatsReplaySystem(std::string server, int replicas,
                                   std::function<std::optional<double>()> cpu_seconds)
    : server_(std::move(server)), replicas_(replicas), cpu_seconds_(std::move(cpu_seconds)) {
  BELFRY_CHECK(nats_Open(-1) == NATS_OK);
  nats_SetMessageDeliveryPoolSize(
      static_cast<int>(std::max(1u, std::thread::hardware_concurrency())));
}

NatsReplaySystem::~NatsReplaySystem() { Disconnect(); }

Status NatsReplaySystem::AddStream(const ReplayPlan& plan, Duration patience) {
  auto connection = OpenNats(server_, NatsOptionsFor(server_, patience));
  if (!connection.ok()) return connection.status();
  jsOptions options = OptionsFor(patience);
  auto stream = JetStreamOf(connection->get(), options);
  if (!stream.ok()) return stream.status();
  const std::string subject = plan.load().topics == 1 ? plan.name() : plan.name() + ".*";
  const char* subjects[] = {subject.c_str()};
  jsStreamConfig settings;
  jsStreamConfig_Init(&settings);
  settings.Name = stream_.c_str();
  settings.Subjects = subjects;
  settings.SubjectsLen = 1;
  settings.Storage = js_FileStorage;
  settings.Replicas = replicas_;
  const natsStatus status = js_AddStream(nullptr, stream->get(), &settings, nullptr, nullptr);
  return status == NATS_OK ? Status() : NatsRefused("make a stream", status);
}

Status NatsReplaySystem::Connect(const ReplayPlan& plan, const AllSettlements& settlements,
                                 Duration patience) {
  topic_ = plan.name();
  // Dots are for topics only.
  stream_ = topic_;
  std::replace(stream_.begin(), stream_.end(), '.', '_');
  if (plan.load().publishers > 0) {
    if (Status added = AddStream(plan, patience); !added.ok()) return added;
  }
  for (uint32_t i = 0; i < plan.load().publishers; ++i) {
    wires_.push_back(std::make_unique<Wire>(plan, *settlements[i]));
    if (Status started = wires_.back()->Start(server_, patience); !started.ok()) return started;
  }
  for (uint32_t i = 0; i < plan.load().readers; ++i) {
    readers_.push_back(std::make_unique<Listener>());
    if (Status started = readers_.back()->Start(server_, patience); !started.ok()) return started;
  }
  return Status();
}

DurableWire& NatsReplaySystem::PublisherWire(uint32_t index) { return *wires_[index]; }

Status NatsReplaySystem::StartReading(const ReadTallies& tallies) {
  for (size_t i = 0; i < readers_.size(); ++i) {
    if (Status read = readers_[i]->Read(topic_, stream_, *tallies[i]); !read.ok()) return read;
  }
  return Status();
}

void NatsReplaySystem::Disconnect() {
  if (!std::exchange(open_, false)) return;
  for (const auto& reader : readers_) reader->End();
  wires_.clear();
  // Only now no callback uses the readers and their tallies any more.
  BELFRY_CHECK(nats_CloseAndWait(NatsMillis(kClosePatience)) == NATS_OK);
  readers_.clear();
}

}  // namespace belfry::bench
