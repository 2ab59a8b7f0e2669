// SPDX-License-Identifier: Apache-2.0
//
// Passes the turn from one thread of a simulation to another. std::binary_semaphore spins before it
// sleeps, which takes most of the time on a busy machine.
#pragma once

#include <semaphore.h>

namespace belfry::sim {

class Semaphore {
 public:
  Semaphore() { sem_init(&semaphore_, 0, 0); }
  ~Semaphore() { sem_destroy(&semaphore_); }
  Semaphore(const Semaphore&) = delete;
  Semaphore& operator=(const Semaphore&) = delete;

  void Post() { sem_post(&semaphore_); }
  void Wait() {
    while (sem_wait(&semaphore_) != 0) continue;
  }

 private:
  sem_t semaphore_;
};

}  // namespace belfry::sim
