// SPDX-License-Identifier: Apache-2.0
#include "common/workers.h"

#include <pthread.h>

#include <future>
#include <memory>
#include <utility>

namespace belfry::store {

Workers::Workers(const std::string& name, size_t threads) {
  for (size_t i = 0; i < threads; ++i) {
    threads_.emplace_back([this] { Run(); });
    pthread_setname_np(threads_.back().native_handle(), name.c_str());
  }
}

Workers::~Workers() {
  {
    MutexLock lock(mutex_);
    ending_ = true;
  }
  posted_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void Workers::Post(std::function<void()> work) {
  {
    MutexLock lock(mutex_);
    queue_.push_back(std::move(work));
  }
  posted_.notify_one();
}

void Workers::Run() {
  while (true) {
    std::function<void()> work;
    {
      MutexLock lock(mutex_);
      while (queue_.empty() && !ending_) posted_.wait(lock);
      if (queue_.empty()) return;
      work = std::move(queue_.front());
      queue_.pop_front();
    }
    work();
  }
}

void Drain(const Executor& executor) {
  // Shared: set_value may still be at work when the future has it.
  const auto done = std::make_shared<std::promise<void>>();
  executor([done] { done->set_value(); });
  done->get_future().wait();
}

}  // namespace belfry::store
