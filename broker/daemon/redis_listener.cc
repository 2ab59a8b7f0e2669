// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/redis_listener.h"

#include <string>
#include <utility>

#include "broker/auth/tls_files.h"
#include "broker/cluster/peer_status.h"
#include "broker/config/address.h"
#include "broker/frontend/redis/relay_choice.h"

namespace belfry::daemon {

Status RedisListener::Listen(const reactor::Acceptor::Options& accept, const rpc::TlsFiles& files) {
  if (!config_.security.redis_password_file.empty()) {
    const auto password = auth::PasswordFile::Read(config_.security.redis_password_file);
    if (!password.ok()) return password.status();
    password_.emplace(*password);
    context_.is_password = [this](std::string_view word) { return password_->Is(word); };
  }
  if (Status status = files.cert.empty() ? Status() : tls_.Open(files); !status.ok()) return status;
  stream::Server::Options options{config_.listen.redis, accept, tls_.Source()};
  context_.sources = &sources_;
  context_.request_bytes_max = config_.limits.frame_bytes;
  context_.queue_bytes = config_.slow.redis_queue_bytes;
  if (!config_.redis.upstream.empty()) {
    auto upstream = RedisUpstream::Open(config_, context_.shared.log, context_.shared.clock);
    if (!upstream.ok()) return upstream.status();
    upstream_ = *std::move(upstream);
    context_.upstream = &upstream_->server();
  }
  server_ = std::make_unique<frontend::redis::RedisServer>(std::move(options), context_);
  if (const Status status = server_->Listen(); !status.ok())
    return config::OfListener("redis", status);
  context_.port = address().port;
  context_.master_name = config_.redis.master_name;
  if (context_.upstream != nullptr) {
    const auto open = [this](const auto& state, Duration pause, auto& user) {
      return server_->OpenUpstream(state, pause, user);
    };
    frontend::redis::UpstreamRelay::Options relay{
        .message_bytes_max = config_.limits.frame_bytes,
        .both_ways = config_.redis.relay == config::RedisRelay::kBoth,
        .other_relay_works = [this] { return frontend::redis::OtherRelayWorks(Peers()); }};
    if (!relay.both_ways) {
      // Redis matches each message against every pattern.
      constexpr size_t kPatternsMax = 1000;
      relay.stored = [topics = sources_.topics] {
        return topics == nullptr ? std::vector<Filter>()
                                 : topics->rules()->ReplayFilters(kPatternsMax);
      };
    }
    relay_ = std::make_unique<frontend::redis::UpstreamRelay>(*sources_.brokers.front(),
                                                              *context_.upstream, relay, open);
    if (sources_.topics != nullptr) sources_.topics->WatchRules(relay_->StoredChanged());
    watch_ = std::make_unique<frontend::redis::UpstreamWatch>(*context_.upstream, open,
                                                              [this](const std::string& run_id) {
                                                                relay_->MoveTo(run_id);
                                                                server_->MoveUpstreams(run_id);
                                                              });
    context_.ask_relayed = [this](std::function<void()> done) { AskRelayed(std::move(done)); };
    context_.ask_info = [this](std::vector<std::string> sections, auto answer) {
      first_reactor().Post([this, sections = std::move(sections), answer] {
        watch_ == nullptr ? answer(std::nullopt) : watch_->Ask(sections, answer);
      });
    };
  }
  return {};
}

void RedisListener::Stop() {
  if (server_ == nullptr) return;
  if (relay_ != nullptr) {
    if (sources_.topics != nullptr) sources_.topics->WatchRules(nullptr);
    first_reactor().Call([this] {
      watch_ = nullptr;
      relay_ = nullptr;
    });
  }
  server_->Stop();
}

void RedisListener::LookAround() {
  server_->LookAround();
  if (context_.upstream == nullptr) return;
  if (config_.relays_redis()) SetRelays(ShouldRelay(context_.shared.closed == ErrorCode::kNone));
  first_reactor().Post([this] {
    if (watch_ != nullptr) watch_->Tick();
  });
}

bool RedisListener::HandOver() {
  if (!is_relay_) return HasLeft();
  // Without a successor, the node relays until it stops.
  if (!frontend::redis::HasSuccessor(Peers())) {
    return !context_.upstream->is_sending() || context_.upstream->HasProblem();
  }
  const bool goes_on = relay_state().working && ShouldRelay(/*takes_clients=*/false);
  if (!goes_on) SetRelays(false);
  return !goes_on && HasLeft();
}

bool RedisListener::HasLeft() {
  bool has_left = true;
  if (relay_ != nullptr) first_reactor().Call([&] { has_left = relay_->FinishLeaving(); });
  return has_left;
}

cluster::RelayState RedisListener::relay_state() const {
  return {.chosen = is_relay_,
          .working = is_relay_ && context_.upstream->relays(),
          .upstream_away = context_.upstream->IsAway()};
}

std::vector<cluster::PeerStatus> RedisListener::Peers() const {
  return sources_.peers ? sources_.peers() : std::vector<cluster::PeerStatus>();
}

bool RedisListener::ShouldRelay(bool takes_clients) const {
  return frontend::redis::ShouldRelay({sources_.node_id, takes_clients, relay_state()}, Peers());
}

void RedisListener::SetRelays(bool relays) {
  is_relay_ = relays;
  first_reactor().Post([this, relays] {
    if (relay_ != nullptr) relay_->SetActive(relays);
  });
}

void RedisListener::AwaitRelayed(std::function<void()> done) {
  if (relay_ == nullptr) return done();
  relay_->AwaitMessages([this, done = std::move(done)] {
    // In the next turn, when they are on their way.
    first_reactor().Post([this, done] {
      if (!context_.ask_arrival || !context_.ask_arrival(done)) done();
    });
  });
}

void RedisListener::AskRelayed(std::function<void()> done) {
  first_reactor().Post([this, done = std::move(done)] {
    if (relay_ == nullptr || relay_->active() || !sources_.peers) return AwaitRelayed(done);
    const std::string relays = frontend::redis::OtherRelay(Peers());
    if (relays.empty()) return done();
    sources_.ask_node(relays, {}, [done](const peer::v1::LookAnswer*) { done(); });
  });
}

StatusOr<std::function<void()>> RedisListener::PrepareReload(const config::Config& next) {
  std::optional<auth::PasswordFile> password;
  if (password_) {
    const auto read = auth::PasswordFile::Read(config_.security.redis_password_file);
    if (!read.ok()) return read.status();
    password = *read;
  }
  auto take_tls = tls_.Prepare(auth::ClientTlsFiles(next));
  if (!take_tls.ok()) return take_tls.status();
  StatusOr<std::function<void()>> take_upstream = [] {};
  if (upstream_ != nullptr) take_upstream = upstream_->PrepareReload();
  if (!take_upstream.ok()) return take_upstream.status();
  return
      [this, password, take_tls = *std::move(take_tls), take_upstream = *std::move(take_upstream)] {
        context_.queue_bytes = config_.slow.redis_queue_bytes;
        take_tls();
        take_upstream();
        if (password) password_->Set(*password);
      };
}

}  // namespace belfry::daemon
