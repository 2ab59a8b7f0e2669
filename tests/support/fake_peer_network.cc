// SPDX-License-Identifier: Apache-2.0
#include "tests/support/fake_peer_network.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <optional>

#include "tests/support/chain_text.h"

namespace belfry::test {
namespace {

using cluster::PeerConnectionHandler;
using cluster::PeerStream;

constexpr Duration kDeadAfter = std::chrono::seconds(3);
constexpr size_t kHighWaterBytes = 256 << 10;

size_t Index(PeerStream stream) { return static_cast<size_t>(stream); }

}  // namespace

// One connection: for each of its two ends what is under way to it.
class FakePeerNetwork::Wire {
 public:
  struct Side {
    std::string host;
    End* end = nullptr;
    PeerConnectionHandler* handler = nullptr;
    std::array<std::deque<std::string>, cluster::kPeerStreams> coming;
    std::array<size_t, cluster::kPeerStreams> coming_bytes{};
    std::array<bool, cluster::kPeerStreams> paused{};
    // Something on the way to it is lost for good, and what follows waits for that.
    bool stuck = false;
    // The other end has closed it with this, behind what is under way.
    std::optional<Status> closing;
  };

  Side& operator[](size_t end) { return sides_[end]; }
  void Tell(size_t end, const Status& how) {
    if (PeerConnectionHandler* const handler = std::exchange(sides_[end].handler, nullptr)) {
      handler->OnClosed(how);
    }
  }
  void Break(const Status& how) {
    over = true;
    for (size_t end : {0, 1}) Tell(end, how);
  }

  bool accepted = false;
  bool over = false;
  std::optional<Instant> silent_since;

 private:
  std::array<Side, 2> sides_;
};

class FakePeerNetwork::End final : public cluster::PeerConnection {
 public:
  End(FakePeerNetwork& network, std::shared_ptr<Wire> wire, size_t end)
      : network_(network), wire_(std::move(wire)), end_(end), address_(other().host) {
    own().end = this;
  }
  ~End() override {
    if (own().handler != nullptr) Close(Cancelled("the other end is gone"));
    own().end = nullptr;
  }

  void Start(PeerConnectionHandler& handler) override { own().handler = &handler; }
  rpc::ByteChain& StartMessage(PeerStream stream, size_t bytes) override {
    Collect();
    announced_ = {stream, bytes};
    return chain_;
  }
  bool writable(PeerStream stream) const override {
    const_cast<End*>(this)->Collect();
    return (*wire_)[1 - end_].coming_bytes[Index(stream)] < kHighWaterBytes;
  }
  void Flush() override { Collect(); }
  void SetReading(PeerStream stream, bool reading) override {
    own().paused[Index(stream)] = !reading;
  }
  void Close(const Status& why) override {
    Collect();
    own().handler = nullptr;
    if (end_ == 0) {
      // What the dialling end had sent does not matter any more.
      wire_->Break(Cancelled(MessageOf(why)));
    } else if (!other().closing) {
      other().closing = why;
    }
  }
  const std::string& address() const override { return address_; }
  Duration round_trip() const override { return std::chrono::milliseconds(1); }

  // What was written since is under way now.
  void Collect() {
    if (!announced_) return;
    const auto [stream, size] = *std::exchange(announced_, std::nullopt);
    EXPECT_EQ(chain_.size(), size) << "a message is not as long as it was announced";
    std::string bytes = TakeText(chain_);
    if (wire_->over) return;
    if (stream == PeerStream::kRecords) network_.records_bytes_[own().host] += bytes.size();
    other().coming_bytes[Index(stream)] += bytes.size();
    other().coming[Index(stream)].push_back(std::move(bytes));
  }

 private:
  Wire::Side& own() { return (*wire_)[end_]; }
  Wire::Side& other() { return (*wire_)[1 - end_]; }

  FakePeerNetwork& network_;
  const std::shared_ptr<Wire> wire_;
  const size_t end_;
  const std::string address_;
  rpc::ByteChain chain_;
  std::optional<std::pair<PeerStream, size_t>> announced_;
};

class FakePeerNetwork::Dialer final : public cluster::PeerDialer {
 public:
  Dialer(FakePeerNetwork& network, std::string host) : network_(network), host_(std::move(host)) {}
  std::unique_ptr<cluster::PeerConnection> Dial(const std::string& address) override {
    auto wire = std::make_shared<Wire>();
    (*wire)[0].host = host_;
    (*wire)[1].host = address;
    network_.wires_.push_back(wire);
    return std::make_unique<End>(network_, wire, 0);
  }

 private:
  FakePeerNetwork& network_;
  const std::string host_;
};

FakePeerNetwork::~FakePeerNetwork() = default;

std::unique_ptr<cluster::PeerDialer> FakePeerNetwork::AddHost(const std::string& address,
                                                              Accept accept) {
  hosts_[address] = std::move(accept);
  return std::make_unique<Dialer>(*this, address);
}

std::vector<std::shared_ptr<FakePeerNetwork::Wire>> FakePeerNetwork::Wires() {
  std::erase_if(wires_, [](const auto& wire) { return wire->over; });
  return wires_;
}

void FakePeerNetwork::RemoveHost(const std::string& address) {
  hosts_.erase(address);
  for (const auto& wire : Wires()) {
    for (size_t end : {0, 1}) {
      if ((*wire)[end].host != address) continue;
      (*wire)[end].handler = nullptr;
      wire->Break(Unavailable("connection reset"));
    }
  }
}

void FakePeerNetwork::CloseHost(const std::string& address) {
  for (const auto& wire : Wires()) {
    Wire::Side& other = (*wire)[1];
    if ((*wire)[0].host != address || IsCut(address, other.host) || other.stuck) continue;
    (*wire)[0].handler = nullptr;
    for (const std::string& frame : std::exchange(other.coming[Index(PeerStream::kControl)], {})) {
      if (other.handler != nullptr) other.handler->OnMessage(PeerStream::kControl, frame);
    }
    wire->Break(MakeStatus(cluster::kClosedInOrder, "the client closed the connection"));
  }
}

void FakePeerNetwork::Break(const std::string& a, const std::string& b) {
  for (const auto& wire : Wires()) {
    const std::pair hosts{(*wire)[0].host, (*wire)[1].host};
    if (hosts == std::pair{a, b} || hosts == std::pair{b, a}) {
      wire->Break(Unavailable("connection reset"));
    }
  }
}

bool FakePeerNetwork::Deliver() {
  bool any = false;
  for (size_t stream = 0; stream < cluster::kPeerStreams; ++stream) {
    any = Deliver(static_cast<PeerStream>(stream)) || any;
  }
  return any;
}

bool FakePeerNetwork::Deliver(PeerStream stream, const std::string& from, const std::string& to) {
  bool moved = false;
  for (const auto& wire : Wires()) {
    Wire::Side& dialler = (*wire)[0];
    Wire::Side& answerer = (*wire)[1];
    if (!from.empty() && std::minmax(from, to) != std::minmax(dialler.host, answerer.host)) continue;
    const bool cut = IsCut(dialler.host, answerer.host) || IsCut(answerer.host, dialler.host) ||
                     dialler.stuck || answerer.stuck;
    if (!cut) {
      wire->silent_since.reset();
    } else if (!wire->silent_since) {
      wire->silent_since = clock_.Now();
    } else if (clock_.Now() - *wire->silent_since >= kDeadAfter) {
      wire->Break(Unavailable("no answer to PING"));
      moved = true;
      continue;
    }
    if (!wire->accepted) {
      if (cut) continue;
      const auto host = hosts_.find(answerer.host);
      moved = true;
      if (host == hosts_.end()) {
        wire->Break(NotFound("connection refused"));
        continue;
      }
      if (bars_.contains({dialler.host, answerer.host})) {
        wire->Break(Unavailable("no route to host"));
        continue;
      }
      wire->accepted = true;
      host->second(std::make_unique<End>(*this, wire, 1));
    }
    for (size_t end : {0, 1}) {
      if ((*wire)[end].end != nullptr) (*wire)[end].end->Collect();
    }
    // What the ends answer meanwhile is for the next time.
    const std::array counts{dialler.coming[Index(stream)].size(),
                            answerer.coming[Index(stream)].size()};
    for (size_t end : {0, 1}) {
      Wire::Side& side = (*wire)[end];
      if (IsCut((*wire)[1 - end].host, side.host) || side.host == from) continue;
      auto& coming = side.coming[Index(stream)];
      for (size_t left = counts[end]; left > 0 && !wire->over; --left) {
        side.stuck = side.stuck || IsLost((*wire)[1 - end].host, coming.front());
        if (side.paused[Index(stream)] || side.stuck) break;
        const std::string message = std::move(coming.front());
        coming.pop_front();
        side.coming_bytes[Index(stream)] -= message.size();
        if (side.handler != nullptr) side.handler->OnMessage(stream, message);
        moved = true;
      }
      const bool drained = std::all_of(side.coming.begin(), side.coming.end(),
                                       [](const auto& stream) { return stream.empty(); });
      if (side.closing && drained && !wire->over) {
        wire->over = true;
        wire->Tell(end, *side.closing);
        moved = true;
      }
    }
  }
  return moved;
}

size_t FakePeerNetwork::records_bytes_sent(const std::string& from) const {
  const auto found = records_bytes_.find(from);
  return found == records_bytes_.end() ? 0 : found->second;
}

}  // namespace belfry::test
