// SPDX-License-Identifier: Apache-2.0
//
// Prints the messages of a wildcard with stock grpc++. After a lost connection it subscribes again,
// resumes replay topics at their positions, and reports where messages may be missing.
//
// usage: follow HOST:PORT WILDCARD [now|earliest]     the third word is the start in replay topics
#include <belfry/v1/broker.grpc.pb.h>
#include <grpcpp/grpcpp.h>

#include <chrono>
#include <iostream>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <utility>

namespace {

namespace v1 = belfry::v1;

std::shared_ptr<grpc::Channel> Connect(const std::string& address) {
  grpc::ChannelArguments options;
  // Detects a broker that stops answering, also while nobody publishes.
  options.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 5000);
  options.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 5000);
  options.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  // The first is the connect timeout, the second the longest pause between two attempts.
  options.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 5000);
  options.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 5000);
  // In gRPC 1.51, the library's own retry can hang during a restart of the broker.
  options.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), options);
}

// Builds the request of each Subscribe call from the events of the earlier calls.
class Progress {
 public:
  Progress(const std::string& wildcard, std::string start) : start_(std::move(start)) {
    v1::Filter& filter = *request_.add_filters();
    filter.set_kind(v1::FILTER_KIND_WILDCARD);
    filter.set_text(wildcard);
    request_.set_notices(true);
    if (start_ == "now") request_.mutable_start()->set_now(true);
    if (start_ == "earliest") request_.mutable_start()->set_earliest(true);
  }

  void Note(const v1::SubscribeResponse& event) {
    for (const v1::Run& run : event.batch().runs()) {
      positions_[run.topic()].set_epoch(run.epoch());
      positions_[run.topic()].set_offset(run.base_offset() + run.count());
    }
    if (event.has_attached()) positions_[event.attached().topic()] = event.attached().next();
    // A refusal has no position.
    if (event.has_subscribed() && !event.subscribed().has_error()) {
      subscribed_ = event.subscribed();
      // Live topics cannot be resumed, so the next call begins with a gap.
      if (subscribed_.live_too() || start_.empty()) request_.set_reconnected(true);
    }
  }

  v1::SubscribeRequest NextRequest() const {
    v1::SubscribeRequest request = request_;
    if (subscribed_.as_of().empty()) return request;
    v1::Resume& resume = *request.mutable_start()->mutable_resume();
    for (const auto& [topic, next] : positions_) {
      v1::TopicPosition& position = *resume.add_topics();
      position.set_topic(topic);
      *position.mutable_next() = next;
    }
    *resume.mutable_others_after() = subscribed_.as_of();
    resume.set_others_from_earliest(start_ != "now");
    return request;
  }

 private:
  const std::string start_;
  v1::SubscribeRequest request_;
  v1::SubscribeResult subscribed_;
  std::map<std::string, v1::Position> positions_;
};

void Print(const v1::SubscribeResponse& event) {
  for (const v1::Message& message : event.batch().messages()) {
    std::cout << message.topic() << ": " << message.payload() << "\n";
  }
  if (event.has_gap()) {
    const v1::Gap& gap = event.gap();
    const std::string missing =
        gap.count_known() ? std::to_string(gap.count()) + " messages are" : "messages may be";
    std::cout << "(" << missing << " missing: " << v1::GapCause_Name(gap.cause()) << ")\n";
  } else if (event.has_subscribed()) {
    std::cout << "(" << v1::Verdict_Name(event.subscribed().verdict()) << ")\n";
  } else if (event.has_notice()) {
    std::cout << "(" << event.notice().error().text() << ")\n";
  }
  std::cout.flush();
}

grpc::Status Subscribe(v1::Broker::Stub& broker, Progress& progress) {
  grpc::ClientContext context;
  const auto events = broker.Subscribe(&context, progress.NextRequest());
  for (v1::SubscribeResponse event; events->Read(&event);) {
    Print(event);
    progress.Note(event);
  }
  return events->Finish();
}

}  // namespace

int main(int argc, char** argv) {
  const std::string start = argc == 4 ? argv[3] : "";
  if (argc != 3 && start != "now" && start != "earliest") {
    std::cerr << "usage: follow HOST:PORT WILDCARD [now|earliest]\n";
    return 2;
  }
  const auto broker = v1::Broker::NewStub(Connect(argv[1]));
  Progress progress(argv[2], start);
  std::random_device random;
  for (;;) {
    const grpc::Status status = Subscribe(*broker, progress);
    if (!status.ok() && status.error_code() != grpc::StatusCode::UNAVAILABLE &&
        status.error_code() != grpc::StatusCode::RESOURCE_EXHAUSTED) {
      std::cerr << status.error_message() << "\n";
      return 1;
    }
    std::cout << "(" << status.error_message() << "; trying again)\n" << std::flush;
    // A random pause, because all other clients reconnect, too.
    std::this_thread::sleep_for(std::chrono::milliseconds(500 + random() % 1000));
  }
}
