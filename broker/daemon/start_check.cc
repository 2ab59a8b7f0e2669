// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/start_check.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/authenticator.h"
#include "broker/auth/password_file.h"
#include "broker/auth/secret_file.h"
#include "broker/auth/tls_files.h"
#include "broker/daemon/redis_upstream.h"
#include "broker/frontend/pusher/apps.h"
#include "broker/replicas/settings/shared_settings_file.h"
#include "broker/store/files/crash_counter.h"
#include "broker/store/settings/settings_file.h"
#include "common/unix_address.h"

namespace belfry::daemon {
namespace {

Status CheckTls(const config::Config& config) {
  if (!config.security.tls.cert.empty()) {
    const Status status = rpc::LoadServerTls(auth::ClientTlsFiles(config)).status();
    if (!status.ok()) return status;
  }
  const config::PeerTlsConfig& peer = config.security.peer_tls;
  if (!peer.cert.empty() && !config.listen.peer.empty()) {
    const Status status = rpc::LoadServerTls(auth::PeerTlsFiles(peer)).status();
    if (!status.ok()) return status;
  }
  if (config.redis.upstream_ca.empty()) return {};
  return rpc::LoadPlainClientTls(auth::UpstreamTlsFiles(config.redis)).status();
}

Status CheckSecrets(const config::Config& config) {
  const config::SecurityConfig& security = config.security;
  if (!security.metrics_token_file.empty()) {
    const Status status =
        auth::ReadSecret("security.metrics_token_file", security.metrics_token_file).status();
    if (!status.ok()) return status;
  }
  if (!security.redis_password_file.empty() && !config.listen.redis.empty()) {
    const Status status = auth::PasswordFile::Read(security.redis_password_file).status();
    if (!status.ok()) return status;
  }
  return RedisUpstream::ReadPassword(config.redis).status();
}

// Whether the broker can make it, or write to the one that is there.
Status CheckFolder(std::string_view key, const std::string& path) {
  std::error_code unknown;
  std::filesystem::path there = std::filesystem::absolute(path, unknown);
  // A dangling link is in the way.
  while (!std::filesystem::exists(std::filesystem::symlink_status(there, unknown)) &&
         there.has_relative_path()) {
    there = there.parent_path();
  }
  std::string why;
  if (!std::filesystem::is_directory(there, unknown)) {
    why = "is not a directory";
  } else if (access(there.c_str(), W_OK | X_OK) != 0) {
    why = fmt::format("cannot be written to: {}", std::strerror(errno));
  } else if (access(there.c_str(), R_OK) != 0) {
    // The broker opens a directory to sync it.
    why = fmt::format("cannot be read: {}", std::strerror(errno));
  } else {
    return {};
  }
  return FailedPrecondition(fmt::format("{} = \"{}\": {} {}", key, path, there.string(), why));
}

Status CheckFolders(const config::Config& config) {
  const std::string& data_dir = config.node.data_dir;
  bool stores = !config.cluster.nodes.empty() ||
                std::ranges::any_of(config.topics, [&config](const auto& rule) {
                  // A cluster stores its settings, also those of in-memory topics.
                  return rule.settings.replay == ReplayKind::kDisk ||
                         (rule.settings.replay == ReplayKind::kMemory && config.cluster.any());
                });
  std::error_code unknown;
  // Even a broker that stores nothing looks for its settings there.
  if (std::filesystem::is_regular_file(data_dir, unknown)) stores = true;
  std::vector<std::string> parts = {"/store"};
  if (config.cluster.any()) parts.emplace_back("/replicas");
  // Topics may have been made persistent at run time.
  for (const std::string& part : parts) {
    if (!std::filesystem::exists(data_dir + part, unknown)) continue;
    stores = true;
    if (Status status = CheckFolder("node.data_dir", data_dir + part); !status.ok()) return status;
    for (const char* const name : {"lock", "tip"}) {
      const std::string file = fmt::format("{}{}/{}", data_dir, part, name);
      if (access(file.c_str(), R_OK | W_OK) == 0 || errno == ENOENT) continue;
      return FailedPrecondition(fmt::format("node.data_dir = \"{}\": {} cannot be written to: {}",
                                            data_dir, file, std::strerror(errno)));
    }
  }
  if (!stores) return {};
  if (Status status = CheckFolder("node.data_dir", data_dir); !status.ok()) return status;
  const std::string runtime_dir = store::RuntimeDirectory(config.node.runtime_dir, data_dir);
  if (Status status = CheckFolder("node.runtime_dir", runtime_dir); !status.ok()) return status;
  // Root usually checks on behalf of the service's user.
  if (geteuid() == 0 && !std::filesystem::is_symlink(runtime_dir, unknown)) return {};
  return std::filesystem::exists(runtime_dir, unknown) ? store::CheckRuntimeDirectory(runtime_dir)
                                                       : Status();
}

// A port that is taken is most likely taken by the broker whose configuration this is.
Status CheckAddress(std::string_view key, std::string_view text) {
  if (text.empty()) return {};
  const StatusOr<reactor::HostPort> address = reactor::HostPort::Parse(text);
  if (!address.ok()) return address.status();
  const int error = BindError(*address);
  if (error == 0 || error == EADDRINUSE) return {};
  return Unavailable(fmt::format("{}: cannot listen on {}: {}", key, text, std::strerror(error)));
}

// A missing directory is no fault under /run, where systemd creates it when the service starts.
Status CheckSocket(std::string_view key, std::string_view text) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  const fs::path path = fs::absolute(text, ignored);
  const fs::file_status file = fs::symlink_status(path, ignored);
  std::string_view why;
  if (fs::exists(file) && !fs::is_socket(file)) {
    why = "the path exists and is not a socket";
  } else if (!fs::is_directory(path.parent_path(), ignored)) {
    if (text.starts_with("/run/")) return {};
    why = std::strerror(ENOENT);
  } else if (access(path.parent_path().c_str(), W_OK | X_OK) != 0) {
    why = std::strerror(errno);
  } else {
    return {};
  }
  return Unavailable(fmt::format("{}: cannot listen on {}{}: {}", key, kUnixScheme, text, why));
}

// Reports only damage, because the user who runs the check may lack permission to read these files.
Status CheckSettingsFiles(const config::Config& config) {
  using replicas::SharedSettingsFile;
  StatusOr<replicas::SharedSettings> shared = replicas::SharedSettings();
  if (config.cluster.any()) {
    shared = SharedSettingsFile::Read(SharedSettingsFile::PathIn(config.node.data_dir));
  }
  Status status = shared.status();
  // Otherwise the start derives topic-settings from shared-settings.
  if (shared.ok() && shared->rules_version() == 0) {
    store::TopicRules rules;
    status = store::ReadSettingsFile(store::SettingsFilePath(config.node.data_dir), rules);
  }
  return status.code() == StatusCode::kDataLoss ? status : Status();
}

Status CheckAddresses(const config::Config& config) {
  const std::pair<std::string_view, const std::string&> listeners[] = {
      {"listen.grpc", config.listen.grpc},       {"listen.redis", config.listen.redis},
      {"listen.web", config.listen.web},         {"listen.peer", config.listen.peer},
      {"listen.metrics", config.listen.metrics}, {"listen.http", config.listen.http}};
  for (const auto& [key, address] : listeners) {
    const auto [tcp, path] = ListenAddresses::Of(address);
    if (Status status = CheckAddress(key, tcp); !status.ok()) return status;
    if (Status status = path ? CheckSocket(key, *path) : Status(); !status.ok()) return status;
  }
  return {};
}

}  // namespace

int BindError(const reactor::HostPort& address) {
  const int fd = socket(address.v6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  sockaddr_storage storage;
  const socklen_t length = address.ToSockaddr(storage);
  const int error = bind(fd, reinterpret_cast<sockaddr*>(&storage), length) == 0 ? 0 : errno;
  if (fd >= 0) close(fd);
  return error;
}

Status CheckStart(const config::Config& config, bool has_working_directory) {
  std::vector checks = {&auth::Authenticator::Check, &frontend::pusher::Apps::Check, &CheckTls,
                        &CheckSecrets};
  if (has_working_directory || config.node.data_dir.starts_with('/')) {
    checks.push_back(&CheckFolders);
    checks.push_back(&CheckSettingsFiles);
  }
  checks.push_back(&CheckAddresses);
  for (const auto check : checks) {
    if (Status status = check(config); !status.ok()) return status;
  }
  return {};
}

}  // namespace belfry::daemon
