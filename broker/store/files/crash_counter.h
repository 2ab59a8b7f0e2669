// SPDX-License-Identifier: Apache-2.0
//
// Counts how often this node's store has just ended the process (a failed write or sync of a log
// does), or kept it from starting, so that it does not do so for ever. The count is a file in the
// runtime directory, not on the disk that may be broken:
//
//     crashes = (word seconds "\n")*        seconds: Unix time in 20 digits
//     word    = "abort "     the process ended by SIGABRT; its handler appends the line
//             | "start "     a start ended because the store cannot be opened
//
// Other ends of the process (a stop, kill -9, a bug that is a signal of its own) are not counted.
// Failures are of one row if each came within five minutes of the one before: a disk may take that
// long to fail a write. After three aborts in a row the store is not opened; a start that is the
// third failure of either kind goes on without it. A minute after its last failure a row is over.
//
// Lifecycle: Open once in a process; from then on the handler is in place, also when the object is
// gone. TidyUp last. Threads: Open before others run; the handler is async-signal-safe. Errors:
// what is wrong with the folder.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"

namespace belfry::store {

class CrashCounter {
 public:
  static constexpr int kFailuresMax = 3;
  static constexpr int64_t kApartSeconds = 300;
  static constexpr int64_t kWindowSeconds = 60;

  // Makes the folder if it is not there (mode 0700); one that belongs to somebody else is refused.
  static StatusOr<CrashCounter> Open(const std::string& runtime_dir, int64_t now_unix_seconds);

  // Aborts of the row that was not over at Open.
  int recent() const { return recent_.aborts; }
  bool too_many() const { return recent_.aborts >= kFailuresMax; }
  // For a start whose store cannot be opened. True: it is counted, and may end, to be tried again.
  // False: it was one too many.
  bool MayEndStart(int64_t now_unix_seconds) const;

  // After a clean stop: removes the folder if it is the one among the system's temporary files, and
  // holds neither failures that count nor anything else.
  static void TidyUp(const std::string& runtime_dir, const std::string& data_dir,
                     int64_t now_unix_seconds);

 private:
  struct Failures {
    int aborts = 0;
    int starts = 0;
  };
  explicit CrashCounter(Failures recent) : recent_(recent) {}
  static Failures CountRecent(std::string_view text, int64_t now);

  Failures recent_;
};

// The first folder of $RUNTIME_DIRECTORY, where systemd separates several by colons. Empty: none.
std::string GivenRuntimeDirectory();

// Where the count is: `configured`, or GivenRuntimeDirectory(), or a folder of this user and data
// directory among the system's temporary files.
std::string RuntimeDirectory(const std::string& configured, const std::string& data_dir);

// Fails unless `folder` is a directory of this user, and not a link to one.
Status CheckRuntimeDirectory(const std::string& folder);

}  // namespace belfry::store
