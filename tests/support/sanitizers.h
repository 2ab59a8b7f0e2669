// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gtest/gtest.h>

// Starts a test that uses up the file descriptors. UBSan, which the asan preset includes, needs a
// pipe to check an object's type, and reports a wrong type without one.
#if defined(__SANITIZE_ADDRESS__)
#define BELFRY_SKIP_IF_SANITIZER_NEEDS_DESCRIPTORS() GTEST_SKIP() << "UBSan needs free descriptors"
#else
#define BELFRY_SKIP_IF_SANITIZER_NEEDS_DESCRIPTORS() static_cast<void>(0)
#endif
