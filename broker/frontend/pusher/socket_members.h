// SPDX-License-Identifier: Apache-2.0
//
// Writes the joins and leaves of one socket, which is their holder. A write that may pass later is
// repeated until it does, or until a later one for the same member replaces it.
//
// Threads: Confined to the socket's reactor. Ownership: by its socket.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "broker/api/caller.h"
#include "broker/core/batch_publisher.h"
#include "net/reactor/timer.h"

namespace belfry::frontend::pusher {

class SocketMembers {
 public:
  // Of a join: stored, or refused for good. Not called for one that was replaced.
  using Joined = std::function<void(const std::string& topic, const std::string& user_id,
                                    const core::PublishOutcome& outcome)>;

  // The socket subscribes to holder().
  SocketMembers(const api::Caller& caller, reactor::Reactor& reactor, Joined joined);

  const std::string& holder() const { return holder_; }
  void Join(std::string topic, std::string user_id, std::string data);
  void Leave(std::string topic, std::string user_id) {
    Join(std::move(topic), std::move(user_id), "");
  }

 private:
  // By topic and user: the data. Empty: it leaves.
  using Writes = std::map<std::pair<std::string, std::string>, std::string>;

  void Write();
  void OnWritten(std::span<const core::PublishOutcome> outcomes);

  const api::Caller& caller_;
  const Joined joined_;
  const std::string holder_;
  Writes due_;
  Writes under_way_;
  core::BatchPublisher publisher_;
  reactor::Timer next_write_;
};

}  // namespace belfry::frontend::pusher
