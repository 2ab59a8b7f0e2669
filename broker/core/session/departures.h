// SPDX-License-Identifier: Apache-2.0
//
// The sessions of a reactor that have ended last. Those of client libraries have a list of their
// own, so that the comings and goings of browsers do not push a server out.
//
// Threads: Confined to its reactor.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "broker/core/node/session_directory.h"
#include "broker/core/session/session_trail.h"

namespace belfry::core {

struct Departure {
  SessionId session = 0;
  std::string client_id;
  std::string user;
  std::string address;
  // When its connection ended.
  Instant at;
  // As in SessionTrail.
  std::string because;
  std::optional<RefusedSubscription> last_refusal;
};

class Departures {
 public:
  // Of each list.
  static constexpr size_t kKeptMax = 1000;

  void Add(Departure departure, bool of_library) {
    std::deque<Departure>& list = of_library ? of_libraries_ : others_;
    if (list.size() == kKeptMax) list.pop_front();
    list.push_back(std::move(departure));
  }

  // The latest that passes the test. Null: there is none.
  template <class Test>
  const Departure* Latest(const Test& test) const {
    const Departure* latest = nullptr;
    for (const std::deque<Departure>* list : {&of_libraries_, &others_}) {
      for (const Departure& one : *list) {
        if ((latest == nullptr || one.at >= latest->at) && test(one)) latest = &one;
      }
    }
    return latest;
  }

 private:
  std::deque<Departure> of_libraries_;
  std::deque<Departure> others_;
};

}  // namespace belfry::core
