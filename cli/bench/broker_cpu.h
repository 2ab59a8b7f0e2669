// SPDX-License-Identifier: Apache-2.0
//
// The CPU time of the broker that is measured, as it says itself.
//
// Threads: Confined to its owner. Units: seconds since the process began. Fails: unset from when
// the broker did not answer, or another process did.
#pragma once

#include <optional>

#include "cli/connection/admin.h"
#include "cli/output/node_change.h"
#include "common/clock.h"

namespace belfry::cli {

class BrokerCpu {
 public:
  explicit BrokerCpu(Admin& admin) : admin_(admin) {}

  std::optional<double> Seconds();

 private:
  Admin& admin_;
  const SystemClock clock_;
  std::optional<NodeLook> last_;
  bool other_ = false;
};

}  // namespace belfry::cli
