// SPDX-License-Identifier: Apache-2.0
//
// belfry_grpc_bench: a grpc++ client that publishes a batch, waits until all its subscribers have
// received it, and publishes the next. No server can therefore merge the writes of two batches.
// Prints one line of JSON.
#include <fmt/format.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <memory>
#include <string>

#include "belfry/v1/broker.pb.h"
#include "bench/grpc/calls.h"
#include "bench/process_cpu.h"

namespace belfry::bench {
namespace {

constexpr char kTopic[] = "bench.grpc";
constexpr size_t kPayloadBytes = 128;
constexpr double kWarmUpSeconds = 0.3;

struct Options {
  std::string server;
  pid_t server_pid = 0;
  double seconds = 3;
  int subscribers = 1;
  int batch = 1;
};

// Each stub has its own connection.
grpc::GenericStub Connect(const std::string& server) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  return grpc::GenericStub(
      grpc::CreateCustomChannel(server, grpc::InsecureChannelCredentials(), arguments));
}

class Load {
 public:
  struct Totals {
    double seconds = 0;
    uint64_t deliveries = 0;
    uint64_t responses = 0;
  };

  explicit Load(const Options& options) : options_(options), publisher_(Connect(options.server)) {
    v1::PublishRequest request;
    for (int i = 0; i < options.batch; ++i) {
      v1::Publish& publish = *request.add_messages();
      publish.set_topic(kTopic);
      publish.set_payload(std::string(kPayloadBytes, 'x'));
    }
    request_ = Serialize(request);
    for (int i = 0; i < options.subscribers; ++i) Subscribe();
    for (Stream& stream : streams_) stream.call->Read(&stream.bytes, &stream);
  }

  Totals Run(double seconds) {
    Totals totals;
    for (const auto begun = std::chrono::steady_clock::now(); totals.seconds < seconds;) {
      PublishAndReceive(totals);
      totals.seconds =
          std::chrono::duration<double>(std::chrono::steady_clock::now() - begun).count();
    }
    return totals;
  }

 private:
  struct Stream {
    grpc::ClientContext context;
    std::unique_ptr<grpc::GenericClientAsyncReaderWriter> call;
    grpc::ByteBuffer bytes;
  };

  void* NextTag() {
    void* tag = nullptr;
    bool ok = false;
    BELFRY_CHECK(queue_.Next(&tag, &ok) && ok);
    return tag;
  }

  void Subscribe() {
    Stream& stream = streams_.emplace_back();
    stream.call = Connect(options_.server).PrepareCall(&stream.context, kSubscribeMethod, &queue_);
    stream.call->StartCall(&stream);
    NextTag();
    v1::SubscribeRequest request;
    request.add_filters()->set_text(kTopic);
    stream.call->WriteLast(Serialize(request), {}, &stream);
    NextTag();
    stream.call->Read(&stream.bytes, &stream);
    NextTag();
    BELFRY_CHECK(Parse(stream.bytes, response_) && response_.has_subscribed());
  }

  void PublishAndReceive(Totals& totals) {
    grpc::ClientContext context;
    grpc::ByteBuffer result;
    grpc::Status status;
    const auto call = publisher_.PrepareUnaryCall(&context, kPublishMethod, request_, &queue_);
    call->StartCall();
    call->Finish(&result, &status, this);
    const uint64_t expected = totals.deliveries + streams_.size() * options_.batch;
    for (bool has_result = false; !has_result || totals.deliveries < expected;) {
      void* const tag = NextTag();
      if (tag == this) {
        BELFRY_CHECK(status.ok());
        has_result = true;
        continue;
      }
      Stream& stream = *static_cast<Stream*>(tag);
      BELFRY_CHECK(Parse(stream.bytes, response_) && !response_.has_gap());
      totals.deliveries += response_.batch().messages_size();
      totals.responses += response_.has_batch() ? 1 : 0;
      stream.call->Read(&stream.bytes, &stream);
    }
  }

  const Options options_;
  grpc::CompletionQueue queue_;
  grpc::GenericStub publisher_;
  grpc::ByteBuffer request_;
  std::deque<Stream> streams_;
  v1::SubscribeResponse response_;
};

[[noreturn]] void Measure(const Options& options) {
  Load load(options);
  load.Run(kWarmUpSeconds);
  const auto cpu_before = ProcessCpuSeconds(options.server_pid);
  const Load::Totals totals = load.Run(options.seconds);
  const auto cpu_after = ProcessCpuSeconds(options.server_pid);
  BELFRY_CHECK(cpu_before && cpu_after);
  const auto deliveries = static_cast<double>(totals.deliveries);
  fmt::print(R"({{"seconds":{},"deliveries_per_s":{},"messages_per_write":{},"broker_cpu_s":{}}})"
             "\n",
             totals.seconds, deliveries / totals.seconds,
             deliveries / static_cast<double>(totals.responses), *cpu_after - *cpu_before);
  // The reads that are still pending end with the process.
  std::_Exit(std::fflush(stdout) == 0 ? 0 : 1);
}

}  // namespace
}  // namespace belfry::bench

int main(int argc, char** argv) {
  belfry::bench::Options options;
  CLI::App app("The load of ./dev bench grpc");
  app.add_option("--server", options.server, "HOST:PORT")->required();
  app.add_option("--server-pid", options.server_pid, "whose CPU time is read")->required();
  app.add_option("--seconds", options.seconds, "how long to measure (3)");
  app.add_option("--subscribers", options.subscribers)->check(CLI::PositiveNumber);
  app.add_option("--batch", options.batch, "messages in each publish")->check(CLI::PositiveNumber);
  CLI11_PARSE(app, argc, argv);
  belfry::bench::Measure(options);
}
