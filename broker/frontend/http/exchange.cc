// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/http/exchange.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

namespace belfry::frontend::http {
namespace {

constexpr std::string_view kEndOfHead = "\r\n\r\n";
// A client that has its answer has no reason to stay longer.
constexpr Duration kPartingTime = std::chrono::milliseconds(500);

}  // namespace

Exchange::Exchange(int fd, std::unique_ptr<rpc::Transport> transport, Instant now, Bounds bounds)
    : fd_(fd),
      transport_(std::move(transport)),
      bytes_in_max_(bounds.bytes_in),
      deadline_(now + bounds.time),
      awaits_(POLLIN) {}

Exchange::~Exchange() { close(fd_); }

void Exchange::Proceed(Instant now) {
  if (stage() == Stage::kGreeting) Greet();
  switch (stage()) {
    case Stage::kAsking:
      return Receive();
    case Stage::kAnswering:
      return Send(now);
    case Stage::kParting:
      return Discard();
    case Stage::kGreeting:
    case Stage::kAsked:
    case Stage::kOver:
      return;
  }
}

bool Exchange::IsDone(rpc::IoOutcome outcome) {
  switch (outcome) {
    case rpc::IoOutcome::kDone:
      return true;
    case rpc::IoOutcome::kWantRead:
      awaits_ = POLLIN;
      return false;
    case rpc::IoOutcome::kWantWrite:
      awaits_ = POLLOUT;
      return false;
    case rpc::IoOutcome::kEnd:
    case rpc::IoOutcome::kFailed:
      stage_ = Stage::kOver;
      return false;
  }
  return false;
}

void Exchange::Greet() {
  if (!IsDone(transport_->Handshake())) return;
  greeted_ = true;
  awaits_ = POLLIN;
  stage_ = Stage::kAsking;
}

std::string Exchange::TlsFailure() const { return greeted_ ? "" : transport_->Failure(); }

void Exchange::Receive() {
  char bytes[2048];
  do {
    const size_t room = std::min(sizeof(bytes), bytes_in_max_ - request_.size());
    const rpc::IoResult got = transport_->Read({bytes, room});
    if (!IsDone(got.outcome)) return;
    // The end may come in two parts.
    const size_t seen = request_.size() - std::min(request_.size(), kEndOfHead.size() - 1);
    request_.append(bytes, got.bytes);
    if (request_.find(kEndOfHead, seen) != std::string::npos) {
      stage_ = Stage::kAsked;
    } else if (request_.size() == bytes_in_max_) {
      stage_ = Stage::kOver;
    }
  } while (stage() == Stage::kAsking && transport_->HoldsInput());
}

void Exchange::Answer(const Answerer& answerer) {
  answerer(request_, answer_);
  awaits_ = POLLOUT;
  stage_.store(Stage::kAnswering, std::memory_order_release);
}

void Exchange::Send(Instant now) {
  while (!answer_.empty()) {
    if (!IsDone(transport_->Write(answer_).outcome)) return;
  }
  // The answer is complete. Closed at once, the kernel would discard what of it is under way if
  // something has come that was not read; so the client closes first.
  transport_->ShutdownWrite();
  deadline_ = std::min(deadline_, now + kPartingTime);
  awaits_ = POLLIN;
  stage_ = Stage::kParting;
}

void Exchange::Discard() {
  char bytes[2048];
  IsDone(transport_->Read(bytes).outcome);
}

}  // namespace belfry::frontend::http
