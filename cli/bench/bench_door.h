// SPDX-License-Identifier: Apache-2.0
//
// How `belfry bench`, whatever it measures, reaches the broker: with the global options, and with
// the reason at hand why a client is not connected.
//
// Threads: made and used on the main thread; the clients note their reasons on theirs. Ownership:
// outlives the clients made through its door, and the door itself.
#pragma once

#include <cstddef>
#include <deque>

#include "bench/load/belfry_door.h"
#include "cli/bench/broker_cpu.h"
#include "cli/connection/admin.h"
#include "cli/connection/client_setup.h"
#include "cli/options/options.h"

namespace belfry::cli {

class BenchDoor {
 public:
  BenchDoor(const GlobalOptions& global, Admin& admin, size_t clients)
      : global_(global), broker_cpu_(admin), reasons_(clients) {}
  BenchDoor(const BenchDoor&) = delete;
  BenchDoor& operator=(const BenchDoor&) = delete;

  bench::BelfryDoor Door();

 private:
  const GlobalOptions& global_;
  BrokerCpu broker_cpu_;
  std::deque<LastReason> reasons_;
};

}  // namespace belfry::cli
