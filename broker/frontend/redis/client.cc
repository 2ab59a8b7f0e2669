// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/redis/client.h"

#include <optional>
#include <utility>

#include "broker/frontend/redis/upstream_connection.h"
#include "common/unix_address.h"

namespace belfry::frontend::redis {

Client::Client(const Host& host, stream::Connection& connection)
    : host_(host),
      connection_(connection),
      conversation_(host.context, host.broker, host.part, connection.peer(), connection.output(),
                    static_cast<Conversation::Owner&>(*this)) {}

void Client::OnOutput() {
  connection_.Send();
  if (!host_.part.pushes.empty()) connection_.reactor().ScheduleTransmit(&host_.part.pushes);
}

std::function<void()> Client::Later(void (Conversation::*answer)()) {
  return connection_.AtHome([this, answer] { (conversation_.*answer)(); });
}

bool Client::AskCounts() {
  const RedisContext& context = host_.context;
  return context.ask_counts && context.ask_counts(Later(&Conversation::OnCounts));
}

bool Client::AskArrival() {
  if (!host_.context.ask_arrival) return false;
  // In the next turn, when this one's messages are on their way.
  connection_.reactor().Post([&context = host_.context, arrived = Later(&Conversation::OnArrival)] {
    if (!context.ask_arrival(arrived)) arrived();
  });
  return true;
}

void Client::AskRelayed() { host_.context.ask_relayed(Later(&Conversation::OnArrival)); }

void Client::AskInfo(std::vector<std::string> sections) {
  const auto text = std::make_shared<std::optional<std::string>>();
  host_.context.ask_info(std::move(sections), [text, told = connection_.AtHome([this, text] {
                           conversation_.OnInfo(*text);
                         })](const std::optional<std::string>& answer) {
    *text = answer;
    told();
  });
}

std::unique_ptr<Upstream> Client::OpenUpstream(const UpstreamState& state, Duration pause,
                                               Upstream::User& user) {
  return std::make_unique<UpstreamConnection>(connection_.reactor(), host_.read_buffer,
                                              *host_.context.upstream, host_.part.upstream_lookup,
                                              state, pause, user);
}

// Sentinel's answers have a host and a port.
std::string Client::OwnAddress() const {
  if (!IsUnixAddress(connection_.peer().address)) return connection_.OwnAddress();
  return host_.context.port == 0 ? "" : "127.0.0.1:" + std::to_string(host_.context.port);
}

}  // namespace belfry::frontend::redis
