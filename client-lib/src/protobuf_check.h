// SPDX-License-Identifier: Apache-2.0
//
// The loader resolves each protobuf function of the shared library to the first object that defines
// it. If the process has another version of protobuf, the two versions get mixed, which crashes.
//
// Threads: Thread-safe.
#pragma once

#include "belfry/error.h"

namespace belfry::client {

// Returns an error that describes the fix, if the library's protobuf functions come from more than
// one object.
Error CheckProtobuf();

}  // namespace belfry::client
