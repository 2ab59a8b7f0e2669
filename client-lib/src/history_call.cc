// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/history_call.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "client-lib/src/connect_failure.h"
#include "client-lib/src/deadline.h"
#include "client-lib/src/fetch_connection.h"
#include "client-lib/src/loop_runner.h"
#include "client-lib/src/make_error.h"
#include "common/mutex.h"
#include "common/no_cancellation.h"
#include "net/rpc/client_connection.h"

namespace belfry::client {
namespace {

constexpr std::string_view kFetchMethod = "/belfry.v1.Broker/Fetch";

// The part of a call that runs on the loop. Lives until the call has ended there, even if the
// reader has left.
class Stream final : private FetchConnection::User, public std::enable_shared_from_this<Stream> {
 public:
  // The route from the call to its node.
  struct Route {
    std::shared_ptr<NetworkLoop> loop;
    // Receives the connection after the call. May be null.
    std::shared_ptr<IdleConnections> pool;
    // If null, a new connection is made with `options`.
    std::unique_ptr<FetchConnection> reused{};
    rpc::ClientOptions options{};
  };

  Stream(Route route, std::string_view method, std::string request, Compression compression)
      : loop_(std::move(route.loop)),
        pool_(std::move(route.pool)),
        options_(std::move(route.options)),
        method_(method),
        request_(std::move(request)),
        reused_(route.reused != nullptr),
        compression_(compression),
        connection_(std::move(route.reused)) {}

  void Start(LoginCaller* login) {
    if (login == nullptr) return Dial(LoginAnswer());
    login->Ask([self = shared_from_this()](LoginAnswer answer) { self->Dial(std::move(answer)); },
               [this] { return has_ended(); });
  }
  void Cancel() {
    reactor().Post([self = shared_from_this()] { self->End(Cancelled("cancelled")); });
  }
  // Resumes reading, to receive the next batch.
  void Resume() {
    reactor().Post([self = shared_from_this()] {
      if (self->call_ != nullptr) self->call_->ResumeReading();
    });
  }

  // Waits for a batch, the end or the deadline.
  void Await(Instant deadline) {
    LoopRunner::BeforeWait();
    MutexLock lock(mutex_);
    while (!batch_ && !ended_) {
      if (deadline == Instant::max()) {
        changed_.wait(lock);
      } else if (changed_.wait_until(lock, deadline) == std::cv_status::timeout) {
        return;
      }
    }
  }
  // Like Await, but does not block; `then` runs on the loop.
  void AwaitThen(Instant deadline, std::function<void()> then) {
    reactor().Post([self = shared_from_this(), deadline, then = std::move(then)]() mutable {
      self->waiter_ = std::move(then);
      if (self->has_batch() || self->has_ended()) return self->WakeWaiter();
      if (deadline == Instant::max()) return;
      self->timer_.emplace(self->reactor(), [stream = self.get()] { stream->WakeWaiter(); });
      self->timer_->StartOnce(std::max(deadline - self->reactor().clock().Now(), Duration(0)));
    });
  }
  bool has_batch() {
    MutexLock lock(mutex_);
    return batch_.has_value();
  }
  bool has_ended() {
    MutexLock lock(mutex_);
    return ended_.has_value();
  }
  std::optional<FrameBytes> TakeBatch() {
    MutexLock lock(mutex_);
    return std::exchange(batch_, std::nullopt);
  }
  // Returns the login error that prevented the call, if any.
  Error login_error() {
    MutexLock lock(mutex_);
    return login_error_;
  }
  // Returns the final status. Call once, after the call has ended.
  Status TakeEnd() {
    MutexLock lock(mutex_);
    return std::move(*ended_);
  }
  bool fetches() const { return method_ == kFetchMethod; }
  bool reused() const { return reused_; }
  bool tls() const { return options_.tls_context != nullptr; }

 private:
  class Handler final : public rpc::CallHandler {
   public:
    explicit Handler(Stream& stream) : stream_(stream) {}
    void OnMessage(std::string_view message) override {
      stream_.OnBatch(FrameBytes::Copy(message));
    }
    void OnMessageBuffer(std::string buffer, size_t begin) override {
      stream_.OnBatch(FrameBytes::Keep(std::move(buffer), begin));
    }
    void OnClosed(const Status& how) override { stream_.OnCallClosed(how); }

   private:
    Stream& stream_;
  };

  reactor::Reactor& reactor() const { return loop_->reactor(); }

  // Runs the waiter in a separate task, because it may end the call.
  void WakeWaiter() {
    if (waiter_) reactor().Post(std::exchange(waiter_, nullptr));
    timer_.reset();
  }

  void Dial(LoginAnswer login) {
    reactor().Post([self = shared_from_this(), login = std::move(login)]() mutable {
      self->DialAs(std::move(login));
    });
  }
  void DialAs(LoginAnswer login) {
    {
      MutexLock lock(mutex_);
      // The reader may have left meanwhile.
      if (ended_) return;
      login_error_ = std::move(login.error);
      if (login_error_) {
        ended_ = Status();
        changed_.notify_all();
        return WakeWaiter();
      }
    }
    authorization_ = std::move(login.authorization);
    self_ = shared_from_this();
    FetchConnection::User& user = *this;
    if (reused_) return connection_->Reuse(user);
    connection_ = std::make_unique<FetchConnection>(*loop_, options_, user);
  }
  void OnOpen() override {
    const bool opened = connection_->rpc().Open(
        method_, CallOptions(authorization_, compression_), [this](rpc::Call& call) {
          call_ = &call;
          call.StartMessage(request_.size()).Append(request_);
          call.Finish(Status());
          return std::make_unique<Handler>(*this);
        });
    if (!opened) End(Unavailable("the broker is not accepting calls"));
  }
  void OnClosed(const Status& how) override {
    // NOT_FOUND would mean that the topic has no log, but here it means that no broker is
    // listening.
    End(how.ok() ? how : Unavailable(MessageOf(how)));
  }
  void OnBatch(FrameBytes batch) {
    call_->PauseReading();
    WakeWaiter();
    MutexLock lock(mutex_);
    batch_ = std::move(batch);
    changed_.notify_all();
  }

  void OnCallClosed(const Status& how) {
    // Pool the connection before the reader wakes up, so that its next fetch finds it. NOT_FOUND is
    // the normal answer for a topic without messages.
    if (pool_ != nullptr && (how.ok() || how.code() == StatusCode::kNotFound)) {
      pool_->Keep(std::move(connection_));
    }
    End(how);
  }

  // Runs at least once, so the connection is always destroyed on the loop. The first status counts.
  void End(const Status& how) {
    {
      MutexLock lock(mutex_);
      // Make a deep copy: a Status that both threads share would be freed by whichever is last.
      if (!ended_) ended_ = MakeStatus(how.code(), MessageOf(how));
      changed_.notify_all();
    }
    WakeWaiter();
    const std::shared_ptr<Stream> self = std::exchange(self_, nullptr);
    call_ = nullptr;
    connection_.reset();
  }

  const std::shared_ptr<NetworkLoop> loop_;
  const std::shared_ptr<IdleConnections> pool_;
  const rpc::ClientOptions options_;
  const std::string method_;
  const std::string request_;
  const bool reused_;
  const Compression compression_;

  // The fields from here to `mutex_` are confined to the loop's thread.
  std::string authorization_;
  std::shared_ptr<Stream> self_;  // from DialAs to End
  std::unique_ptr<FetchConnection> connection_;
  rpc::Call* call_ = nullptr;
  std::function<void()> waiter_;
  std::optional<reactor::Timer> timer_;

  Mutex mutex_;
  std::condition_variable_any changed_;
  std::optional<FrameBytes> batch_ BELFRY_GUARDED_BY(mutex_);
  std::optional<Status> ended_ BELFRY_GUARDED_BY(mutex_);
  Error login_error_ BELFRY_GUARDED_BY(mutex_);
};

// Translates the plain gRPC codes that the Admin service fails with.
void TranslateAdminStatus(const Status& status, Error& error) {
  constexpr std::pair<StatusCode, ErrorCode> kCodes[] = {
      {StatusCode::kAborted, ErrorCode::kConditionFailed},
      {StatusCode::kInvalidArgument, ErrorCode::kInvalidOption},
      {StatusCode::kFailedPrecondition, ErrorCode::kUnsupported},
      {StatusCode::kPermissionDenied, ErrorCode::kPermissionDenied}};
  for (const auto& [told, code] : kCodes) {
    if (status.code() == told) error = MakeError(code, MessageOf(status));
  }
}

class HistoryCall final : public FetchCall {
 public:
  HistoryCall(std::shared_ptr<Stream> stream, LoginCaller* login) : stream_(std::move(stream)) {
    stream_->Start(login);
  }
  ~HistoryCall() override { stream_->Cancel(); }

  Answer Next(std::chrono::milliseconds patience) override {
    if (heard_) stream_->Resume();
    stream_->Await(DeadlineAfter(std::chrono::steady_clock::now(), patience));
    return TakeAnswer();
  }
  void NextThen(std::chrono::milliseconds patience, std::function<void(Answer)> then) override {
    if (heard_) stream_->Resume();
    stream_->AwaitThen(DeadlineAfter(std::chrono::steady_clock::now(), patience),
                       [this, then = std::move(then)] { then(TakeAnswer()); });
  }
  void Cancel() override { stream_->Cancel(); }
  bool reused() const override { return stream_->reused(); }

 private:
  Answer TakeAnswer() {
    // Check for the end first, so that a last batch that arrives just before the end is not missed.
    const bool late = !stream_->has_ended();
    Answer answer;
    answer.batch = stream_->TakeBatch();
    if (answer.batch) {
      heard_ = true;
      return answer;
    }
    if (late) {
      stream_->Cancel();
      answer.error = MakeError(ErrorCode::kTimeout, "the broker did not respond in time");
      return answer;
    }
    answer.error = stream_->login_error();
    if (answer.error) return answer;
    const Status status = stream_->TakeEnd();
    answer.no_log = status.code() == StatusCode::kNotFound;
    if (!status.ok()) answer.error = FromStatus(status);
    if (!stream_->fetches()) TranslateAdminStatus(status, answer.error);
    if (!status.ok() && !heard_ && answer.error.code == Error::kConnectionLost) {
      answer.error.text = ExplainConnectFailure(answer.error.text, stream_->tls());
    }
    return answer;
  }

  const std::shared_ptr<Stream> stream_;
  bool heard_ = false;
};

class HistoryFetcher final : public Fetcher {
 public:
  HistoryFetcher(std::shared_ptr<NetworkLoop> loop,
                 std::shared_ptr<const ConnectionOptions> connections,
                 std::shared_ptr<LoginCaller> login)
      : loop_(std::move(loop)), connections_(std::move(connections)), login_(std::move(login)) {}

  std::shared_ptr<FetchCall> Create(const std::string& endpoint, const v1::FetchRequest& request,
                                    Connection connection, Reader reader, Error* error) override {
    return Begin(endpoint, kFetchMethod, request.SerializeAsString(), connection, reader, error);
  }
  std::shared_ptr<FetchCall> CreateOther(const std::string& endpoint, std::string_view method,
                                         const std::string& request, Error* error) override {
    return Begin(endpoint, method, request, Connection::kNew, Reader::kBlocks, error);
  }
  void Close() override { pool_->Close(); }

 private:
  std::shared_ptr<FetchCall> Begin(const std::string& endpoint, std::string_view method,
                                   std::string request, Connection connection, Reader reader,
                                   Error* error) {
    const NoCancellation no_cancellation;
    Stream::Route route{.loop = loop_, .pool = pool_};
    if (reader == Reader::kBlocks && loop_->InThread()) {
      // The loop cannot serve a call for which its own thread waits.
      route = {.loop = NetworkLoop::Get(/*shared=*/false, error), .pool = nullptr};
      if (route.loop == nullptr) return nullptr;
    } else if (connection == Connection::kIdleOrNew) {
      route.reused = pool_->Take(endpoint);
    }
    if (route.reused == nullptr) {
      *error = connections_->Make({endpoint}, &route.options);
      if (!error->ok()) return nullptr;
    }
    return std::make_shared<HistoryCall>(
        std::make_shared<Stream>(std::move(route), method, std::move(request),
                                 connections_->compression()),
        login_.get());
  }

  const std::shared_ptr<NetworkLoop> loop_;
  const std::shared_ptr<const ConnectionOptions> connections_;
  const std::shared_ptr<LoginCaller> login_;
  const std::shared_ptr<IdleConnections> pool_ = std::make_shared<IdleConnections>(loop_);
};

}  // namespace

std::unique_ptr<Fetcher> MakeFetcher(std::shared_ptr<NetworkLoop> loop,
                                     std::shared_ptr<const ConnectionOptions> connections,
                                     std::shared_ptr<LoginCaller> login) {
  return std::make_unique<HistoryFetcher>(std::move(loop), std::move(connections),
                                          std::move(login));
}

}  // namespace belfry::client
