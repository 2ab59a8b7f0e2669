// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/session_call.h"

#include <poll.h>

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "client-lib/src/connect_failure.h"
#include "client-lib/src/make_error.h"
#include "common/freed_memory.h"
#include "common/mutex.h"
#include "common/ref_counted.h"
#include "net/rpc/client_connection.h"

namespace belfry::client {
namespace {

constexpr std::string_view kSessionMethod = "/belfry.v1.Broker/Session";
// Frames of at least this size are written by reference. Smaller frames are copied.
constexpr size_t kZeroCopyBytesMin = 4096;
// How long a waiting thread reads the socket itself; for a longer wait, a thread switch is
// negligible. This is also how long a reader may take to notice that the loop has ended the
// connection or the publish.
constexpr std::chrono::milliseconds kReadHereTime{5};

// Keeps a frame's bytes while the connection writes them.
class HeldBuffer final : public RefCounted {
 public:
  explicit HeldBuffer(std::shared_ptr<const std::string> buffer) : buffer_(std::move(buffer)) {}

 private:
  const std::shared_ptr<const std::string> buffer_;
};

class SessionCall final : public Transport,
                          public NetworkLoop::Writer,
                          private rpc::ClientConnection::Owner,
                          public std::enable_shared_from_this<SessionCall> {
 public:
  SessionCall(std::shared_ptr<NetworkLoop> loop, rpc::ClientOptions options,
              rpc::CallOptions call_options)
      : loop_(std::move(loop)),
        options_(std::move(options)),
        call_options_(std::move(call_options)) {}

  void Start(std::shared_ptr<TransportEvents> events) override {
    events_ = std::move(events);
    reactor().Post([self = shared_from_this()] { self->Dial(); });
  }

  void Write(OutFrame frame) override {
    {
      MutexLock lock(mutex_);
      waiting_ = std::move(frame);
    }
    loop_->Write(shared_from_this(), /*here=*/false);
  }

  bool WriteHere(OutFrame frame) override {
    {
      MutexLock lock(mutex_);
      waiting_ = std::move(frame);
      here_ = Here::kWaits;
    }
    loop_->Write(shared_from_this(), /*here=*/true);
    MutexLock lock(mutex_);
    return std::exchange(here_, Here::kNobody) == Here::kWritten;
  }

  bool TakeInput() override {
    bool taken = false;
    reactor().Borrow([&] {
      if (call_ == nullptr || input_ >= 0) return;
      input_ = connection_->TakeInput();
      taken = input_ >= 0;
    });
    return taken;
  }

  void ReadUntil(const std::function<bool()>& done) override {
    const Instant until = std::chrono::steady_clock::now() + kReadHereTime;
    for (bool reads = true; reads;) {
      pollfd waiting = {input_, POLLIN, 0};
      const bool readable = poll(&waiting, 1, kReadHereTime.count()) > 0;
      const bool borrowed = reactor().Borrow([&] {
        ReturnInput(readable);
        if (call_ != nullptr && !done() && std::chrono::steady_clock::now() < until) {
          input_ = connection_->TakeInput();
        }
        reads = input_ >= 0;
      });
      if (borrowed) continue;
      return reactor().Post([self = shared_from_this()] { self->ReturnInput(/*readable=*/true); });
    }
  }

  void Cancel() override {
    reactor().Post([self = shared_from_this()] {
      self->cancelled_ = true;
      self->End(MakeError(ErrorCode::kConnectionLost, "cancelled"));
    });
  }

 private:
  // The call's handler, which the connection owns.
  class Handler final : public rpc::CallHandler {
   public:
    explicit Handler(SessionCall& session) : session_(session) {}
    void OnMessage(std::string_view message) override {
      session_.DeliverFrame(FrameBytes::Copy(message));
    }
    void OnMessageBuffer(std::string buffer, size_t begin) override {
      session_.DeliverFrame(FrameBytes::Keep(std::move(buffer), begin));
    }
    void OnWritable() override { session_.OnWritten(); }
    void OnClosed(const Status& how) override { session_.OnCallClosed(how); }

   private:
    SessionCall& session_;
  };

  reactor::Reactor& reactor() const { return loop_->reactor(); }

  void Dial() {
    self_ = shared_from_this();
    if (cancelled_) return End(MakeError(ErrorCode::kConnectionLost, "cancelled"));
    options_.read_buffer = loop_->read_buffer();
    connection_.emplace(reactor(), options_, static_cast<rpc::ClientConnection::Owner&>(*this));
  }

  void OnOpen() override {
    events_->OnReached(connection_->peer().address);
    const bool opened = connection_->Open(kSessionMethod, call_options_, [this](rpc::Call& call) {
      call_ = &call;
      return std::make_unique<Handler>(*this);
    });
    if (!opened)
      return End(MakeError(ErrorCode::kConnectionLost, "the broker is not accepting calls"));
    WriteNow();
  }

  // Handles the end of a connection that had no call.
  void OnClosed(const Status& how) override { OnCallClosed(how); }

  void OnCallClosed(const Status& how) {
    // A session is meant to stay open, so even an orderly end is a lost connection.
    if (how.ok()) return End(MakeError(ErrorCode::kConnectionLost, "the broker ended the session"));
    Error reason = FromStatus(how);
    if (!heard_ && reason.code == Error::kConnectionLost) {
      reason.text = ExplainConnectFailure(reason.text, options_.tls_context != nullptr);
    }
    End(std::move(reason));
  }

  // Delivers the last event. Do not touch this object afterwards.
  void End(Error reason) {
    call_ = nullptr;
    if (reactor().lent()) {
      reactor().Post([self = self_, reason = std::move(reason)]() mutable {
        if (self != nullptr) self->End(std::move(reason));
      });
      return;
    }
    const std::shared_ptr<SessionCall> self = std::exchange(self_, nullptr);
    if (self == nullptr) return;
    connection_.reset();
    std::exchange(events_, nullptr)->OnClosed(std::move(reason));
  }

  void ReturnInput(bool readable) {
    input_ = -1;
    if (connection_) connection_->ReturnInput(readable);
  }

  void DeliverFrame(FrameBytes frame) {
    heard_ = true;
    events_->OnFrame(std::move(frame));
  }

  // Writes the frame that Write or WriteHere has queued.
  void WriteNow() override {
    if (call_ == nullptr) return;
    const auto self = shared_from_this();  // the connection may end
    std::optional<OutFrame> frame;
    {
      MutexLock lock(mutex_);
      frame = std::exchange(waiting_, std::nullopt);
    }
    if (!frame) return;
    const std::string_view bytes = frame->bytes();
    rpc::ByteChain& chain = call_->StartMessage(bytes.size());
    if (bytes.size() < kZeroCopyBytesMin) {
      chain.Append(bytes);
    } else {
      chain.AppendReference(Ref<HeldBuffer>::Adopt(new HeldBuffer(std::move(frame->buffer))),
                            bytes);
    }
    // Flush at once, so that a message does not wait until the loop has served the other clients.
    writing_ = true;
    connection_->Flush();
    OnWritten();
  }

  void OnWritten() {
    if (!writing_ || call_ == nullptr || !call_->writable()) return;
    writing_ = false;
    if (!reactor().lent()) return events_->OnWriteDone();
    MutexLock lock(mutex_);
    if (here_ == Here::kWaits) {
      here_ = Here::kWritten;
    } else {
      reactor().Post([self = shared_from_this()] {
        if (self->events_ != nullptr) self->events_->OnWriteDone();
      });
    }
  }

  const std::shared_ptr<NetworkLoop> loop_;
  rpc::ClientOptions options_;
  const rpc::CallOptions call_options_;

  // After Start, the fields from here to `mutex_` are confined to the loop's thread.
  std::shared_ptr<TransportEvents> events_;
  std::shared_ptr<SessionCall> self_;  // from Dial to End
  std::optional<rpc::ClientConnection> connection_;
  rpc::Call* call_ = nullptr;
  // The descriptor on which another thread waits for input, or -1. Changes only at that thread's
  // request.
  int input_ = -1;
  bool cancelled_ = false;
  bool heard_ = false;
  bool writing_ = false;

  Mutex mutex_;
  std::optional<OutFrame> waiting_ BELFRY_GUARDED_BY(mutex_);
  // Whether a thread is in WriteHere, and its frame has been written.
  enum class Here : uint8_t { kNobody, kWaits, kWritten };
  Here here_ BELFRY_GUARDED_BY(mutex_) = Here::kNobody;
};

class SessionConnector final : public Connector {
 public:
  SessionConnector(std::shared_ptr<NetworkLoop> loop,
                   std::shared_ptr<const ConnectionOptions> connections)
      : loop_(std::move(loop)), connections_(std::move(connections)) {}

  std::shared_ptr<Transport> Create(const Endpoint& endpoint, const std::string& authorization,
                                    Error* error) override {
    rpc::ClientOptions options;
    *error = connections_->Make(endpoint, &options);
    if (!error->ok()) return nullptr;
    return std::make_shared<SessionCall>(loop_, std::move(options),
                                         CallOptions(authorization, connections_->compression()));
  }

 private:
  const std::shared_ptr<NetworkLoop> loop_;
  const std::shared_ptr<const ConnectionOptions> connections_;
};

}  // namespace

std::unique_ptr<Connector> MakeSessionConnector(
    std::shared_ptr<NetworkLoop> loop, std::shared_ptr<const ConnectionOptions> connections) {
  KeepFreedMemory();
  return std::make_unique<SessionConnector>(std::move(loop), std::move(connections));
}

}  // namespace belfry::client
