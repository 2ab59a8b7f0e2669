// SPDX-License-Identifier: Apache-2.0
//
// belfryd. Exit status: 0 after a drain, 1 when it cannot start (or reload), 2 for wrong usage, 3
// when what lies in node.data_dir is damaged or of a newer version: trying again cannot help, and
// the systemd unit does not.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <sstream>
#include <string>
#include <system_error>
#include <variant>
#include <vector>

#include "broker/config/environment.h"
#include "broker/config/load.h"
#include "broker/config/print.h"
#include "broker/daemon/application.h"
#include "broker/daemon/command_line.h"
#include "broker/daemon/config_warnings.h"
#include "broker/daemon/dev_mode.h"
#include "broker/daemon/machine_share.h"
#include "broker/daemon/reload_socket.h"
#include "broker/daemon/service_paths.h"
#include "broker/daemon/signals.h"
#include "broker/daemon/start_check.h"
#include "broker/observability/line_writer.h"
#include "broker/observability/logging.h"
#include "broker/replicas/settings/shared_settings_file.h"
#include "broker/store/backup/idempotency_key_list.h"
#include "broker/store/backup/restoring.h"
#include "common/clock.h"

namespace {

const char* ErrorPrefix() {
  return belfry::observability::JournalPrefix(belfry::observability::LogLevel::kError);
}

int Fail(const belfry::Status& status) {
  // Not by stdio: a reader that has stopped must not keep the process from ending.
  belfry::observability::LineWriter writer(STDERR_FILENO, [](uint64_t) { return std::string(); });
  std::istringstream lines("belfryd: " + belfry::MessageOf(status));
  for (std::string line; std::getline(lines, line);) writer.Write(ErrorPrefix() + line);
  return status.code() == belfry::StatusCode::kDataLoss ? 3 : 1;
}

// Any thread may run out of threads or descriptors, also in RocksDB and gRPC, where nothing catches
// it.
void EndIfAtALimit() {
  try {
    if (std::current_exception()) throw;
  } catch (const std::system_error& error) {
    const bool lacks_files = error.code().value() == EMFILE;
    if (!lacks_files && error.code() != std::errc::resource_unavailable_try_again) return;
    // Not by Fail, which needs a thread.
    std::fputs(ErrorPrefix(), stderr);
    std::fputs(
        lacks_files
            ? "belfryd: cannot start: Too many open files; raise LimitNOFILE or lower io.threads\n"
            : "belfryd: cannot start a thread; raise TasksMax, ulimit -u or the container's limit "
              "on processes\n",
        stderr);
    _exit(1);
  } catch (...) {
    return;
  }
}

void PrintWarnings(const std::vector<std::string>& warnings) {
  for (const std::string& warning : warnings) {
    std::fprintf(stderr, "belfryd: warning: %s\n", warning.c_str());
  }
}

// Makes relative paths mean what they mean to the service. Returns false if the service has no
// working directory yet.
bool EnterServiceDirectory(std::string& config_path) {
  const auto directory = belfry::daemon::ServiceDirectory(config_path);
  std::error_code unknown;
  if (!directory || std::filesystem::equivalent(*directory, ".", unknown)) return true;
  config_path = std::filesystem::absolute(config_path, unknown);
  std::fprintf(stderr, "belfryd: relative paths start at %s, as for the service\n",
               directory->c_str());
  return chdir(directory->c_str()) == 0;
}

// Prints how many topics the folder has and, after a space, what is damaged.
int CompleteRestore(const std::string& folder, const std::optional<std::string>& filter) {
  const belfry::SystemClock clock;
  belfry::observability::Log log(clock, belfry::observability::LogLevel::kError,
                                 belfry::observability::LogFormat::kText);
  const auto restored = belfry::store::CompleteRestore(folder, clock, log);
  if (!restored.ok()) return Fail(restored.status());
  const belfry::Status reset = belfry::replicas::SharedSettingsFile::ForgetVotes(folder);
  if (!reset.ok()) return Fail(reset);
  if (filter) {
    std::ofstream list(folder + "/idempotency-keys", std::ios::binary);
    const belfry::Status listed = belfry::store::ListIdempotencyKeys(
        folder + "/store", {belfry::FilterKind::kWildcard, *filter}, clock, log, list);
    if (!listed.ok()) return Fail(listed);
  }
  std::printf("%s %s\n", std::to_string(restored->topics).c_str(), restored->damage.c_str());
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  using namespace belfry;
  auto parsed = daemon::ParseCommandLine(argc, argv);
  if (const int* exit_status = std::get_if<int>(&parsed)) return *exit_status;
  auto& command_line = std::get<daemon::CommandLine>(parsed);

  if (command_line.reload) return daemon::AskForReload();
  if (command_line.restored_path) {
    return CompleteRestore(*command_line.restored_path, command_line.restored_filter);
  }
  const bool has_working_directory = !command_line.check_config || !command_line.config_path ||
                                     EnterServiceDirectory(*command_line.config_path);
  daemon::DevMode dev;
  if (command_line.dev) {
    auto defaults = dev.Begin();
    if (!defaults.ok()) return Fail(defaults.status());
    command_line.surroundings.defaults = *std::move(defaults);
  }
  const auto load = [&command_line] {
    return config::Load(command_line.config_path, command_line.sets, command_line.surroundings);
  };
  auto config = load();
  // Not in a cluster, whose nodes must agree on their [[topics]].
  if (command_line.dev && config.ok() && config->pusher.empty() && !config->listen.web.empty() &&
      !config->cluster.any()) {
    const auto variables = dev.AddApp();
    if (!variables.ok()) return Fail(variables.status());
    std::ranges::copy(*variables, std::back_inserter(command_line.surroundings.environment));
    config = load();
  }
  if (!config.ok() || command_line.print_config) {
    PrintWarnings(config::UnknownVariables(command_line.surroundings.environment));
  }
  if (!config.ok()) return Fail(config.status());
  if (command_line.print_config) {
    std::fputs(config::Print(*config).c_str(), stdout);
    return 0;
  }
  if (const Status kept = daemon::CheckNotErased(config->node.data_dir, command_line); !kept.ok()) {
    return Fail(kept);
  }
  if (command_line.check_config) {
    const SystemClock clock;
    daemon::ConfigWarnings warnings(clock);
    warnings.Take(*config, command_line);
    PrintWarnings(warnings.All());
    const Status status = daemon::CheckStart(*config, has_working_directory);
    if (!status.ok()) return Fail(status);
    std::puts("configuration ok");
    return 0;
  }
  daemon::KeepFreedMemoryWithin(daemon::MemoryLimit(*config));
  static const std::terminate_handler abort_with_reason = std::set_terminate([] {
    EndIfAtALimit();
    abort_with_reason();
  });
  std::optional<daemon::Application> application;
  try {
    daemon::Signals::Block();
    application.emplace(command_line, *config);
  } catch (const std::system_error& error) {
    EndIfAtALimit();
    return Fail(ResourceExhausted("cannot start the event loops: " + error.code().message() +
                                  "; raise LimitNOFILE or lower io.threads"));
  }
  if (const Status status = application->Start(); !status.ok()) return Fail(status);
  const Status ended = application->Run();
  return ended.ok() ? 0 : Fail(ended);
}
