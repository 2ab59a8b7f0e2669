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

Status AddSecret(std::string_view key, const std::string& file, App& app) {
  if (file.empty()) return {};
  StatusOr<std::string> secret = auth::ReadSecret(key, file);
  if (secret.ok()) app.secrets.push_back(*secret);
  return secret.status();
}

Status AddWebhook(std::string_view key, std::string id, const config::WebhookConfig& table,
                  App& app) {
  if (table.app != app.id || table.url.empty()) return {};
  auto address =
      http_client::WebAddress::Parse(table.url, http_client::WebAddress::Plain::kAnywhere);
  if (!address.ok()) {
    return InvalidArgument(fmt::format("{} = \"{}\" {}", key, WithoutPathOrSecrets(table.url),
                                       MessageOf(address.status())));
  }
  app.webhooks.push_back({std::move(id), *std::move(address), table.events, table.channel_prefix});
  return {};
}

StatusOr<App> ReadApp(const config::PusherConfig& table, const config::Config& config) {
  App app{table};
  Status status = AddSecret("pusher.secret_file", table.secret_file, app);
  status.Update(AddSecret("pusher.old_secret_file", table.old_secret_file, app));
  status.Update(AddWebhook("pusher.webhook_url", "0",
                           {table.id, table.webhook_url, table.webhook_events}, app));
  for (const config::WebhookConfig& webhook : config.webhooks) {
    const std::string id = auth::Md5Hex(webhook.channel_prefix + " " + webhook.url).substr(0, 12);
    status.Update(AddWebhook("webhooks.url", id, webhook, app));
  }
  if (!status.ok()) return status;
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
         IsSignature(auth.substr(colon + 1), text);
}

bool App::IsSignature(std::string_view signature, std::string_view text) const {
  return std::ranges::any_of(secrets, [&](const std::string& secret) {
    return auth::IsHmacSha256Hex(signature, secret, text);
  });
}

bool WebhookTarget::Posts(std::string_view event) const {
  return events.empty() || std::ranges::count(events, event) != 0;
}

bool App::Posts(std::string_view event) const {
  return std::ranges::any_of(webhooks, [event](const auto& target) { return target.Posts(event); });
}

StatusOr<std::function<void()>> Apps::Prepare(const config::Config& config) {
  auto next = std::make_shared<List>();
  for (const config::PusherConfig& each : config.pusher) {
    StatusOr<App> app = ReadApp(each, config);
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
    if (Status status = ReadApp(each, config).status(); !status.ok()) return status;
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
