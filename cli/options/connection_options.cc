// SPDX-License-Identifier: Apache-2.0
#include "cli/options/connection_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cli/options/command_options.h"
#include "cli/options/contexts.h"
#include "cli/options/help_text.h"
#include "cli/options/option_values.h"
#include "cli/text/text.h"
#include "common/system_authorities.h"

namespace belfry::cli {
namespace {

Status CheckTls(const GlobalOptions& global) {
  if (global.tls_cert.empty() != global.tls_key.empty()) {
    return InvalidArgument("--tls-cert and --tls-key must be used together; pass both or neither");
  }
  if (global.tls_ca.empty() && !global.tls_cert.empty()) {
    return InvalidArgument("--tls-cert needs --tls-ca; pass the CA certificates to trust");
  }
  return Status();
}

Status CheckLogin(const GlobalOptions& global) {
  if (!global.user.empty() && !global.token_file.empty()) {
    return InvalidArgument(
        "--user (BELFRY_USER) and --token-file (BELFRY_TOKEN_FILE) are mutually exclusive; use "
        "only one");
  }
  if (global.user.empty() && !global.password_file.empty()) {
    return InvalidArgument("--password-file needs --user; pass both");
  }
  return Status();
}

// Options win over the URL's login.
void UseUrl(const BrokerUrl& url, GlobalOptions& global) {
  global.servers = global.named_servers = url.servers;
  if (url.tls && global.tls_ca.empty()) global.tls_ca = SystemAuthoritiesFile();
  if (url.user.empty() || !global.token_file.empty()) return;
  if (global.user.empty()) global.user = url.user;
  global.has_password = url.password && global.user == url.user && global.password_file.empty();
  if (global.has_password) global.password = *url.password;
}

// Returns the context options given on the command line, without those from environment variables.
Context GivenOptions(const CLI::App& app, const Parsed& parsed) {
  Context given;
  for (const std::string_view name : kContextOptions) {
    const std::string option = fmt::format("--{}", name);
    const bool is_given = std::ranges::any_of(parsed.words, [&](const std::string& word) {
      return word == option || word.starts_with(option + "=");
    });
    const auto& values = app.get_option(option)->results();
    if (is_given && !values.empty()) given.emplace(name, values.back());
  }
  return given;
}

// If `replaces_variables` is false, the context only supplies what the environment leaves unset.
Status UseContext(const std::string& name, bool replaces_variables, Invocation& invocation) {
  StatusOr<Context> context = ReadContext(name);
  if (!context.ok()) return context.status();
  GlobalOptions& global = invocation.global;
  const std::pair<const char*, std::string*> fields[] = {{"tls-ca", &global.tls_ca},
                                                         {"tls-cert", &global.tls_cert},
                                                         {"tls-key", &global.tls_key},
                                                         {"user", &global.user},
                                                         {"password-file", &global.password_file},
                                                         {"token-file", &global.token_file}};
  for (const auto& [option, field] : fields) {
    if (replaces_variables && !invocation.given.contains(option)) field->clear();
  }
  const auto given = invocation.given.find("server");
  const std::string server = given != invocation.given.end() ? given->second : (*context)["server"];
  if (server.empty()) {
    return InvalidArgument(fmt::format(
        "context {0} has no address; pass --server, or run belfry context add {0} --server ADDRESS",
        name));
  }
  const StatusOr<BrokerUrl> url = ParseBrokerUrl(server);
  // Credentials from another source replace all of the context's credentials.
  const bool url_logs_in = given != invocation.given.end() && url.ok() && !url->user.empty() &&
                           (url->password || url->user != (*context)["user"]);
  if (url_logs_in || !global.token_file.empty() ||
      (!global.user.empty() && global.user != (*context)["user"])) {
    for (const char* option : {"user", "password-file", "token-file"}) context->erase(option);
  }
  for (const auto& [option, field] : fields) {
    if (field->empty()) *field = (*context)[option];
  }
  // The context's credentials are sent to another --server only with the context's TLS.
  const StatusOr<BrokerUrl> own = ParseBrokerUrl((*context)["server"]);
  if (own.ok() && own->tls && global.tls_ca.empty()) global.tls_ca = SystemAuthoritiesFile();
  if (!url.ok())
    return InvalidArgument(fmt::format("context {}: {}", name, MessageOf(url.status())));
  UseUrl(*url, global);
  return {};
}

Status UseServer(const std::optional<BrokerUrl>& given, const std::string& context,
                 Parsed& parsed) {
  const Command& command = parsed.invocation.command;
  // These commands must work even if a context is broken.
  const bool takes_context = !std::holds_alternative<ContextCommand>(command) &&
                             !std::holds_alternative<CompletionCommand>(command);
  if (takes_context && !context.empty()) return UseContext(context, true, parsed.invocation);
  const char* const variable = std::getenv("BELFRY_URL");
  if (!given && (variable == nullptr || *variable == '\0')) {
    if (!takes_context) return {};
    const StatusOr<std::string> current = ReadCurrentContext();
    if (!current.ok()) return current.status();
    if (std::getenv("BELFRY_CONTEXT") != nullptr && parsed.invocation.remark.empty()) {
      parsed.invocation.remark =
          fmt::format("# BELFRY_CONTEXT is empty, so the command uses {}",
                      current->empty() ? parsed.invocation.global.servers.front()
                                       : "the current context " + TerminalText(*current));
    }
    return current->empty() ? Status() : UseContext(*current, false, parsed.invocation);
  }
  const StatusOr<BrokerUrl> url = given ? *given : ParseBrokerUrl(variable);
  if (!url.ok()) return InvalidArgument("BELFRY_URL: " + MessageOf(url.status()));
  UseUrl(*url, parsed.invocation.global);
  return Status();
}

}  // namespace

void AddGlobalOptions(CLI::App& app, Parsed& parsed) {
  const CommandOptions options(app, parsed);
  GlobalOptions& global = parsed.invocation.global;
  const auto url = std::make_shared<std::optional<BrokerUrl>>();
  const auto context = std::make_shared<std::string>();
  app.callback([&app, &parsed, url, context] {
    parsed.invocation.given = GivenOptions(app, parsed);
    parsed.Note(UseServer(*url, *context, parsed));
    parsed.Note(CheckTls(parsed.invocation.global));
    parsed.Note(CheckLogin(parsed.invocation.global));
  });
  options
      .Add("--server", "ADDRESS", *url, ParseBrokerUrl,
           "broker addresses, HOST:PORT[,HOST:PORT], unix:PATH, or a belfry:// URL (belfrys:// for "
           "TLS) (default: BELFRY_URL, or 127.0.0.1:7450)")
      ->envname("BELFRY_SERVER");
  options
      .Add("--context", "NAME", *context, ParseContextName,
           "connect as this context says (see belfry context)")
      ->envname("BELFRY_CONTEXT");
  const auto add_file = [&app](const char* name, std::string& file, const char* variable,
                               const char* description) {
    // An empty file name must not disable TLS or authentication.
    const auto check = [](const std::string& text) {
      return text.empty() ? "the file name is empty" : "";
    };
    app.add_option(name, file, description)
        ->check(CLI::Validator(check, ""))
        ->envname(variable)
        ->type_name("FILE");
  };
  add_file("--tls-ca", global.tls_ca, "BELFRY_TLS_CA", "CA certificates to trust; enables TLS");
  add_file("--tls-cert", global.tls_cert, "BELFRY_TLS_CERT", "client certificate for mutual TLS");
  add_file("--tls-key", global.tls_key, "BELFRY_TLS_KEY", "private key for the client certificate");
  options.Add("--user", "NAME", global.user, ParseUser, "log in as this user")
      ->envname("BELFRY_USER");
  add_file(
      "--password-file", global.password_file, "BELFRY_PASSWORD_FILE",
      "read the password from the first line of FILE, or - for standard input (default: prompt)");
  add_file("--token-file", global.token_file, "BELFRY_TOKEN_FILE",
           "read a token from the first line of FILE, on every connection");
  options.Add("--timeout", "DUR", global.timeout, ParseDuration,
              "how long to wait for a response (default 10s)");
  options.AddFlag("--json", global.json, "print one JSON object per line");
}

void AddContexts(CLI::App& app, Parsed& parsed) {
  using Action = ContextCommand::Action;
  CommandOptions(app, parsed, "contexts", "list the saved connection options", kContextsHelp)
      .Fill<ContextCommand>();
  CLI::App* group = AddGroup(app, "context", "save connection options under a name", kContextHelp);
  const auto add_name = [](const CommandOptions& options, ContextCommand& command, Action action) {
    command.action = action;
    return options.Add("NAME", "TEXT", command.name, ParseContextName, "context name");
  };
  const CommandOptions add(*group, parsed, "add", "create or replace a context", kContextAddHelp);
  auto& added = add.Fill<ContextCommand>([&app, &parsed](ContextCommand& /*given*/) {
    if (GivenOptions(app, parsed).contains("server")) return Status();
    return InvalidArgument("a context needs an address; pass --server");
  });
  add_name(add, added, Action::kAdd)->required();
  const CommandOptions use(*group, parsed, "use", "make a context the current one",
                           kContextUseHelp);
  auto& used = use.Fill<ContextCommand>([](ContextCommand& given) {
    if (given.name.empty() == given.none) return Status();
    return InvalidArgument("specify either a context or --none; belfry contexts lists them");
  });
  add_name(use, used, Action::kUse);
  use.AddFlag("--none", used.none, "have no current context");
  const CommandOptions show(*group, parsed, "show", "show a context, by default the current one",
                            kContextShowHelp);
  add_name(show, show.Fill<ContextCommand>(), Action::kShow);
  const CommandOptions erase(*group, parsed, "delete", "delete a context", kContextDeleteHelp);
  add_name(erase, erase.Fill<ContextCommand>(), Action::kDelete)->required();
}

}  // namespace belfry::cli
