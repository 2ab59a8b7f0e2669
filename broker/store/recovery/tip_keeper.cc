// SPDX-License-Identifier: Apache-2.0
#include "broker/store/recovery/tip_keeper.h"

#include <pthread.h>

#include <utility>

#include "broker/store/recovery/fail_stop.h"

namespace belfry::store {

TipKeeper::TipKeeper(std::unique_ptr<TipFile> file, std::string path, uint64_t store,
                     uint64_t sequence, observability::Log& log)
    : file_(std::move(file)),
      path_(std::move(path)),
      store_(store),
      log_(log),
      wanted_(sequence),
      written_(sequence),
      thread_([this] { Run(); }) {
  pthread_setname_np(thread_.native_handle(), "store-tip");
}

void TipKeeper::Announce(uint64_t sequence) {
  {
    MutexLock lock(mutex_);
    wanted_ = sequence;
  }
  changed_.notify_all();
}

void TipKeeper::WaitFor(uint64_t sequence) {
  MutexLock lock(mutex_);
  while (written_ < sequence) changed_.wait(lock);
}

void TipKeeper::Run() {
  while (true) {
    uint64_t sequence;
    {
      MutexLock lock(mutex_);
      while (wanted_ == written_ && !ending_) changed_.wait(lock);
      if (wanted_ == written_) return;
      sequence = wanted_;
    }
    Write(sequence, /*clean=*/false);
    {
      MutexLock lock(mutex_);
      written_ = sequence;
    }
    changed_.notify_all();
  }
}

void TipKeeper::Write(uint64_t sequence, bool clean) {
  const Status written = file_->Write(store_, sequence, clean);
  if (!written.ok()) FailStop(log_, "writing the tip file", path_, MessageOf(written));
}

void TipKeeper::End() {
  if (!thread_.joinable()) return;
  {
    MutexLock lock(mutex_);
    ending_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

void TipKeeper::Close(uint64_t sequence) {
  End();
  Write(sequence, /*clean=*/true);
}

}  // namespace belfry::store
