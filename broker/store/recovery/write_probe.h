// SPDX-License-Identifier: Apache-2.0
//
// Whether the file system of a store still takes writes: asked right behind a sync, for a sync that
// runs while an error takes a file system out of service may be told to have succeeded though
// nothing was written. Its transaction is gone when the sync comes to wait for it, and nobody tells
// (Linux, fs/jbd2: jbd2_complete_transaction; older kernels' ext4_sync_file answers a file system
// that has become read-only with success, too). That state stays, so who looks after the sync sees
// it: a change that needs the journal is refused, or the file system says that it is read-only.
// Files that somebody has removed or hidden under a mount take writes, too, but the next start does
// not find them.
//
// Threads: Confined to the writer. Errors: a probe that cannot be opened finds nothing wrong.
#pragma once

#include <sys/stat.h>

#include <string>

namespace belfry::store {

class WriteProbe {
 public:
  // `file` is there, and is the store's own; only its times change.
  explicit WriteProbe(const std::string& file);
  ~WriteProbe();
  WriteProbe(const WriteProbe&) = delete;
  WriteProbe& operator=(const WriteProbe&) = delete;

  // Empty: it takes writes. Otherwise why not.
  std::string Look() const;

 private:
  const std::string path_;
  const int descriptor_;
  struct stat opened_ {};
};

}  // namespace belfry::store
