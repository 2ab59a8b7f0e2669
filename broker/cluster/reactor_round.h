// SPDX-License-Identifier: Apache-2.0
//
// Lets reactor 0 ask every reactor of its node, and continue when all have answered.
//
// Threads: `ask` runs on each reactor, possibly concurrently, and `done` runs on reactor 0.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "broker/core/broker.h"

namespace belfry::cluster {

// `ask(broker, answer)` calls `answer` once, at any time. `done` gets the answers in any order.
template <class Answer, class Ask>
void AskReactors(core::Node& node, const Ask& ask, std::function<void(std::vector<Answer>)> done) {
  const auto answers = std::make_shared<std::vector<Answer>>();
  const std::function<void(Answer)> answer = [&node, answers, done = std::move(done)](Answer one) {
    node.control(0, [&node, answers, done, one = std::move(one)](core::Broker&) mutable {
      answers->push_back(std::move(one));
      if (answers->size() == node.interest.reactors()) done(std::move(*answers));
    });
  };
  for (core::DestinationId reactor = 0; reactor < node.interest.reactors(); ++reactor) {
    node.control(reactor, [ask, answer](core::Broker& broker) { ask(broker, answer); });
  }
}

// Like AskReactors, but collects no answers.
template <class Tell>
void TellReactors(
    core::Node& node, Tell tell, std::function<void()> done = [] {}) {
  AskReactors<bool>(
      node,
      [tell = std::move(tell)](core::Broker& broker, const auto& answer) {
        tell(broker);
        answer(true);
      },
      [done = std::move(done)](const std::vector<bool>&) { done(); });
}

}  // namespace belfry::cluster
