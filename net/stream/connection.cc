// SPDX-License-Identifier: Apache-2.0
#include "net/stream/connection.h"

#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <utility>

#include "net/reactor/host_port.h"
#include "net/stream/silent_peer.h"

namespace belfry::stream {
namespace {

constexpr Duration kHandshakeTime = std::chrono::seconds(5);
constexpr Duration kFarewellTime = std::chrono::seconds(1);
// For the last commands of a client that sends no more.
constexpr Duration kLastCommandsTime = std::chrono::seconds(10);
// The protocol has no heartbeat. redis-server leaves it to TCP, which takes 15 minutes.
constexpr Duration kSilence = std::chrono::seconds(60);
constexpr Duration kLookEvery = kSilence / 3;
// For a path that loses large packets: their bytes are sent again in smaller ones by then.
constexpr Duration kLostPacketsPatience = std::chrono::seconds(2);

}  // namespace

Connection::Connection(Host& host, int fd, std::unique_ptr<rpc::Transport> transport,
                       std::string peer_address)
    : host_(host),
      fd_(fd),
      transport_(std::move(transport)),
      path_(fd, peer_address, host.reactor().now()) {
  transport_->LimitPackets(path_.packet_bytes());
  peer_.loopback = reactor::IsOnThisMachine(peer_address);
  peer_.address = std::move(peer_address);
}

Connection::~Connection() {
  if (fd_ >= 0) close(fd_);
}

void Connection::Start() {
  seat_ = rpc::ConnectionSeat::Take(host_.reactor(), fd_, *this, this);
  // The kernel watches no more descriptors: nothing would ever come.
  if (seat_ == nullptr) return Close();
  LeaveBy(host_.reactor().now() + kHandshakeTime);
  Handshake();
}

void Connection::Handshake() {
  switch (transport_->Handshake()) {
    case rpc::IoOutcome::kDone:
      state_ = State::kOpen;
      until_.reset();
      peer_.principal = transport_->Principal();
      talk_ = host_.Open(*this);
      return AwaitInput();
    case rpc::IoOutcome::kWantRead:
      return seat_->WaitReadable();
    case rpc::IoOutcome::kWantWrite:
      return seat_->WaitWritable();
    case rpc::IoOutcome::kEnd:  // as a load balancer looks whether we are there
      return Close();
    case rpc::IoOutcome::kFailed:
      host_.OnTlsFailure(*this, transport_->Failure());
      return Close();
  }
}

// ---- in

void Connection::OnReadable() {
  const auto self = shared_from_this();  // Close lets go of us
  state_ == State::kHandshake ? Handshake() : Read();
}

void Connection::Read() {
  if (seat_->PostponesReading()) return;
  for (int number = 1;; ++number) {
    if (Holds() || input_ended_) return;
    const rpc::IoResult result = transport_->Read(host_.read_buffer());
    if (result.outcome != rpc::IoOutcome::kDone) {
      if (!Goes(result.outcome)) return;
      break;
    }
    // What comes after the last words is thrown away.
    host_.reactor().CatchUp();
    if (state_ == State::kOpen) {
      talk_->OnInput({host_.read_buffer().data(), result.bytes});
      HandOver();
    }
    if (!host_.reactor().ReadsAgain({number, result.bytes, host_.read_buffer().size()})) break;
  }
  if (!Holds()) AwaitInput();
}

bool Connection::Holds() {
  if (state_ != State::kOpen) return false;
  talk_->Continue();
  HandOver();
  return held_ = !talk_->reading();
}

void Connection::HandOver() {
  while (next_talk_ != nullptr) {
    talk_ = std::move(next_talk_);
    const std::string input = std::exchange(next_input_, {});
    if (!input.empty()) talk_->OnInput(input);
    if (input_ended_) talk_->EndInput();
  }
}

void Connection::AwaitInput() {
  transport_->HoldsInput() ? seat_->ReadNextTurn() : seat_->WaitReadable();
}

void Connection::ReadOn() {
  if (state_ != State::kOpen) return;
  if (!talk_->behind() && !(held_ && talk_->reading())) return;
  held_ = false;
  seat_->ReadNextTurn();
}

std::function<void()> Connection::AtHome(std::function<void()> then) {
  return [&reactor = host_.reactor(), asker = weak_from_this(), then = std::move(then)] {
    reactor.Post([asker, then] {
      const auto self = asker.lock();
      if (self != nullptr && self->talk_ != nullptr) then();
    });
  };
}

std::string Connection::OwnAddress() const {
  sockaddr_storage own = {};
  socklen_t size = sizeof(own);
  getsockname(fd_, reinterpret_cast<sockaddr*>(&own), &size);
  return reactor::HostPort::FromSockaddr(own).ToString();
}

bool Connection::Goes(rpc::IoOutcome outcome) {
  if (outcome == rpc::IoOutcome::kEnd || outcome == rpc::IoOutcome::kFailed) {
    state_ == State::kOpen ? EndInput(outcome == rpc::IoOutcome::kFailed) : Close();
    return false;
  }
  if (outcome == rpc::IoOutcome::kWantWrite) seat_->WaitWritable();
  return true;
}

void Connection::EndInput(bool gone) {
  const bool has_just_gone = gone && !std::exchange(gone_, true);
  if (gone_) output_.Clear();
  if (!std::exchange(input_ended_, true)) {
    LeaveBy(host_.reactor().now() + kLastCommandsTime);
    talk_->EndInput();
  }
  if (has_just_gone) talk_->OnGone();
  if (output_.empty() && talk_->ending()) return Close();
  if (!gone_) return;
  // What it left unread does not hold up the upstream any more.
  talk_->OnRoom();
  Send();
}

// ---- out

void Connection::OnTurnEnd() {
  const auto self = shared_from_this();
  if (state_ == State::kOpen) talk_->OnTurnEnd();
  if (state_ == State::kOpen || state_ == State::kFarewell) Transmit();
}

bool Connection::OfferWrite(reactor::SocketWrite& write) {
  return state_ == State::kOpen && !gone_ && !seat_->waiting_writable() &&
         transport_->Offer(output_, write);
}

void Connection::OnWritable() {
  const auto self = shared_from_this();
  // Not before the end of the turn: who reads an answer may count on its message being on its way
  // to all.
  state_ == State::kHandshake ? Handshake() : host_.reactor().ScheduleTransmit(this);
}

rpc::IoResult Connection::Write() {
  if (!gone_) return transport_->Write(output_);
  const size_t bytes = output_.size();
  output_.Clear();
  return {rpc::IoOutcome::kDone, bytes};
}

void Connection::Transmit() {
  // The upstream may have answered what the next command waits for.
  if (seat_->waiting_writable()) return ReadOn();
  if (!output_.empty()) {
    const rpc::IoResult result = Write();
    host_.reactor().read_budget().NoteWrite(result.bytes);
    if (!look_at_ && result.bytes != 0) {
      look_at_ = host_.reactor().now() + kLookEvery;
      seat_->TickBy(*look_at_);
    }
    if (!Goes(result.outcome)) return;
    if (result.outcome == rpc::IoOutcome::kDone && !output_.empty()) Send();
    // The broker has had its turn; what waits in the lanes goes out in the next.
    if (state_ == State::kOpen && result.bytes != 0 && talk_->OnRoom()) {
      host_.reactor().RequestTurn();
    }
  }
  ReadOn();
  if (state_ != State::kOpen || !output_.empty() || !talk_->ending()) return;
  talk_.reset();
  transport_->ShutdownWrite();
  if (input_ended_) return Close();
  // Closing at once would make the kernel send a reset, which can overtake the last words.
  state_ = State::kFarewell;
  LeaveBy(host_.reactor().now() + kFarewellTime);
  AwaitInput();
}

// ---- memory

size_t Connection::held_bytes() const {
  if (state_ == State::kHandshake) return rpc::kHandshakeBytes;
  return output_.held_bytes() + (talk_ == nullptr ? 0 : talk_->held_bytes());
}

size_t Connection::Evict() {
  const auto self = shared_from_this();
  if (state_ != State::kOpen || evicted_) {
    Close();
    return 0;
  }
  // Last words would wait behind output that the client does not read.
  const bool is_stalled = output_.held_bytes() > talk_->held_bytes();
  evicted_ = !talk_->Evict();
  if (is_stalled) {
    Close();
    return 0;
  }
  output_.Detach();
  if (!evicted_) return talk_->held_bytes();
  LeaveBy(host_.reactor().now() + kFarewellTime);
  Send();
  return 0;
}

// ---- the end

void Connection::LeaveBy(Instant time) {
  until_ = time;
  seat_->TickBy(time);
}

void Connection::GoAwayAt(Instant time) {
  goes_away_at_ = time;
  seat_->TickBy(time);
}

void Connection::OnTick() {
  const auto self = shared_from_this();
  const Instant now = host_.reactor().now();
  if (until_ && *until_ <= now) return Close();
  if (look_at_ && *look_at_ <= now && !LookAtPeer(now)) return;
  if (goes_away_at_ && *goes_away_at_ <= now) {
    goes_away_at_.reset();
    if (state_ == State::kHandshake) return Close();
    if (state_ == State::kOpen) talk_->GoAway();
  }
  if (until_) seat_->TickBy(*until_);
  if (goes_away_at_) seat_->TickBy(*goes_away_at_);
  if (look_at_) seat_->TickBy(*look_at_);
}

bool Connection::LookAtPeer(Instant now) {
  look_at_.reset();
  path_.Look(now);
  const Duration unacknowledged = path_.unacknowledged(now);
  // Any path loses a packet now and then.
  const bool is_narrow = path_.loses_large_packets() && unacknowledged >= kLostPacketsPatience;
  if (is_narrow || unacknowledged >= kSilence) {
    Close();
    return false;
  }
  switch (StateOfPeer(fd_, kSilence)) {
    case PeerState::kHasAll:
      return true;
    case PeerState::kAnswers:
      look_at_ = now + kLookEvery;
      return true;
    case PeerState::kSilent:
      Close();
      return false;
  }
  return true;
}

void Connection::Close() {
  if (std::exchange(state_, State::kClosed) == State::kClosed) return;
  const auto self = shared_from_this();
  talk_.reset();
  host_.reactor().CancelTransmit(this);
  if (seat_ != nullptr) seat_->Leave();
  path_.Finish(host_.reactor().now());
  close(std::exchange(fd_, -1));
  host_.OnClosed(*this);
}

}  // namespace belfry::stream
