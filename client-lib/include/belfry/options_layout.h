// SPDX-License-Identifier: Apache-2.0
//
// Lets option structs grow while compiled programs keep working. Each struct has an OptionsLayout
// at a fixed offset, and new options are appended after it. Given the struct of an older version,
// the library calls the program's own code to assign it to a current struct, whose newer options
// keep their defaults.
//
// Threads: Immutable value.
#pragma once

#include <cstdint>

#include "belfry/export.h"

// Gives a struct different symbols than it has in programs built with 0.5 or earlier.
#define BELFRY_OPTIONS [[gnu::abi_tag("v6")]]

namespace belfry {

namespace client {
template <class Options>
class CurrentOptions;
}  // namespace client

// Rises by one with each release that adds an option.
inline constexpr uint32_t kOptionsRevision = 1;

// Tells the library which headers an option struct was compiled with.
template <class Options>
class OptionsLayout {
 public:
  // Describes the struct as these headers declare it.
  constexpr OptionsLayout() noexcept : size_(sizeof(Options)), assign_(&Assign) {}
  // Ignores `other`, which may have been compiled with different headers.
  constexpr OptionsLayout(const OptionsLayout& /*other*/) noexcept : OptionsLayout() {}
  // Does nothing, because `other` may have been compiled with different headers.
  constexpr OptionsLayout& operator=(const OptionsLayout& /*other*/) noexcept { return *this; }

 private:
  friend class client::CurrentOptions<Options>;

  // Hidden visibility gives each shared object of a process its own copy.
  [[gnu::visibility("hidden")]] static void Assign(const Options& from, Options& to) { to = from; }

  uint32_t revision_ = kOptionsRevision;
  uint32_t size_;
  void (*assign_)(const Options& from, Options& to);
};

}  // namespace belfry
