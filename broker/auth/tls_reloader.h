// SPDX-License-Identifier: Apache-2.0
//
// The TLS settings in force, exchanged by a reload: new connections use the new ones, those that
// are open keep theirs, and bad new files change nothing.
//
// A reload has two steps, so that one that is refused elsewhere changes nothing here.
//
// Lifecycle: without Open, TLS is off; it outlives the listeners that ask it.
// Threads: Current, on and Source are Thread-safe; the rest is Confined to the main thread. How it
// fails: as the loading function.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "net/rpc/tls_context.h"
#include "common/mutex.h"
#include "common/status.h"

namespace belfry::auth {

class TlsReloader {
 public:
  // LoadServerTls, or LoadClientTls for who connects.
  using Load = StatusOr<std::shared_ptr<SSL_CTX>> (*)(const rpc::TlsFiles& files);

  explicit TlsReloader(Load load = &rpc::LoadServerTls) : load_(load) {}
  Status Open(const rpc::TlsFiles& files);

  // Null: TLS is off.
  std::shared_ptr<SSL_CTX> Current() const;
  bool on() const { return Current() != nullptr; }
  // For a listener's options. None: TLS is off.
  std::function<std::shared_ptr<SSL_CTX>()> Source() const;

  // Reads the files anew, also if their paths are the same. What it returns puts them in force.
  StatusOr<std::function<void()>> Prepare(const rpc::TlsFiles& files);

  // Loads the files in force again if they have changed, and have not changed since the last call.
  // Returns whether it did. After an error, the next call tries again.
  StatusOr<bool> Renew();
  const rpc::TlsFiles& files() const { return files_; }

 private:
  const Load load_;
  rpc::TlsFiles files_;
  // The identities, sizes and times of the files, when they were loaded and at the last Renew.
  std::string loaded_;
  std::string seen_;
  mutable Mutex mutex_;
  std::shared_ptr<SSL_CTX> current_ BELFRY_GUARDED_BY(mutex_);
};

}  // namespace belfry::auth
