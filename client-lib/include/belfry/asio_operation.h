// SPDX-License-Identifier: Apache-2.0
//
// Implementation details of asio.h: chooses standalone Asio or Boost.Asio, and passes a result from
// a library thread to a completion handler.
//
// Threads: a result may arrive on any thread, concurrently with a cancellation on the handler's
// executor.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "belfry/error.h"
#include "belfry/fetch.h"

#if defined(BELFRY_BOOST_ASIO) || !__has_include(<asio/post.hpp>) || \
    (defined(BOOST_ASIO_DETAIL_CONFIG_HPP) && !defined(ASIO_DETAIL_CONFIG_HPP))
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/version.hpp>
// Keeps the classes for the two kinds of Asio apart, in a program that has both.
#define BELFRY_ASIO_KIND [[gnu::abi_tag("boost")]]
#if BOOST_ASIO_VERSION >= 102000
#include <boost/asio/associated_cancellation_slot.hpp>
#define BELFRY_ASIO_CANCELS
#endif
namespace belfry::detail {
namespace net = ::boost::asio;
}  // namespace belfry::detail
#else
#include <asio/any_io_executor.hpp>
#include <asio/associated_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#define BELFRY_ASIO_KIND
#define BELFRY_ASIO_CANCELS
namespace belfry::detail {
namespace net = ::asio;
}  // namespace belfry::detail
#endif

namespace belfry::detail {

enum class Cancellation {
  kNever,
  // The operation may still take effect, so it cannot honour a total cancellation.
  kWithEffects,
  kWithoutEffects,
};

template <class Result, class Handler>
class BELFRY_ASIO_KIND AsioOperation {
 public:
  AsioOperation(const net::any_io_executor& io, Handler handler, std::shared_ptr<void> delay)
      : waiter_(std::in_place, io, std::move(handler), std::move(delay)) {}

  // `begin` takes a callback for the result, and may return a CancelFunction. `delay` is kept until
  // the handler has returned.
  template <Cancellation Cancels, class Begin>
  static void Start(const net::any_io_executor& io, Handler handler, Begin& begin,
                    std::shared_ptr<void> delay) {
    const auto operation =
        std::make_shared<AsioOperation>(io, std::move(handler), std::move(delay));
    if constexpr (Cancels != Cancellation::kNever) Listen(operation, Cancels);
    const auto done = [operation](Result result) { operation->Complete(std::move(result)); };
    if constexpr (std::is_void_v<decltype(begin(done))>) {
      begin(done);
    } else {
      operation->cancel_ = begin(done);
    }
  }

 private:
  // Keeps both executors from running out of work.
  struct Waiter {
    using HandlerExecutor = net::associated_executor_t<Handler, net::any_io_executor>;

    Waiter(const net::any_io_executor& io, Handler given, std::shared_ptr<void> delay)
        : drain_delay(std::move(delay)),
          io_work(io),
          handler_work(net::get_associated_executor(given, io)),
          handler(std::move(given)) {}

    std::shared_ptr<void> drain_delay;
    net::executor_work_guard<net::any_io_executor> io_work;
    net::executor_work_guard<HandlerExecutor> handler_work;
    Handler handler;
  };

  static void Listen([[maybe_unused]] const std::shared_ptr<AsioOperation>& operation,
                     [[maybe_unused]] Cancellation cancels) {
#ifdef BELFRY_ASIO_CANCELS
    auto slot = net::get_associated_cancellation_slot(operation->waiter_->handler);
    if (!slot.is_connected()) return;
    slot.assign([weak = std::weak_ptr(operation), cancels](net::cancellation_type asked) {
      const bool only_total = asked == net::cancellation_type::total;
      if (asked == net::cancellation_type::none) return;
      if (only_total && cancels == Cancellation::kWithEffects) return;
      if (const auto alive = weak.lock()) alive->Cancel();
    });
#endif
  }

  void Cancel() {
    Result result;
    result.error = {.code = Error::kCancelled, .text = "the application cancelled the operation"};
    Complete(std::move(result));
    if (cancel_) cancel_();
  }

  void Complete(Result result) {
    if (is_complete_.exchange(true)) return;
    const net::any_io_executor io = waiter_->io_work.get_executor();
    const auto executor = waiter_->handler_work.get_executor();
    auto call = [waiter = std::move(*waiter_), kept = std::move(result)]() mutable {
#ifdef BELFRY_ASIO_CANCELS
      auto slot = net::get_associated_cancellation_slot(waiter.handler);
      if (slot.is_connected()) slot.clear();
#endif
      std::move(waiter.handler)(std::move(kept));
    };
    waiter_.reset();
    net::post(io, net::bind_executor(executor, std::move(call)));
  }

  std::atomic<bool> is_complete_{false};
  std::optional<Waiter> waiter_;
  CancelFunction cancel_;
};

}  // namespace belfry::detail
