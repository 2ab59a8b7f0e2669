// SPDX-License-Identifier: Apache-2.0
//
// Makes the small files of a simulated node fail (store/files/file_bytes.h). The linker redirects
// the system calls at which such a write begins to count.
//
// Threads: Confined.
#pragma once

#include <cstddef>
#include <optional>

namespace belfry::sim {

class FailingFiles {
 public:
  // So many more writes succeed.
  void FailAfter(size_t writes) { left_ = writes; }
  void Repair() { *this = {}; }
  bool has_failed() const { return has_failed_; }

  // While it lives, the writes of this thread go to these files.
  class Use {
   public:
    explicit Use(FailingFiles& files);
    ~Use();
    Use(const Use&) = delete;
    Use& operator=(const Use&) = delete;
  };
  // Counts a write of this thread. False: it fails.
  static bool Write();

 private:
  std::optional<size_t> left_;
  bool has_failed_ = false;
};

}  // namespace belfry::sim
