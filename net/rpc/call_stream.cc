// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/call_stream.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/check.h"
#include "net/rpc/gzip.h"

namespace belfry::rpc {
namespace {

// gzip gains little on a smaller message.
constexpr size_t kGzipAboveBytes = 1024;
constexpr std::string_view kMessageTooLarge = "the message is larger than this method accepts";

}  // namespace

void CallStream::DropHandler() {
  finished_ = ended_ = wire_closed_ = true;
  handler_ = nullptr;
}

// ---- in ----

void CallStream::OnData(std::string_view bytes) {
  unreturned_bytes_ += bytes.size();
  if (handler_ == nullptr || ended_) return ReturnTaken();
  reader_->Add(bytes);
  TakeMessages();
  if (window_ == nullptr || !reading() || ended_ || !window_->OnTaken(bytes.size(), reactor())) {
    return;
  }
  SetWindow(window_->bytes());
  session_.NoteGrownWindow();
}

// Calls the handler with every whole message, as long as it wants them.
void CallStream::TakeMessages() {
  MessageReader::Outcome outcome = MessageReader::Outcome::kMessage;
  std::string_view message;
  while (reading() && !ended_) {
    outcome = reader_->Take(message);
    if (outcome != MessageReader::Outcome::kMessage) break;
    std::string buffer;
    size_t begin = 0;
    if (reader_->compressed()) {
      TakeCompressed(message);
    } else if (reader_->TakeBuffer(buffer, begin)) {
      handler_->OnMessageBuffer(std::move(buffer), begin);
    } else {
      handler_->OnMessage(message);
    }
  }
  if (!ended_ && outcome == MessageReader::Outcome::kTooLarge) {
    Fail(ResourceExhausted(kMessageTooLarge));
  } else if (!ended_ && outcome == MessageReader::Outcome::kCompressed) {
    // By the gRPC protocol: the flag without a grpc-encoding is the peer's mistake.
    Fail(Internal("the message is marked as compressed, but the call names no grpc-encoding"));
  }
  const bool incomplete = outcome == MessageReader::Outcome::kIncomplete;
  if (!ended_ && incomplete && !session_.PartialFits(partial_bytes_, reader_->held_bytes())) {
    Fail(ResourceExhausted("too many bytes of unfinished messages on this connection"));
  }
  if (ended_) {
    reader_->Discard();
  } else {
    reader_->Keep();
  }
  SetPartial(incomplete && reader_->in_message());
  // While not reading a stream holds, beyond what was unfinished before, no more than its window.
  const size_t held = reader_->held_bytes();
  SetPartialBytes(partial_ ? held : std::min(partial_bytes_, held));
  ReturnTaken();
}

void CallStream::TakeCompressed(std::string_view message) {
  StatusOr<std::string> plain = Gunzip(message, reader_->message_bytes_max());
  if (plain.ok()) return handler_->OnMessageBuffer(*std::move(plain), 0);
  Fail(plain.status().code() == StatusCode::kOutOfRange
           ? ResourceExhausted(kMessageTooLarge)
           : Internal("the message is marked as compressed, but is not gzip"));
}

void CallStream::OnPeerEnd() {
  peer_ended_ = true;
  TakeEnd();
}

void CallStream::TakeEnd() {
  if (!peer_ended_ || end_told_ || !reading() || ended_ || handler_ == nullptr) return;
  end_told_ = true;
  OnInputEnds(!reader_->in_message());
}

void CallStream::ResumeReading() {
  if (!std::exchange(paused_, false) || ended_) return;
  resume_due_ = true;
  Queue();
}

void CallStream::ReturnTaken() {
  const size_t kept =
      !reading() && !ended_ ? std::min(reader_->held_bytes(), unreturned_bytes_) : 0;
  const size_t returned = unreturned_bytes_ - kept;
  unreturned_bytes_ = kept;
  ReturnWindow(returned);
}

void CallStream::SetPartial(bool partial) {
  if (partial) progress_at_ = reactor().now();
  session_.AccountPartial(partial_, partial);
  partial_ = partial;
}

void CallStream::SetPartialBytes(size_t bytes) {
  session_.AccountPartialBytes(partial_bytes_, bytes);
  partial_bytes_ = bytes;
}

void CallStream::EndIfStalled(Instant before) {
  if (!partial_ || paused_ || ended_ || progress_at_ > before) return;
  Fail(DeadlineExceeded("a message was started and then made no progress"));
}

// ---- out ----

void CallStream::UseGzip() {
  reader_->AcceptCompressed();
  plain_ = std::make_unique<ByteChain>();
}

void CallStream::CompleteMessage() {
  // A handler that promised another size than it wrote would corrupt the stream.
  BELFRY_CHECK(buffered_bytes() == promised_bytes_);
  if (!plain_ || plain_->empty()) return;
  const std::string plain = plain_->TakeAll();
  const std::string packed = Gzip(plain);
  const bool gains = packed.size() < plain.size();
  AppendPrefix(gains, gains ? packed.size() : plain.size());
  chain_.Append(gains ? packed : plain);
  promised_bytes_ = chain_.size();
}

void CallStream::DropBuffers() {
  CompleteMessage();
  chain_.Clear();
  promised_bytes_ = 0;
  if (reader_) reader_->Discard();
}

void CallStream::AppendPrefix(bool compressed, size_t bytes) {
  const auto length = static_cast<uint32_t>(bytes);
  const char prefix[5] = {static_cast<char>(compressed), static_cast<char>(length >> 24),
                          static_cast<char>(length >> 16), static_cast<char>(length >> 8),
                          static_cast<char>(length)};
  chain_.Append({prefix, sizeof(prefix)});
}

void CallStream::Identify(std::string principal, std::shared_ptr<const rights::Login> login) {
  caller_ = std::make_unique<PeerInfo>(session_.peer());
  caller_->principal = std::move(principal);
  caller_->login = std::move(login);
}

ByteChain& CallStream::StartMessage(size_t bytes) {
  if (finished_) return session_.Dropped();
  CompleteMessage();
  BELFRY_CHECK(bytes <= UINT32_MAX);
  if (!headers_sent_) SendHeaders();
  const bool compresses = uses_gzip() && bytes > kGzipAboveBytes;
  if (!compresses) AppendPrefix(/*compressed=*/false, bytes);
  promised_bytes_ = chain_.size() + bytes;
  if (promised_bytes_ >= kHighWaterBytes) unwritable_ = true;
  Resume();
  return compresses ? *plain_ : chain_;
}

ssize_t CallStream::OnReadData(size_t length, uint32_t* data_flags) {
  CompleteMessage();
  return Http2Stream::OnReadData(length, data_flags);
}

void CallStream::MoveData(size_t length, ByteChain& output) {
  promised_bytes_ -= length;
  Http2Stream::MoveData(length, output);
}

// ---- the end ----

void CallStream::Fail(const Status& status) {
  Finish(status);
  CloseLater();
}

void CallStream::CloseLater() {
  close_due_ = true;
  Queue();
}

void CallStream::Close(const Status& how) {
  wire_closed_ = finished_ = true;
  if (!std::exchange(ended_, true)) status_ = how;
  CloseLater();
}

void CallStream::StartDeadline(Duration timeout) {
  deadline_ = reactor().now() + timeout;
  ArmDeadline();
}

void CallStream::ArmDeadline() {
  deadline_timer_ = std::make_unique<reactor::Timer>(reactor(), [this] { OnDeadline(); });
  deadline_timer_->StartOnce(std::max(*deadline_ - reactor().now(), Duration(0)));
}

// ---- moving ----

void CallStream::Leave() {
  deadline_kept_ = deadline_timer_ != nullptr && deadline_timer_->active();
  deadline_timer_ = nullptr;
}

void CallStream::Arrive() {
  if (std::exchange(deadline_kept_, false)) ArmDeadline();
  if (handler_ == nullptr) return;
  moved_due_ = resume_due_ = true;
  Queue();
}

// ---- when the handler may be called ----

void CallStream::Deliver() {
  if (Claim(moved_due_)) handler_->OnMoved();
  // Each of these may make it move (on): then what is left is due there.
  if (Claim(resume_due_) && handler_ != nullptr && !ended_) {
    TakeMessages();
    TakeEnd();
  }
  if (Claim(writable_due_) && handler_ != nullptr && !finished_) {
    handler_->OnWritable();
  }
  if (Claim(close_due_) && handler_ != nullptr) {
    if (deadline_timer_ != nullptr) deadline_timer_->Cancel();
    handler_->OnClosed(status_);
    handler_ = nullptr;
    SetPartial(false);
    SetPartialBytes(0);
    if (reader_.has_value()) reader_->Discard();
    if (wire_closed_) {
      chain_.Clear();
    } else {
      HangUp();
    }
  }
  queued_ = false;
  if (resume_due_ || writable_due_ || close_due_) Queue();
}

}  // namespace belfry::rpc
