// SPDX-License-Identifier: Apache-2.0
//
// The loader gives the shared library each protobuf function from the first object that has one of
// that name. Beside another version of protobuf, that is a mix of two versions, which crashes.
//
// Threads: Thread-safe.
#pragma once

#include "belfry/error.h"

namespace belfry::client {

// An error with the remedy, if the library's protobuf functions come from more than one object.
Error CheckProtobuf();

}  // namespace belfry::client
