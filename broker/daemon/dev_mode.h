// SPDX-License-Identifier: Apache-2.0
//
// Implements belfryd --dev: development defaults, and a temporary data directory that the
// destructor deletes.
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

  // Creates the directory. Returns the defaults, as "key=value".
  StatusOr<std::vector<std::string>> Begin();
  // Returns the environment variables that configure a sample Pusher app and its topics, and writes
  // the app's secret file. Call it after Begin.
  StatusOr<std::vector<std::string>> AddApp() const;

 private:
  std::string directory_;
};

// Returns the startup banner, with one line for each address.
std::string AddressesOf(const config::Config& config, const Ports& ports);

}  // namespace belfry::daemon
