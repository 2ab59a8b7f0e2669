// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/network_loop.h"

#include <algorithm>
#include <atomic>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "client-lib/src/make_error.h"
#include "client-lib/src/process_origin.h"
#include "common/clock.h"
#include "common/mutex.h"
#include "common/processors.h"

namespace belfry::client {
namespace {

// The loops of a process. A forked child creates a new instance and leaves the parent's alone,
// because a thread that the child lacks may hold the mutex.
struct SharedLoops {
  const ProcessOrigin origin;
  Mutex mutex;
  std::vector<std::weak_ptr<NetworkLoop>> loops BELFRY_GUARDED_BY(mutex);
};

SharedLoops& LoopsOfThisProcess() {
  static std::atomic<SharedLoops*> current{nullptr};
  SharedLoops* known = current.load();
  while (known == nullptr || known->origin.forked()) {
    auto made = std::make_unique<SharedLoops>();
    if (current.compare_exchange_strong(known, made.get())) return *made.release();
  }
  return *known;
}

// Pages of the buffer that are never filled use no memory.
constexpr size_t kReadBufferBytes = 256 << 10;
// Limits the bytes read in one turn, because handlers run only between turns.
constexpr size_t kTurnBytes = 256 << 10;

}  // namespace

struct NetworkLoop::Inside final : private reactor::Reactor::Drain {
  Inside() {
    reactor.AddDrain(this);
    reactor.read_budget().set_turn_bytes(kTurnBytes);
  }
  ~Inside() {
    reactor.Stop();
    reactor.RemoveDrain(this);
  }
  Inside(const Inside&) = delete;
  Inside& operator=(const Inside&) = delete;

  void DrainOnce() override {
    {
      MutexLock lock(mutex);
      if (writers.empty()) return;
      writing.swap(writers);
    }
    for (const std::shared_ptr<Writer>& writer : writing) writer->WriteNow();
    writing.clear();
  }

  const std::unique_ptr<char[]> buffer{new char[kReadBufferBytes]};
  SystemClock clock;
  reactor::Reactor reactor{0, clock};
  Mutex mutex;
  std::vector<std::shared_ptr<Writer>> writers BELFRY_GUARDED_BY(mutex);
  // The writers of the current turn. A member, so that its capacity is reused.
  std::vector<std::shared_ptr<Writer>> writing;
};

std::shared_ptr<NetworkLoop> NetworkLoop::Get(bool shared, Error* error) {
  try {
    return shared ? Share() : std::make_shared<NetworkLoop>();
  } catch (const std::system_error& failure) {
    *error = MakeError(ErrorCode::kConnectionLost,
                       "cannot start an event loop: " + failure.code().message());
    return nullptr;
  }
}

std::shared_ptr<NetworkLoop> NetworkLoop::Share() {
  SharedLoops& shared = LoopsOfThisProcess();
  std::shared_ptr<NetworkLoop> least;
  // Declared before the lock, because dropping a loop's last reference waits for its thread.
  std::vector<std::shared_ptr<NetworkLoop>> there;
  MutexLock lock(shared.mutex);
  std::erase_if(shared.loops, [](const auto& loop) { return loop.expired(); });
  for (const auto& known : shared.loops) {
    if (auto loop = known.lock()) there.push_back(std::move(loop));
  }
  if (there.size() < AllowedProcessors()) {
    least = std::make_shared<NetworkLoop>();
    shared.loops.push_back(least);
    return least;
  }
  // Every client holds the same number of references, so use_count ranks the loops by clients.
  return *std::min_element(there.begin(), there.end(), [](const auto& one, const auto& other) {
    return one.use_count() < other.use_count();
  });
}

NetworkLoop::NetworkLoop()
    : inside_(std::make_shared<Inside>()),
      threads_(std::make_shared<LoopThreads>(
          [inside = inside_] { return inside->reactor.TakeTurn(); })) {
  inside_->reactor.Release();
  threads_->Start();
}

NetworkLoop::~NetworkLoop() {
  inside_->reactor.Stop();
  threads_->Join();
}

bool NetworkLoop::InThread() const { return inside_->reactor.InThread(); }

reactor::Reactor& NetworkLoop::reactor() { return inside_->reactor; }
void NetworkLoop::AwaitTurn() {
  // Tasks are destroyed at the end of their turn, and the second call runs in the next one.
  reactor().Call([] {});
  reactor().Call(&LoopThreads::BlockSignals);
}
std::span<char> NetworkLoop::read_buffer() { return {inside_->buffer.get(), kReadBufferBytes}; }

void NetworkLoop::Write(std::shared_ptr<Writer> writer, bool here) {
  {
    MutexLock lock(inside_->mutex);
    inside_->writers.push_back(std::move(writer));
  }
  here ? inside_->reactor.DrainHere() : inside_->reactor.Wake();
}

}  // namespace belfry::client
