// SPDX-License-Identifier: Apache-2.0
#include "cli/bench/bench_door.h"

#include "cli/text/text.h"

namespace belfry::cli {

bench::BelfryDoor BenchDoor::Door() {
  bench::BelfryDoor door;
  door.options = [this](size_t client) {
    ClientOptions options = OptionsFor(global_);
    options.on_state = [&reason = reasons_[client]](const StateChange& change) {
      reason.Note(change);
    };
    return options;
  };
  door.login = LoginFor(global_);
  door.explain_options = [](const Error& error) {
    return TerminalText(error.text) + "; see belfry bench --help";
  };
  door.explain_absence = [this](size_t client) { return reasons_[client].Explain(global_); };
  door.cpu_seconds = [this] { return broker_cpu_.Seconds(); };
  return door;
}

}  // namespace belfry::cli
