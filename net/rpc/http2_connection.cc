// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/http2_connection.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "net/reactor/host_port.h"
#include "net/reactor/narrow_paths.h"
#include "net/rpc/server_stream.h"

namespace belfry::rpc {
namespace {

// Output beyond the streams' own buffers: one write's worth. More would only wait here, out of the
// reach of every queue that can drop or account for it.
constexpr size_t kOutputBytesMax = 256 * 1024;
// Then the kernel has repeated a lost packet three times. The next connection sends small ones.
constexpr Duration kLostPacketsPatience = std::chrono::seconds(2);

// At the path, while something is under way, and while something is repeated.
constexpr Duration kLookEvery = std::chrono::seconds(1);
constexpr Duration kLookAgain = std::chrono::milliseconds(250);

}  // namespace

Http2Connection::Http2Connection(Host& host, int fd, std::unique_ptr<Transport> transport,
                                 std::string peer_address)
    : host_(&host),
      environment_(&host.environment()),
      fd_(fd),
      transport_(std::move(transport)),
      timeouts_(environment().limits, reactor().now()),
      path_(fd, peer_address, reactor().now()) {
  transport_->LimitPackets(path_.packet_bytes());
  peer_.packet_bytes = path_.packet_bytes();
  peer_.loopback = reactor::IsOnThisMachine(peer_address);
  peer_.address = std::move(peer_address);
}

// Without a Close before it if no seat was to be had, or if it moved and never arrived.
Http2Connection::~Http2Connection() {
  if (fd_ >= 0) close(fd_);
}

bool Http2Connection::TakeSeat() {
  reactor::Account* const account = this;
  seat_ = ConnectionSeat::Take(reactor(), fd_, *this,
                               environment().limits.has_accounts ? account : nullptr);
  return seat_ != nullptr;
}

void Http2Connection::Start() {
  Handshake();
  ArmTick();
}

void Http2Connection::Handshake() {
  switch (transport_->Handshake()) {
    case IoOutcome::kDone:
      return Open();
    case IoOutcome::kWantRead:
      return seat_->WaitReadable();
    case IoOutcome::kWantWrite:
      return seat_->WaitWritable();
    case IoOutcome::kFailed:
      host_->OnTlsFailure(*this, transport_->Failure());
      [[fallthrough]];
    case IoOutcome::kEnd:
      environment().counters.tls_failures.fetch_add(1, std::memory_order_relaxed);
      return Close(Lost("the TLS handshake failed"));
  }
}

void Http2Connection::Open() {
  state_ = State::kOpen;
  peer_.principal = transport_->Principal();
  timeouts_.OnHandshakeDone(reactor().now());
  session_.emplace(environment(), peer_, static_cast<Http2Session::Owner&>(*this));
  if (MayStay()) timeouts_.OnRequest();
  OnWork();
  if (draining_) SendDrainNotice();
  AwaitInput();
}

void Http2Connection::Drain() {
  if (std::exchange(draining_, true) || state_ != State::kOpen) return;
  SendDrainNotice();
}

void Http2Connection::SendDrainNotice() {
  timeouts_.OnDrainNotice(reactor().now());
  session_->SendDrainNotice();
  ArmTick();
}

void Http2Connection::SendDrainGoaway() {
  if (std::exchange(drained_, true)) return;
  timeouts_.OnDrainNoticeDone();
  session_->SendDrainGoaway();
}

void Http2Connection::Stop(const Status& how) {
  if (state_ == State::kMoving) return Leave();
  if (state_ == State::kOpen) {
    session_->Terminate(NGHTTP2_NO_ERROR);
    session_->Fill(output_, output_.size() + kOutputBytesMax);
    if (!seat_->waiting_writable()) transport_->Write(output_);
  }
  Close(how);
}

// ---- readiness ----

void Http2Connection::OnReadable() {
  const auto self = shared_from_this();  // Close lets go of us
  if (state_ == State::kHandshake) return Handshake();
  if (state_ != State::kMoving) Read();
}

void Http2Connection::OnWritable() {
  const auto self = shared_from_this();
  if (state_ == State::kHandshake) return Handshake();
  OnWork();
}

void Http2Connection::AwaitInput() {
  if (transport_->HoldsInput()) {
    seat_->ReadNextTurn();  // the descriptor does not know about these bytes
  } else {
    seat_->WaitReadable();
  }
}

int Http2Connection::TakeInput() { return state_ == State::kOpen && seat_->Mute() ? fd_ : -1; }

void Http2Connection::ReturnInput(bool readable) {
  const auto self = shared_from_this();
  if (seat_ != nullptr) seat_->Unmute(readable);
}

// ---- in ----

void Http2Connection::Read() {
  const std::span<char> buffer = environment().read_buffer;
  if (seat_->PostponesReading()) return;
  for (int number = 1;; ++number) {
    const IoResult result = transport_->Read(buffer);
    if (result.outcome != IoOutcome::kDone) {
      if (!OnIoTrouble(result.outcome)) return;
      break;
    }
    reading_ = true;
    reactor().CatchUp();
    reading_ = false;
    if (state_ == State::kOpen) OnReceived(result.bytes);
    if (state_ == State::kClosed || state_ == State::kMoving) return;
    // Without a backlog to read, a grown window brings no more in a turn than it did before.
    const int fair_reads = session_->has_grown_window() ? 1 : reactor::ReadBudget::kFairReads;
    if (!reactor().ReadsAgain({number, result.bytes, buffer.size(), fair_reads})) break;
  }
  AwaitInput();
  // A TLS write may have waited for what was read.
  if (!output_.empty()) OnWork();
  ArmTick();
}

std::unique_ptr<Http2Stream> Http2Connection::Accept(int32_t stream_id) {
  return std::make_unique<ServerStream>(*session_, stream_id);
}

void Http2Connection::OnReceived(size_t bytes) {
  environment().Count(&TrafficCounters::bytes_received, bytes);
  timeouts_.OnReceived(reactor().now());
  OnInputTaken(session_->Receive(std::string_view(environment().read_buffer.data(), bytes)));
}

bool Http2Connection::MayStay() const {
  return session_->requested() || (environment().limits.idle_connections && session_->greeted());
}

void Http2Connection::OnInputTaken(bool sound) {
  if (MayStay()) timeouts_.OnRequest();
  if (session_->TakePingAnswer()) timeouts_.OnPingAnswered(reactor().now());
  if (state_ != State::kOpen) return;  // if moving, the session will say again that it is not sound
  if (!sound) return Linger(Lost("the connection was closed after a protocol violation"));
  if (session_->drain_notice_answered()) SendDrainGoaway();
  host_->OnInput(*this);
}

// True if the connection goes on and waits for readiness.
bool Http2Connection::OnIoTrouble(IoOutcome outcome) {
  switch (outcome) {
    case IoOutcome::kDone:
    case IoOutcome::kWantRead:
      return true;
    case IoOutcome::kWantWrite:
      seat_->WaitWritable();
      return true;
    case IoOutcome::kEnd:
      Close(Lost(serves() ? kClientClosed : "the server closed the connection"));
      return false;
    case IoOutcome::kFailed:
      Close(Lost("the connection was lost"));
      return false;
  }
  return false;
}

// ---- out ----

void Http2Connection::OnWork() {
  filled_ahead_ = false;
  if (state_ != State::kClosed) reactor().ScheduleTransmit(this);
}

void Http2Connection::Flush() {
  // A write that fails would close the connection before what was read is heard.
  if (reading_) return OnWork();
  reactor().CancelTransmit(this);
  filled_ahead_ = false;
  OnTurnEnd();
}

void Http2Connection::OnTurnEnd() {
  if (state_ == State::kMoving) return Leave();
  const auto self = shared_from_this();  // Close lets go of us
  if (state_ == State::kOpen) Deliver();
  if (state_ == State::kOpen || state_ == State::kLinger) Transmit();
  if (state_ == State::kOpen) {
    Deliver();
    if (session_->finished() && output_.empty()) {
      Linger(Lost("the connection has ended"));
    }
  }
  if (state_ == State::kOpen && session_->finishing_calls() > 0) ArmTick();
}

bool Http2Connection::OfferWrite(reactor::SocketWrite& write) {
  if (state_ != State::kOpen || seat_->waiting_writable()) return false;
  session_->Fill(output_, kOutputBytesMax);
  filled_ahead_ = true;
  return transport_->Offer(output_, write);
}

void Http2Connection::Deliver() {
  // Handlers may have touched what producers look at; those have had their turn already.
  if (session_->Deliver()) reactor().RequestTurn();
}

void Http2Connection::Transmit() {
  const bool has_all = std::exchange(filled_ahead_, false);
  if (seat_->waiting_writable()) return;
  if (!has_all) session_->Fill(output_, kOutputBytesMax);
  const bool filled = output_.size() >= kOutputBytesMax;
  if (!output_.empty()) {
    const IoResult result = transport_->Write(output_);
    environment().Count(&TrafficCounters::bytes_sent, result.bytes);
    reactor().read_budget().NoteWrite(result.bytes);
    if (!look_at_ && result.bytes != 0) {
      look_at_ = reactor().now() + kLookEvery;
      seat_->TickBy(*look_at_);
    }
    // A TLS write that waits for input is tried again when something makes work; input does.
    if (!OnIoTrouble(result.outcome)) return;
    if (result.outcome == IoOutcome::kDone && (filled || !output_.empty())) OnWork();
  }
  if (state_ == State::kLinger && output_.empty() && !std::exchange(write_shut_, true)) {
    transport_->ShutdownWrite();
  }
}

// ---- memory ----

size_t Http2Connection::held_bytes() const {
  if (state_ == State::kHandshake) return kHandshakeBytes;
  return state_ == State::kMoving ? 0 : output_.held_bytes() + session_->held_bytes();
}

size_t Http2Connection::Evict() {
  const auto self = shared_from_this();
  if (state_ != State::kOpen || session_->held_bytes() < reactor::Accounts::kSmallBytes ||
      !session_->EvictLargestStream()) {
    Close(ResourceExhausted(kEvicted));
    return 0;
  }
  output_.Detach();
  // The output stays for now, because the call's status follows it.
  return session_->held_bytes();
}

// ---- time ----

void Http2Connection::OnTick() {
  const auto self = shared_from_this();
  const Instant now = reactor().now();
  if (look_at_ && *look_at_ <= now && !LookAtPath(now)) return;
  ConnectionCounters& counters = environment().counters;
  switch (timeouts_.Check(now)) {
    case ConnectionTimeouts::Due::kNothing:
      break;
    case ConnectionTimeouts::Due::kHandshakeOver:
      counters.timeouts.fetch_add(1, std::memory_order_relaxed);
      return Close(Lost("the TLS handshake took too long"));
    case ConnectionTimeouts::Due::kNoRequest:
      counters.timeouts.fetch_add(1, std::memory_order_relaxed);
      session_->Terminate(NGHTTP2_NO_ERROR);
      return Linger(Lost("the client sent no request"));
    case ConnectionTimeouts::Due::kSendPing:
      timeouts_.OnPingSent(now);
      session_->SendPing();
      break;
    case ConnectionTimeouts::Due::kPeerSilent:
      counters.timeouts.fetch_add(1, std::memory_order_relaxed);
      return Close(Lost(serves() ? "the client does not respond" : "the server does not respond"));
    case ConnectionTimeouts::Due::kDrainNotice:
      SendDrainGoaway();
      break;
    case ConnectionTimeouts::Due::kLingerOver:
      return Close(Lost("the connection has ended"));
  }
  const ConnectionLimits& limits = environment().limits;
  if (state_ == State::kOpen && session_->partial_messages() > 0) {
    session_->EndStalledMessages(now - limits.message_stall_timeout);
  }
  if (state_ == State::kOpen && session_->finishing_calls() > 0) {
    session_->EndStalledFinishes(now - limits.finish_stall_timeout);
  }
  ArmTick();
}

bool Http2Connection::LookAtPath(Instant now) {
  look_at_.reset();
  if (path_.Look(now)) look_at_ = now + (path_.is_stuck() ? kLookAgain : kLookEvery);
  const Duration patience = path_.loses_large_packets()
                                ? kLostPacketsPatience
                                : environment().limits.unacknowledged_timeout;
  if (path_.unacknowledged(now) < patience) return true;
  environment().counters.unacknowledged.fetch_add(1, std::memory_order_relaxed);
  Close(Lost(serves() ? "the client acknowledges none of the data sent to it"
                      : "the server acknowledges none of the data sent to it"));
  return false;
}

// One timer for everything, set again only if something comes due earlier than it was set for.
void Http2Connection::ArmTick() {
  if (state_ == State::kClosed || state_ == State::kMoving) return;
  const Instant now = reactor().now();
  Instant next = timeouts_.Next();
  if (state_ == State::kOpen && session_->partial_messages() > 0) {
    next = std::min(next, now + environment().limits.message_stall_timeout / 4);
  }
  if (state_ == State::kOpen && session_->finishing_calls() > 0) {
    next = std::min(next, now + environment().limits.finish_stall_timeout / 4);
  }
  if (look_at_) next = std::min(next, *look_at_);
  seat_->TickBy(next);
}

// ---- moving ----

bool Http2Connection::MoveTo(reactor::Reactor& target) {
  if (state_ != State::kOpen || draining_ || !host_->HasSiblingOn(target)) return false;
  destination_ = &target;
  state_ = State::kMoving;
  seat_->StopTicking();
  OnWork();
  return true;
}

void Http2Connection::Leave() {
  reactor().CancelTransmit(this);
  session_->Leave();
  seat_->Leave();
  seat_ = nullptr;
  // The new host may have it, and have ended it, before this returns: nothing of it is touched any
  // more.
  host_->HandOver(*this, *std::exchange(destination_, nullptr));
}

bool Http2Connection::Arrive(Host& host) {
  host_ = &host;
  environment_ = &host.environment();
  state_ = State::kOpen;
  session_->Arrive(environment());
  if (!TakeSeat()) {
    Close(Unavailable("too many open connections"));
    return false;
  }
  if (draining_) SendDrainNotice();
  return true;
}

void Http2Connection::Resume() {
  const auto self = shared_from_this();
  OnWork();
  Deliver();
  if (state_ == State::kOpen) OnInputTaken(session_->ReceiveHeld());
  if (state_ != State::kMoving) AwaitInput();
  ArmTick();
}

// ---- the end ----

Status Http2Connection::Lost(std::string_view what) const {
  if (serves()) return Unavailable(what);
  // Whoever dialled wants to know who it was and what to look at.
  if (session_.has_value() && !session_->trouble().empty()) {
    return Unavailable(fmt::format("{}: {}", peer_.address, session_->trouble()));
  }
  const std::string reason = transport_->Failure();
  const bool cut_off = session_.has_value() && !session_->greeted();
  return Unavailable(fmt::format(
      "{}: {}{}{}{}", peer_.address, what, reason.empty() ? "" : ": ", reason,
      cut_off && environment().scheme == "http" ? "; perhaps the server wants TLS" : ""));
}

void Http2Connection::Linger(const Status& how) {
  if (environment().limits.linger == Duration(0)) return Stop(how);
  state_ = State::kLinger;
  timeouts_.OnLinger(reactor().now());
  // The GOAWAY stands before any DATA in nghttp2's queues, but behind acknowledgements and the
  // like: room for all of those.
  session_->Fill(output_, output_.size() + kOutputBytesMax);
  session_->CloseAll(how);
  reactor().RequestTurn();
  OnWork();
  ArmTick();
}

void Http2Connection::Close(const Status& why) {
  const auto self = shared_from_this();
  if (fd_ >= 0) path_.Finish(reactor().now());
  const Status how = path_.loses_large_packets() ? Lost(reactor::kLargePacketsLost) : why;
  state_ = State::kClosed;
  if (seat_ != nullptr) seat_->Leave();
  if (session_.has_value()) session_->CloseAll(how);
  reactor().CancelTransmit(this);
  reactor().RequestTurn();
  if (fd_ >= 0) close(std::exchange(fd_, -1));
  host_->OnConnectionClosed(*this, how);
}

void Http2Connection::Abandon() {
  if (session_.has_value()) session_->Silence();
  state_ = State::kClosed;
  reactor().CancelTransmit(this);
  if (seat_ != nullptr) seat_->Leave();
  if (fd_ < 0) return;
  path_.Finish(reactor().now());
  close(std::exchange(fd_, -1));
}

}  // namespace belfry::rpc
