// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/dev_mode.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "broker/daemon/start_check.h"
#include "broker/store/files/file_bytes.h"
#include "common/unix_address.h"

namespace belfry::daemon {
namespace {

constexpr std::string_view kDevKey = "app-key";
constexpr std::string_view kDevSecret = "app-secret";

// A developer's machine often runs a Redis server.
std::string UsualOrFree(uint16_t port) {
  const std::string usual = fmt::format("127.0.0.1:{}", port);
  return BindError(*reactor::HostPort::Parse(usual)) == 0 ? usual : "127.0.0.1:0";
}

}  // namespace

DevMode::~DevMode() {
  std::error_code ignored;
  if (!directory_.empty()) std::filesystem::remove_all(directory_, ignored);
}

StatusOr<std::vector<std::string>> DevMode::Begin() {
  const char* const chosen = std::getenv("TMPDIR");
  const std::string parent = chosen != nullptr && *chosen != '\0' ? chosen : "/tmp";
  std::string path = std::filesystem::absolute(parent) / "belfry-dev-XXXXXX";
  if (mkdtemp(path.data()) == nullptr) {
    return FailedPrecondition(fmt::format("cannot create a directory in {}: {}; set TMPDIR", parent,
                                          std::strerror(errno)));
  }
  directory_ = path;
  return std::vector<std::string>{
      "node.data_dir=" + directory_,
      "listen.peer=",
      "node.runtime_dir=" + directory_,
      "listen.http=" + UsualOrFree(7452),
      "listen.web=" + UsualOrFree(7454),
      "listen.redis=" + UsualOrFree(6379),
      "web.origins=http://localhost:*,http://127.0.0.1:*,http://[::1]:*",
      "console.allow_anonymous=true",
      "store.ballast=0"};
}

StatusOr<std::vector<std::string>> DevMode::AddApp() const {
  const std::string secret_file = directory_ + "/pusher.secret";
  if (Status written = store::ReplaceFile(secret_file, fmt::format("{}\n", kDevSecret));
      !written.ok()) {
    return written;
  }
  const std::string app = "BELFRYD_PUSHER__0__";
  // After the tables that the developer has, so that those come first.
  const auto topics = [](int table, std::string_view setting) {
    return fmt::format("BELFRYD_TOPICS__99999{}__{}", table, setting);
  };
  return std::vector<std::string>{app + "ID=app-id",
                                  fmt::format("{}KEY={}", app, kDevKey),
                                  app + "SECRET_FILE=" + secret_file,
                                  app + "CLIENT_EVENTS=true",
                                  app + "RESUME=2m",
                                  topics(0, "MATCH=app-id.members.>"),
                                  topics(0, "REPLAY=memory"),
                                  topics(0, "KEYS=10000"),
                                  topics(1, "MATCH=app-id.cache.>"),
                                  topics(1, "REPLAY=memory"),
                                  topics(1, "RETAIN_MESSAGES=100"),
                                  topics(2, "MATCH=app-id.events.>"),
                                  topics(2, "REPLAY=memory"),
                                  topics(2, "RETAIN_AGE=10m")};
}

std::string AddressesOf(const config::Config& config, const Ports& ports) {
  std::string text = "Belfry is ready for development.\n";
  const auto add = [&text](std::string_view what, std::string_view scheme, std::string_view listen,
                           std::optional<uint16_t> port) {
    const auto [tcp, path] = ListenAddresses::Of(listen);
    if (port) {
      text +=
          fmt::format("  {:<13}{}://{}:{}\n", what, scheme, tcp.substr(0, tcp.rfind(':')), *port);
    }
    if (path) text += fmt::format("  {:<13}{}{}\n", what, kUnixScheme, *path);
  };
  const bool tls = !config.security.tls.cert.empty();
  add("clients", "belfry", config.listen.grpc, ports.grpc);
  add("HTTP API", tls ? "https" : "http", config.listen.web, ports.web);
  add("Redis", tls ? "rediss" : "redis", config.listen.redis, ports.redis);
  for (const config::PusherConfig& app : config.pusher) {
    const bool is_ready_made = app.secret_file.starts_with(config.node.runtime_dir + "/pusher.");
    text += fmt::format("  {:<13}id {}, key {}{}, at the HTTP API's port\n", "Pusher app", app.id,
                        app.key, is_ready_made ? fmt::format(", secret {}", kDevSecret) : "");
  }
  add("status page", "http", config.listen.http, ports.http);
  return text + fmt::format("  {:<13}{}\n", "data", config.node.data_dir);
}

}  // namespace belfry::daemon
