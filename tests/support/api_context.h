// SPDX-License-Identifier: Apache-2.0
//
// A real api::Context for listeners under test: without users at first, and with a log to look at.
//
// Threads: Confined to the test. Ownership: the brokers outlive it.
#pragma once

#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "broker/api/context.h"
#include "tests/support/log_lines.h"

namespace belfry::test {

class ApiContext {
 public:
  // With the brokers and the clock of a hand-driven node.
  template <class Node>
  explicit ApiContext(Node& node) : ApiContext(node.clock, {}) {
    for (const auto& broker : node.brokers) context.brokers.push_back(broker.get());
  }
  ApiContext(const Clock& clock, std::vector<core::Broker*> brokers)
      : log(clock, observability::LogLevel::kInfo, observability::LogFormat::kText, lines.Writer()),
        authenticator([this](auto check) { checks.push_back(std::move(check)); }, nullptr, log,
                      clock),
        context{authenticator, log, clock, std::move(brokers)} {}

  // Passwords are checked when the test says so.
  void CheckPasswords() {
    for (; !checks.empty(); checks.pop_front()) checks.front()();
  }

  std::deque<std::function<void()>> checks;
  observability::LogLines lines;
  observability::Log log;
  auth::Authenticator authenticator;
  api::Context context;
};

}  // namespace belfry::test
