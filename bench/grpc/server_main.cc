// SPDX-License-Identifier: Apache-2.0
//
// belfry_grpcpp_server PORT: the least that a fan-out server on grpc++ has to do, for comparison
// with the broker. It serves Publish and Subscribe of belfry.v1.Broker, and sends every message to
// every stream.
//
// It uses grpc++ in its cheapest way: one thread on a completion queue, without locks. Each publish
// is serialized once, and all streams share the bytes. It has no topics, limits, permissions or
// statistics, all of which the broker pays for.
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "belfry/v1/broker.pb.h"
#include "bench/grpc/calls.h"

namespace belfry::bench {
namespace {

class ServerCall;

struct Hub {
  grpc::AsyncGenericService service;
  std::unique_ptr<grpc::ServerCompletionQueue> queue;
  std::vector<ServerCall*> streams;
};

// Has at most one operation in the completion queue, and is its tag.
class ServerCall {
 public:
  explicit ServerCall(Hub& hub) : hub_(hub) {
    hub.service.RequestCall(&context_, &stream_, hub.queue.get(), hub.queue.get(), this);
  }
  ~ServerCall() {
    if (state_ == State::kStreaming) std::erase(hub_.streams, this);
  }

  bool is_new() const { return state_ == State::kNew; }

  // Its operation has succeeded. Returns false when the call is over.
  bool Proceed() {
    switch (state_) {
      case State::kNew:
        state_ = State::kReading;
        stream_.Read(&request_, this);
        return true;
      case State::kReading:
        context_.method() == kSubscribeMethod ? Subscribe() : Publish();
        return true;
      case State::kStreaming:
        unsent_.pop_front();
        if (!unsent_.empty()) stream_.Write(unsent_.front(), this);
        return true;
      default:
        return false;
    }
  }

 private:
  enum class State { kNew, kReading, kStreaming, kFinishing };

  void Subscribe() {
    state_ = State::kStreaming;
    hub_.streams.push_back(this);
    v1::SubscribeResponse response;
    response.mutable_subscribed();
    Send(Serialize(response));
  }

  void Publish() {
    state_ = State::kFinishing;
    google::protobuf::Arena arena;
    auto& request = *NewMessage<v1::PublishRequest>(arena);
    if (!Parse(request_, request)) {
      return stream_.Finish({grpc::StatusCode::INVALID_ARGUMENT, "not a PublishRequest"}, this);
    }
    auto& delivery = *NewMessage<v1::SubscribeResponse>(arena);
    auto& response = *NewMessage<v1::PublishResponse>(arena);
    for (v1::Publish& publish : *request.mutable_messages()) {
      v1::Message& message = *delivery.mutable_batch()->add_messages();
      message.mutable_topic()->swap(*publish.mutable_topic());
      message.mutable_payload()->swap(*publish.mutable_payload());
      response.add_outcomes();
    }
    const grpc::ByteBuffer bytes = Serialize(delivery);
    for (ServerCall* const stream : hub_.streams) stream->Send(bytes);
    stream_.WriteAndFinish(Serialize(response), {}, grpc::Status::OK, this);
  }

  void Send(const grpc::ByteBuffer& bytes) {
    unsent_.push_back(bytes);
    if (unsent_.size() == 1) stream_.Write(bytes, this);
  }

  Hub& hub_;
  grpc::GenericServerContext context_;
  grpc::GenericServerAsyncReaderWriter stream_{&context_};
  State state_ = State::kNew;
  grpc::ByteBuffer request_;
  // The first is being written.
  std::deque<grpc::ByteBuffer> unsent_;
};

int Serve(const std::string& port) {
  Hub hub;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:" + port, grpc::InsecureServerCredentials());
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  builder.AddChannelArgument(GRPC_ARG_MINIMAL_STACK, 1);
  builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
  builder.RegisterAsyncGenericService(&hub.service);
  hub.queue = builder.AddCompletionQueue();
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr) return 1;
  // The completion queue owns the calls.
  new ServerCall(hub);
  void* tag = nullptr;
  for (bool ok = false; hub.queue->Next(&tag, &ok);) {
    auto* const call = static_cast<ServerCall*>(tag);
    if (call->is_new()) new ServerCall(hub);
    if (!ok || !call->Proceed()) delete call;
  }
  return 0;
}

}  // namespace
}  // namespace belfry::bench

int main(int argc, char** argv) { return argc == 2 ? belfry::bench::Serve(argv[1]) : 2; }
