// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/apps.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/auth/digests.h"
#include "broker/auth/secret_file.h"
#include "common/url.h"

namespace belfry::frontend::pusher {
namespace {

StatusOr<App> ReadApp(const config::PusherConfig& config) {
  App app{config};
  StatusOr<std::string> secret = auth::ReadSecret("pusher.secret_file", config.secret_file);
  if (!secret.ok()) return secret.status();
  app.secret = *std::move(secret);
  if (config.webhook_url.empty()) return app;
  auto address = auth::WebAddress::Parse(config.webhook_url, auth::WebAddress::Plain::kAnywhere);
  if (!address.ok()) {
    return InvalidArgument(fmt::format("pusher.webhook_url = \"{}\" {}",
                                       WithoutSecrets(config.webhook_url),
                                       MessageOf(address.status())));
  }
  app.webhook = *std::move(address);
  return app;
}

std::shared_ptr<const rights::Login> LoginOfApp(const std::string& id,
                                                const rights::UsersInForce& users) {
  const std::string user = "pusher:" + id;
  auto grants = std::make_shared<rights::Grants>();
  for (const Right right : {Right::kPublish, Right::kSubscribe, Right::kRead}) {
    grants->Add(right, rights::Grants::Effect::kAllow, *TopicPattern::Parse(id + ".>"),
                "app " + id);
  }
  auto access = std::make_shared<rights::Access>(user, rights::Access::Layers{std::move(grants)});
  return std::make_shared<rights::Login>(
      users,
      rights::Identity{.proof = rights::Proof::kToken, .user = user, .access = std::move(access)});
}

}  // namespace

bool App::Signs(std::string_view auth, std::string_view text) const {
  const size_t colon = auth.find(':');
  return colon != std::string_view::npos && auth.substr(0, colon) == key &&
         auth::IsHmacSha256Hex(auth.substr(colon + 1), secret, text);
}

bool App::Posts(std::string_view event) const {
  return webhook && (webhook_events.empty() || std::ranges::count(webhook_events, event) != 0);
}

StatusOr<std::function<void()>> Apps::Prepare(const config::Config& config) {
  auto next = std::make_shared<List>();
  for (const config::PusherConfig& each : config.pusher) {
    StatusOr<App> app = ReadApp(each);
    if (!app.ok()) return app.status();
    const std::shared_ptr<const App> before = Find(&App::id, each.id);
    app->login = LoginOfApp(each.id, users_);
    app->state = before == nullptr ? std::make_shared<AppState>() : before->state;
    next->push_back(std::make_shared<const App>(*std::move(app)));
  }
  return [this, next] {
    const MutexLock lock(mutex_);
    all_ = next;
  };
}

Status Apps::Check(const config::Config& config) {
  for (const config::PusherConfig& each : config.pusher) {
    if (Status status = ReadApp(each).status(); !status.ok()) return status;
  }
  return {};
}

std::shared_ptr<const Apps::List> Apps::all() const {
  const MutexLock lock(mutex_);
  return all_;
}

std::shared_ptr<const App> Apps::Find(std::string config::PusherConfig::*field,
                                      std::string_view value) const {
  const std::shared_ptr<const List> apps = all();
  for (const std::shared_ptr<const App>& app : *apps) {
    if ((*app).*field == value) return app;
  }
  return nullptr;
}

}  // namespace belfry::frontend::pusher
