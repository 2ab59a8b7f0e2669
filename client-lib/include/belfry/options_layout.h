// SPDX-License-Identifier: Apache-2.0
//
// Lets structs of options grow while compiled programs keep working. Each struct has an
// OptionsLayout at a fixed place, and new options are appended behind it. Given the struct of an
// older version, the library lets the program's own code assign it to a current one, whose newer
// options keep their defaults.
//
// Threads: Immutable value.
#pragma once

#include <cstdint>

#include "belfry/export.h"

// Gives a struct other symbols than it has in programs that were built with 0.5 or earlier.
#define BELFRY_OPTIONS [[gnu::abi_tag("v6")]]

namespace belfry {

namespace client {
template <class Options>
class CurrentOptions;
}  // namespace client

// Rises by one with each release that adds an option.
inline constexpr uint32_t kOptionsRevision = 1;

// Tells the library with which headers a struct of options was compiled.
template <class Options>
class OptionsLayout {
 public:
  // Describes the struct as these headers declare it.
  constexpr OptionsLayout() noexcept : size_(sizeof(Options)), assign_(&Assign) {}
  // The same, because the original may have been compiled with other headers.
  constexpr OptionsLayout(const OptionsLayout& /*other*/) noexcept : OptionsLayout() {}
  // Changes nothing, for the same reason.
  constexpr OptionsLayout& operator=(const OptionsLayout& /*other*/) noexcept { return *this; }

 private:
  friend class client::CurrentOptions<Options>;

  // Hidden, so that each shared object of a process has its own.
  [[gnu::visibility("hidden")]] static void Assign(const Options& from, Options& to) { to = from; }

  uint32_t revision_ = kOptionsRevision;
  uint32_t size_;
  void (*assign_)(const Options& from, Options& to);
};

}  // namespace belfry
