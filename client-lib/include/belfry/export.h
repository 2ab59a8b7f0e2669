// SPDX-License-Identifier: Apache-2.0
//
// What a program and the shared library must agree on. Standard types cross the interface, so
// compiler flags that change their layout are refused here.
//
// Threads: a macro has none.
#pragma once

#include <utility>

#ifdef _GLIBCXX_DEBUG
#error "belfry cannot be used with _GLIBCXX_DEBUG, which changes the layout of std::vector and std::map; use _GLIBCXX_ASSERTIONS instead"
#endif

// The build defines BELFRY_OTHER_STDLIB, also for its users, if the library is not built with
// libstdc++ and its C++11 ABI.
#if !defined(BELFRY_OTHER_STDLIB) && !(defined(__GLIBCXX__) && _GLIBCXX_USE_CXX11_ABI)
#error "belfry was built with libstdc++ and _GLIBCXX_USE_CXX11_ABI=1; use these, or build belfry and its dependencies with your standard library"
#endif

static_assert(alignof(std::pair<char, double>) == alignof(double),
              "belfry cannot be used with -fpack-struct or inside a pragma pack");

// Marks what the shared library exports; everything else is hidden.
#define BELFRY_API __attribute__((visibility("default")))
