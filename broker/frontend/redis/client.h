// SPDX-License-Identifier: Apache-2.0
//
// Connects a Redis client's connection to its Conversation. It passes the input on, and queries
// other threads, other nodes and the upstream on the conversation's behalf.
//
// Threads: Confined to the connection's reactor. Ownership: owned by the connection.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/frontend/redis/conversation.h"
#include "net/stream/connection.h"

namespace belfry::frontend::redis {

class Client final : public stream::Talk, private Conversation::Owner {
 public:
  // What the clients of one reactor share.
  struct Host {
    core::Broker& broker;
    RedisContext& context;
    ReactorPart& part;
    std::span<char> read_buffer;
  };

  Client(const Host& host, stream::Connection& connection);

  Conversation& conversation() { return conversation_; }

  void OnInput(std::string_view bytes) override { conversation_.OnInput(bytes); }
  void Continue() override { conversation_.Continue(); }
  bool reading() const override { return conversation_.reading(); }
  bool behind() const override { return conversation_.behind(); }
  void EndInput() override { conversation_.EndInput(); }
  bool OnRoom() override { return conversation_.OnRoom(); }
  size_t held_bytes() const override { return conversation_.held_bytes(); }
  bool Evict() override {
    conversation_.Evict();
    return false;
  }
  void GoAway() override { conversation_.GoAway(); }
  bool ending() const override { return conversation_.ending(); }

 private:
  void OnOutput() override;
  void OnReading() override { connection_.ReadOn(); }
  void LeaveBy(Instant time) override { connection_.LeaveBy(time); }
  bool AskCounts() override;
  bool AskArrival() override;
  void AskRelayed() override;
  void AskInfo(std::vector<std::string> sections) override;
  std::string OwnAddress() const override;
  std::unique_ptr<Upstream> OpenUpstream(const UpstreamState& state, Duration pause,
                                         Upstream::User& user) override;

  // Returns a function that any thread may call to run `answer` on the conversation's reactor.
  std::function<void()> Later(void (Conversation::*answer)());

  const Host& host_;
  stream::Connection& connection_;
  Conversation conversation_;
};

}  // namespace belfry::frontend::redis
