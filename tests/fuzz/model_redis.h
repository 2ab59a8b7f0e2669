// SPDX-License-Identifier: Apache-2.0
//
// A model of redis-server as one subscriber's connection sees it. The caller decides when the
// server executes a request and when the subscriber receives a byte.
//
// Threads: Confined to the test.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace belfry::test {

class ModelRedis {
 public:
  // A server that runs a long script refuses each request, while the script can still publish.
  void set_busy(bool busy) { busy_ = busy; }
  // Whether the subscriber's user may run PSUBSCRIBE only.
  void set_restricted(bool restricted) { restricted_ = restricted; }

  // A server that cannot save its data refuses PING, and still serves Pub/Sub.
  void set_disk_full(bool full) { disk_full_ = full; }
  bool has_refused_for_good() const { return connection_.has_refused_for_good; }

  // Drops the subscriptions, requests and replies of the connection.
  void Disconnect() { connection_ = {}; }
  // Queues the whole requests in `bytes`.
  void Receive(std::string_view bytes);
  // Executes at most `count` of the queued requests.
  void Execute(size_t count);
  // Sends a copy for each subscription that matches. The payload is `number`, padded to `size`.
  void Publish(const std::string& channel, uint64_t number, size_t size);
  // Removes and returns at most `count` bytes of the replies.
  std::string Send(size_t count);

  size_t subscriptions() const { return connection_.channels.size() + connection_.patterns.size(); }
  bool idle() const { return connection_.requests.empty() && connection_.replies.empty(); }
  // Whether this message waits to be sent, and no byte of it has been.
  bool Holds(uint64_t number) const;

 private:
  using Request = std::vector<std::string>;
  struct Reply {
    std::string bytes;
    // The number of the message, or 0 for the reply to a request.
    uint64_t number = 0;
  };
  struct Connection {
    std::set<std::string> channels;
    std::set<std::string> patterns;
    std::deque<Request> requests;
    std::deque<Reply> replies;
    // The number of the last message of which a byte was sent.
    uint64_t last_begun = 0;
    bool has_refused_for_good = false;
  };

  std::string ReplyTo(const Request& request);
  std::string Confirmation(std::string_view kind, const std::string& bulk) const;

  bool busy_ = false;
  bool restricted_ = false;
  bool disk_full_ = false;
  Connection connection_;
};

}  // namespace belfry::test
