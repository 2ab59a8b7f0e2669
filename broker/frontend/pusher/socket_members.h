// SPDX-License-Identifier: Apache-2.0
//
// Publishes the joins and leaves of one socket, which is the holder of those members. A write is
// retried after a transient error until it succeeds, or a later write for the same member replaces
// it.
//
// Threads: Confined to the socket's reactor. Ownership: owned by its socket.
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
  // Called when a join is stored or permanently refused, but not for a join that was replaced.
  using Joined = std::function<void(const std::string& topic, const std::string& user_id,
                                    const core::PublishOutcome& outcome)>;

  // The socket must subscribe to holder(), which keeps its members present.
  SocketMembers(const api::Caller& caller, reactor::Reactor& reactor, Joined joined);

  const std::string& holder() const { return holder_; }
  void Join(std::string topic, std::string user_id, std::string data);
  void Leave(std::string topic, std::string user_id) {
    Join(std::move(topic), std::move(user_id), "");
  }

 private:
  // Member data by topic and user id. Empty data means a leave.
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
