// SPDX-License-Identifier: Apache-2.0
//
// Defers pthread_cancel while it lives. System calls such as write are cancellation points, and a
// thread that is unwound from one would keep what it has borrowed.
//
// Threads: affects the calling thread alone.
#pragma once

#include <pthread.h>

namespace belfry {

class NoCancellation {
 public:
  NoCancellation() { pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before_); }
  ~NoCancellation() { pthread_setcancelstate(before_, nullptr); }
  NoCancellation(const NoCancellation&) = delete;
  NoCancellation& operator=(const NoCancellation&) = delete;

 private:
  int before_ = PTHREAD_CANCEL_ENABLE;
};

}  // namespace belfry
