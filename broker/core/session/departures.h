// SPDX-License-Identifier: Apache-2.0
//
// The most recently ended sessions of a reactor. Client library sessions have a separate list, so
// that browser churn does not evict the entry of a server.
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
  // When the session's connection ended.
  Instant at;
  // See SessionTrail::left_because.
  std::string because;
  std::optional<RefusedSubscription> last_refusal;
};

class Departures {
 public:
  // The capacity of each list.
  static constexpr size_t kKeptMax = 1000;

  void Add(Departure departure, bool of_library) {
    std::deque<Departure>& list = of_library ? of_libraries_ : others_;
    if (list.size() == kKeptMax) list.pop_front();
    list.push_back(std::move(departure));
  }

  // Returns the latest departure that satisfies `test`, or null.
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
