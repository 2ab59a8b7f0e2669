// SPDX-License-Identifier: Apache-2.0
//
// `belfryd --reload`: asks the running broker to reload, and waits for the result. It is what
// `systemctl reload` runs, so it needs no address, certificate or configuration:
//
//     belfryd --reload                                   the broker
//     connects to $RUNTIME_DIRECTORY/reload              (the connection waits in the backlog)
//     sends SIGHUP to the listening process  ──SIGHUP──▶ accepts all connections, and reloads
//     prints the line, exits with the status ◀──answer── "0reloaded" or "1reload refused: …"
//
// Each request is therefore answered by a reload that began after it arrived, however many arrive.
//
// Threads: ReloadSocket is Confined to the main thread, ReloadAskers to its current owner. Errors:
// Open names the path and the cause. If the broker exits before it answers, the request fails.
#pragma once

#include <string>
#include <vector>

#include "common/status.h"

namespace belfry::daemon {

// The connections that wait for one reload. The destructor answers them, because parts of a reload
// run on other threads, which share ownership until they finish.
class ReloadAskers {
 public:
  ReloadAskers() = default;
  ~ReloadAskers();
  ReloadAskers(const ReloadAskers&) = delete;
  ReloadAskers& operator=(const ReloadAskers&) = delete;

  void Add(int fd) { fds_.push_back(fd); }
  // Sets the answer. Call it before the object is shared with other threads.
  void SetAnswer(bool done, const std::string& text) { answer_ = (done ? "0" : "1") + text; }

 private:
  std::vector<int> fds_;
  std::string answer_;
};

class ReloadSocket {
 public:
  ReloadSocket() = default;
  ~ReloadSocket() { Close(); }
  ReloadSocket(const ReloadSocket&) = delete;
  ReloadSocket& operator=(const ReloadSocket&) = delete;

  // Does nothing without $RUNTIME_DIRECTORY.
  Status Open();
  // Closes the socket, which fails the requests that still wait.
  void Close();
  // Accepts all waiting connections into `askers`.
  void TakeAskers(ReloadAskers& askers);

 private:
  int fd_ = -1;
};

// Implements `belfryd --reload`. Prints the result, and returns the exit status.
int AskForReload();

}  // namespace belfry::daemon
