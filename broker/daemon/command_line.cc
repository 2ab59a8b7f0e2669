// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/command_line.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>

#include "common/empty_option.h"
#include "common/help_layout.h"
#include "common/url.h"
#include "common/version_line.h"

namespace belfry::daemon {

std::variant<CommandLine, int> ParseCommandLine(int argc, char** argv) {
  CommandLine line;
  CLI::App app("belfryd: the Belfry broker", "belfryd");
  app.formatter(std::make_shared<HelpLayout>());
  app.footer(
      "Without --config, belfryd uses its built-in defaults: one node on loopback.\n"
      "A variable such as BELFRYD_NODE__ID overrides the file, and --set overrides both.\n"
      "Signals: TERM and INT drain and stop the node, HUP reloads the configuration.\n\n"
      "Example:\n"
      "  belfryd --config /etc/belfry/belfry.toml --set log.level=debug");
  CLI::Option* const config =
      app.add_option("--config", line.config_path,
                     "read this TOML file (conf/belfry.toml shows every key)")
          ->type_name("FILE");
  CLI::Option* const set = app.add_option("--set", line.sets, "override one key; can be repeated")
                               ->type_name("KEY=VALUE")
                               ->allow_extra_args(false);
  app.add_option("--ports-file", line.ports_path,
                 "write the listeners' ports to this file as JSON once all are listening")
      ->type_name("FILE");
  app.add_flag("--dev", line.dev,
               "run for development: a temporary data directory, the HTTP API and the Redis "
               "listener on loopback, pages from localhost allowed");
  app.add_flag("--check-config", line.check_config, "check the configuration and exit");
  app.add_flag("--print-config", line.print_config,
               "print the effective configuration with every key, and exit");
  app.add_flag("--reload", line.reload,
               "reload the configuration of the running broker that has the same "
               "$RUNTIME_DIRECTORY, and wait for the result")
      ->excludes(config)
      ->excludes(set);
  // For `belfry restore`, and not for people: no group lists it.
  app.add_option("--complete-restore", line.restored_path)->group("");
  app.add_option("--list-idempotency-keys", line.restored_filter)->group("");
  app.set_version_flag("--version", VersionLine("belfryd"), "print the version");
  if (const Status status = CheckNoEmptyValue({argv + 1, argv + argc}); !status.ok()) {
    std::fprintf(stderr, "belfryd: %s\n", std::string(status.message()).c_str());
    return 2;
  }
  try {
    app.parse(argc, argv);
  } catch (const CLI::Success& success) {
    return app.exit(success);
  } catch (const CLI::ParseError& error) {
    std::fprintf(stderr, "belfryd: %s; see belfryd --help\n",
                 WordsWithoutSecrets(error.what()).c_str());
    return 2;
  }
  for (char** entry = environ; *entry != nullptr; ++entry) {
    line.surroundings.environment.emplace_back(*entry);
  }
  return line;
}

}  // namespace belfry::daemon
