// SPDX-License-Identifier: Apache-2.0
//
// What belfryd --dev changes: other defaults, and a data directory that goes with the process.
//
// Threads: Confined to the main thread.
#pragma once

#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/daemon/ports_file.h"
#include "common/status.h"

namespace belfry::daemon {

class DevMode {
 public:
  DevMode() = default;
  ~DevMode();
  DevMode(const DevMode&) = delete;
  DevMode& operator=(const DevMode&) = delete;

  // Makes the directory. Returns the defaults, as "key=value".
  StatusOr<std::vector<std::string>> Begin();
  // After Begin: the variables of a ready Pusher app, with the settings of its topics.
  StatusOr<std::vector<std::string>> AddApp() const;

 private:
  std::string directory_;
};

// For people, one line each.
std::string AddressesOf(const config::Config& config, const Ports& ports);

}  // namespace belfry::daemon
