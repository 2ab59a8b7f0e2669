// SPDX-License-Identifier: Apache-2.0
//
// What the workers of rows G1 and G2 have done, in a file that all of them map. It outlives a
// worker that is killed. The payload of a message is its number, and messages kKeys apart have one
// key.
//
// Threads: Thread-safe, also across processes.
#pragma once

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <string>

namespace belfry::test {

struct WorkLedger {
  static constexpr uint64_t kKeys = 5000;
  static constexpr uint64_t kMessagesMax = 12'000'000;

  // It stays mapped until the process ends.
  static WorkLedger& Open(const std::string& path) {
    const int file = open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (ftruncate(file, sizeof(WorkLedger)) != 0) std::abort();
    void* const memory =
        mmap(nullptr, sizeof(WorkLedger), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    close(file);
    return *static_cast<WorkLedger*>(memory);
  }

  void Note(uint64_t number, uint32_t try_number) {
    uint32_t never = 0;
    first_call[number].compare_exchange_strong(never, ++calls);
    uint8_t known = tries[number];
    while (known < try_number &&
           !tries[number].compare_exchange_weak(known, static_cast<uint8_t>(try_number))) {
    }
    ++handled[number];
  }

  // Of handlers. Each has its number.
  std::atomic<uint32_t> calls;
  std::atomic<uint32_t> first_call[kMessagesMax];
  // Of each message: how often it was handled, and the greatest Message::attempt.
  std::atomic<uint8_t> handled[kMessagesMax];
  std::atomic<uint8_t> tries[kMessagesMax];
  // The test's publish has succeeded.
  std::atomic<bool> stored[kMessagesMax];
};

}  // namespace belfry::test
