// SPDX-License-Identifier: Apache-2.0
//
// The mesh's interface to the code that shares logs between nodes (broker/replicas/remote). The
// mesh carries the requests and their answers, and reports which nodes can be reached.
//
// Threads: Confined to the mesh. Errors: an error Status makes the mesh close the connection.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/wire/peer_connection.h"
#include "broker/core/broker.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::cluster {

// Serves the requests of one node to this node's logs.
class LogServer {
 public:
  class Asker {
   public:
    virtual bool takes_answers() const = 0;
    virtual void OnAnswer(peer::v1::LogsAnswer answer) = 0;

   protected:
    ~Asker() = default;
  };

  virtual ~LogServer() = default;

  virtual Status OnRequest(std::string_view message) = 0;
  // Pauses or resumes this node's own requests. The mesh pauses a peer's requests by not reading
  // its stream.
  virtual void SetTakesRequests(bool takes) = 0;
  // Sends the answers that the asker has room for, and starts waiting reads.
  virtual void EndTurn() = 0;
};

class LogSharing {
 public:
  // ServePeer creates the server for a peer's requests, and ServeSelf the server for this node's
  // own. `broker` belongs to reactor 0.
  virtual std::unique_ptr<LogServer> ServePeer(core::Broker& broker, LogServer::Asker& asker) = 0;
  virtual std::unique_ptr<LogServer> ServeSelf(core::Broker& broker, Instant now) = 0;

  // Called when a node, which may be this one, announces what it serves.
  virtual void OnService(std::string_view node_id, const peer::v1::Service& service,
                         Instant now) = 0;
  // The node serves its logs on this connection, until OnDown.
  virtual void OnConnected(std::string_view node_id, PeerConnection& connection, Instant now) = 0;
  virtual void OnDown(std::string_view node_id, Instant now) = 0;
  // Called when the node stops as planned. Listings of replicated topics then do not wait for its
  // return.
  virtual void OnGoodbye(std::string_view node_id) = 0;
  virtual void OnForgotten(const std::string& node_id) = 0;
  // Returns true if the node serves its logs to this node.
  virtual bool Answers(std::string_view node_id) const = 0;

  virtual Status OnAnswer(std::string_view node_id, std::string_view message) = 0;
  // Counts the answers that carried a part of a long listing, except for the last part.
  virtual uint64_t long_listing_parts() const = 0;
  virtual void EndTurn() = 0;
  virtual void Tick(Instant now) = 0;

 protected:
  ~LogSharing() = default;
};

}  // namespace belfry::cluster
