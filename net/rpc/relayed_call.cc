// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/relayed_call.h"

#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "net/reactor/turn_end.h"

namespace belfry::rpc {
namespace {

class NearEnd;
class FarEnd;

// Posts work to either end. The work is dropped if that end is gone when the post arrives.
class Relay : public std::enable_shared_from_this<Relay> {
 public:
  Relay(reactor::Reactor& near_reactor, reactor::Reactor& far_reactor)
      : near_reactor_(near_reactor), far_reactor_(far_reactor) {}

  void ToNear(std::function<void(NearEnd&)> work) {
    near_reactor_.Post([self = shared_from_this(), work = std::move(work)] {
      if (self->near != nullptr) work(*self->near);
    });
  }
  void ToFar(std::function<void(FarEnd&)> work) {
    far_reactor_.Post([self = shared_from_this(), work = std::move(work)] {
      // Hold a reference, because FarEnd::Close resets `far`.
      if (const std::shared_ptr<FarEnd> end = self->far) work(*end);
    });
  }

  // Each pointer is used only on the reactor of its end.
  NearEnd* near = nullptr;
  std::shared_ptr<FarEnd> far;

 private:
  reactor::Reactor& near_reactor_;
  reactor::Reactor& far_reactor_;
};

// The messages of one turn, concatenated.
struct RelayedMessages {
  std::string bytes{};
  std::vector<size_t> sizes{};
};

class NearEnd final : public CallHandler {
 public:
  NearEnd(Call& call, std::shared_ptr<Relay> relay) : call_(call), relay_(std::move(relay)) {
    relay_->near = this;
  }
  ~NearEnd() override { Close(Unavailable("the connection has ended")); }

  void OnMessage(std::string_view message) override;
  void OnHalfClose() override;
  void OnWritable() override;
  void OnClosed(const Status& how) override { Close(how); }

  Call& call() { return call_; }
  void Write(const RelayedMessages& messages);
  void OnTaken(size_t bytes);

 private:
  void Close(const Status& how);

  Call& call_;
  const std::shared_ptr<Relay> relay_;
  // The bytes that were posted to the far end, but have not reached its handler yet.
  size_t untaken_bytes_ = 0;
  // The bytes that were written to the call, but that the far end still counts as buffered.
  size_t unreported_bytes_ = 0;
};

// The overhead charged for each message, so that the number of empty messages is bounded too.
constexpr size_t kRelayedMessageBytes = 64;

class FarEnd final : public Call, private reactor::TurnEnd {
 public:
  FarEnd(Relay& relay, reactor::Reactor& reactor, PeerInfo peer, std::optional<Instant> deadline,
         rpc::Metadata metadata)
      : relay_(relay),
        reactor_(reactor),
        peer_(std::move(peer)),
        deadline_(deadline),
        metadata_(std::move(metadata)) {}

  const PeerInfo& peer() const override { return peer_; }
  void Identify(std::string principal, std::shared_ptr<const rights::Login> login) override {
    peer_.principal = principal;
    peer_.login = login;
    relay_.ToNear([principal, login](NearEnd& near) { near.call().Identify(principal, login); });
  }
  std::string_view Metadata(std::string_view lower_case_key) const override {
    return metadata_.Find(lower_case_key);
  }
  std::optional<Instant> deadline() const override { return deadline_; }
  reactor::Reactor& reactor() override { return reactor_; }
  ByteChain& StartMessage(size_t bytes) override;
  size_t buffered_bytes() const override { return buffered_bytes_; }
  bool writable() const override { return !finished_ && buffered_bytes_ < kHighWaterBytes; }
  void Finish(const Status& status) override;
  void PauseReading() override { paused_ = true; }
  void ResumeReading() override;
  bool sole_stream() const override { return false; }
  bool MoveTo(reactor::Reactor& /*target*/) override { return false; }

  void Start(const HandlerFactory& make_handler) { handler_ = make_handler(*this); }
  // A `message` of nullopt means that the client has half-closed.
  void Receive(std::optional<std::string> message);
  void OnWritten(size_t bytes);
  void Close(const Status& how);

 private:
  void OnTurnEnd() override;
  void TakeInput();

  Relay& relay_;
  reactor::Reactor& reactor_;
  PeerInfo peer_;
  const std::optional<Instant> deadline_;
  const rpc::Metadata metadata_;
  std::deque<std::optional<std::string>> input_;
  ByteChain output_;
  std::vector<size_t> output_sizes_;
  size_t buffered_bytes_ = 0;
  bool was_full_ = false;
  bool paused_ = false;
  bool finished_ = false;
  std::unique_ptr<CallHandler> handler_;
};

// ---- near

void NearEnd::OnMessage(std::string_view message) {
  untaken_bytes_ += message.size() + kRelayedMessageBytes;
  if (untaken_bytes_ >= kHighWaterBytes) call_.PauseReading();
  relay_->ToFar(
      [message = std::string(message)](FarEnd& far) mutable { far.Receive(std::move(message)); });
}

void NearEnd::OnHalfClose() {
  relay_->ToFar([](FarEnd& far) { far.Receive(std::nullopt); });
}

void NearEnd::OnTaken(size_t bytes) {
  untaken_bytes_ -= bytes;
  if (untaken_bytes_ < kHighWaterBytes) call_.ResumeReading();
}

void NearEnd::Write(const RelayedMessages& messages) {
  std::string_view rest = messages.bytes;
  for (const size_t size : messages.sizes) {
    call_.StartMessage(size).Append(rest.substr(0, size));
    rest.remove_prefix(size);
  }
  unreported_bytes_ += messages.bytes.size();
  if (call_.writable()) OnWritable();
}

void NearEnd::OnWritable() {
  const size_t bytes = std::exchange(unreported_bytes_, 0);
  if (bytes != 0) relay_->ToFar([bytes](FarEnd& far) { far.OnWritten(bytes); });
}

void NearEnd::Close(const Status& how) {
  if (std::exchange(relay_->near, nullptr) == nullptr) return;
  relay_->ToFar([how](FarEnd& far) { far.Close(how); });
}

// ---- far

ByteChain& FarEnd::StartMessage(size_t bytes) {
  if (finished_) {
    output_.Clear();
    return output_;
  }
  output_sizes_.push_back(bytes);
  buffered_bytes_ += bytes;
  was_full_ = was_full_ || !writable();
  reactor_.ScheduleTransmit(this);
  return output_;
}

void FarEnd::OnTurnEnd() {
  if (output_sizes_.empty()) return;
  RelayedMessages messages{output_.TakeAll(), std::exchange(output_sizes_, {})};
  relay_.ToNear([messages = std::move(messages)](NearEnd& near) { near.Write(messages); });
}

void FarEnd::Finish(const Status& status) {
  if (std::exchange(finished_, true)) return;
  OnTurnEnd();
  relay_.ToNear([status](NearEnd& near) { near.call().Finish(status); });
}

void FarEnd::OnWritten(size_t bytes) {
  buffered_bytes_ -= bytes;
  if (finished_ || buffered_bytes_ > kLowWaterBytes || !std::exchange(was_full_, false)) return;
  handler_->OnWritable();
}

void FarEnd::Receive(std::optional<std::string> message) {
  input_.push_back(std::move(message));
  TakeInput();
}

void FarEnd::ResumeReading() {
  // The handler is never called from inside a Call method.
  if (std::exchange(paused_, false)) relay_.ToFar([](FarEnd& far) { far.TakeInput(); });
}

void FarEnd::TakeInput() {
  size_t taken = 0;
  while (!input_.empty() && !paused_ && !finished_) {
    const std::optional<std::string> message = std::move(input_.front());
    input_.pop_front();
    // Other reactors may have acknowledged messages before the client sent this one.
    reactor_.CatchUp();
    if (finished_) break;
    if (message) taken += message->size() + kRelayedMessageBytes;
    message ? handler_->OnMessage(*message) : handler_->OnHalfClose();
  }
  if (taken != 0) relay_.ToNear([taken](NearEnd& near) { near.OnTaken(taken); });
}

void FarEnd::Close(const Status& how) {
  finished_ = true;
  handler_->OnClosed(how);
  handler_.reset();
  reactor_.CancelTransmit(this);
  relay_.far.reset();
}

}  // namespace

std::unique_ptr<CallHandler> RelayCall(Call& call, reactor::Reactor& target,
                                       HandlerFactory make_handler, Metadata metadata) {
  const auto relay = std::make_shared<Relay>(call.reactor(), target);
  target.Post([relay, &target, peer = call.peer(), deadline = call.deadline(),
               make_handler = std::move(make_handler), metadata = std::move(metadata)] {
    relay->far = std::make_shared<FarEnd>(*relay, target, peer, deadline, metadata);
    relay->far->Start(make_handler);
  });
  return std::make_unique<NearEnd>(call, relay);
}

}  // namespace belfry::rpc
