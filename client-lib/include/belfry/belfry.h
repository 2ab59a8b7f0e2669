// SPDX-License-Identifier: Apache-2.0
//
// The whole client library in one include; client.h is where to start reading. Beside it there are
// asio.h, for those who use Asio, and direct_calls.h, for adapters to other event loops.
//
// Threads: each header says it for what is in it.
#pragma once

#if __cplusplus < 202002L
#error "belfry needs C++20; compile with -std=c++20 or newer"
#endif

#include "belfry/await_publish.h"
#include "belfry/client.h"
#include "belfry/topic_position_store.h"
#include "belfry/version.h"
