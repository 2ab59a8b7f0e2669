// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/dev_mode.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "broker/daemon/start_check.h"

namespace belfry::daemon {
namespace {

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
      "store.ballast=0"};
}

std::string AddressesOf(const config::Config& config, const Ports& ports) {
  std::string text = "Belfry is ready for development.\n";
  const auto add = [&text](std::string_view what, std::string_view scheme, std::string_view listen,
                           std::optional<uint16_t> port) {
    if (!port) return;
    text += fmt::format("  {:<13}{}://{}:{}\n", what, scheme, listen.substr(0, listen.rfind(':')),
                        *port);
  };
  const bool tls = !config.security.tls.cert.empty();
  add("clients", "belfry", config.listen.grpc, ports.grpc);
  add("HTTP API", tls ? "https" : "http", config.listen.web, ports.web);
  add("Redis", tls ? "rediss" : "redis", config.listen.redis, ports.redis);
  add("status page", "http", config.listen.http, ports.http);
  return text + fmt::format("  {:<13}{}\n", "data", config.node.data_dir);
}

}  // namespace belfry::daemon
