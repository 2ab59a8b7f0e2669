// SPDX-License-Identifier: Apache-2.0
//
// Belfry as a benchmark of replay sees it: a client of the library for each publisher and each
// reader, each with its own connection; readers subscribe with Start::Earliest.
//
// Threads: as ReplaySystem says. Fails: Connect and StartReading, with a text made by whoever gave
// the options. A topic without replay refuses publishes that are to be stored; the refusal says
// what to configure.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "belfry/client.h"
#include "bench/load/belfry_door.h"
#include "bench/load/replay_system.h"

namespace belfry::bench {

// For a load with keys.
struct ValuesLoad {
  // Readers get the values in requests of so many keys. 0: they subscribe.
  uint64_t get_batch = 0;
  // The header belfry-ttl of each message. Empty: values do not expire.
  std::string ttl;
  // Each message has an idempotency key of its own.
  bool idempotency_keys = false;
};

// Clients are numbered: the publishers, then the readers.
class BelfryReplaySystem final : public ReplaySystem {
 public:
  explicit BelfryReplaySystem(BelfryDoor door, ValuesLoad values = {});
  ~BelfryReplaySystem() override;

  Status Connect(const ReplayPlan& plan, const AllSettlements& settlements,
                 Duration patience) override;
  DurableWire& PublisherWire(uint32_t index) override;
  Status StartReading(const ReadTallies& tallies) override;
  std::optional<double> ServerCpuSeconds() override { return door_.cpu_seconds(); }
  void Disconnect() override;

 private:
  class Wire;

  void GetValues(Client& client, ReadTally& tally) const;

  const BelfryDoor door_;
  const ValuesLoad values_;
  const ReplayPlan* plan_ = nullptr;
  Start start_ = Start::Earliest();
  std::vector<std::unique_ptr<Wire>> wires_;
  std::vector<std::unique_ptr<Client>> readers_;
  std::vector<Subscription> subscriptions_;
  std::vector<std::jthread> getters_;
};

}  // namespace belfry::bench
