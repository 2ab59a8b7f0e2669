// SPDX-License-Identifier: Apache-2.0
//
// Implementation details of client.h: recognizes a handler that returns a coroutine such as
// asio::awaitable, which starts only when it is awaited. A std::function would discard it unrun.
//
// Threads: no state.
#pragma once

#include <coroutine>
#include <type_traits>
#include <utility>

namespace belfry::detail {

template <class Result>
using PromiseOf = typename std::coroutine_traits<Result>::promise_type;

template <class Handler, class... Arguments>
concept LazyCoroutine =
    std::is_same_v<decltype(std::declval<PromiseOf<std::invoke_result_t<Handler&, Arguments...>>&>()
                                .initial_suspend()),
                   std::suspend_always>;

}  // namespace belfry::detail
