// SPDX-License-Identifier: Apache-2.0
//
// Presents the application's options as the current version of their struct. The application's
// struct may be shorter (belfry/options_layout.h), so each entry point reads it through this class.
//
// Threads: Confined to the call that has received the options.
#pragma once

#include <optional>
#include <utility>

#include "belfry/options_layout.h"

namespace belfry::client {

template <class Options>
class CurrentOptions {
 public:
  // Makes a copy only if `given` is from an older version.
  explicit CurrentOptions(const Options& given) : given_(given) {
    if (IsOlder(given)) given.layout.assign_(given, copy_.emplace());
  }

  const Options& operator*() const { return copy_ ? *copy_ : given_; }

  // Moves from options that were passed by value, or converts them if they are older.
  static Options Take(Options& given) {
    if (IsOlder(given)) return *CurrentOptions(given);
    return std::move(given);
  }
  // Returns true if the application may have set options that this library does not know.
  static bool IsNewer(const Options& given) { return given.layout.revision_ > kOptionsRevision; }

 private:
  // The size alone misses an option that has moved into the padding at the end.
  static bool IsOlder(const Options& given) {
    return given.layout.revision_ < kOptionsRevision || given.layout.size_ < sizeof(Options);
  }

  const Options& given_;
  std::optional<Options> copy_;
};

template <class Options>
Options TakeCurrent(Options& given) {
  return CurrentOptions<Options>::Take(given);
}

}  // namespace belfry::client
