// SPDX-License-Identifier: Apache-2.0
//
// Tracks this node's pending requests to its peers. A "look" is the general request-response call
// between nodes (peer::v1::LookQuestion). It carries operators' status queries, settings changes
// with their ballots and leases, log moves, and recovery from quorum loss. The timeout depends on
// the kind of request. Nothing is retried here; retries are up to the caller.
//
// Threads: Confined to the mesh. Ownership: connections belong to the mesh, which calls OnDown when
// one closes. Fails: `done` gets null, once, if the peer disconnects or does not answer in time, or
// if kAtOnce requests are already pending.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/wire/peer_connection.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::cluster {

// Convert between a Status and the refusal fields of an answer.
void SetStatus(const Status& status, peer::v1::LookAnswer& answer);
Status StatusOf(const peer::v1::LookAnswer& answer);

class Looks {
 public:
  static constexpr size_t kAtOnce = 256;
  // The default timeout.
  static constexpr Duration kPatience = std::chrono::seconds(1);
  // The timeout for a promise or a confirmation, which the peer first writes to disk.
  static constexpr Duration kBallotPatience = std::chrono::seconds(3);
  // The timeout for a part of a moving log, which the peer reads from disk.
  static constexpr Duration kLogsPatience = std::chrono::seconds(10);
  // The timeout for a forwarded change or a recovery, which may first copy entire logs.
  static constexpr Duration kChangePatience = std::chrono::hours(24);

  using Done = std::function<void(const peer::v1::LookAnswer* answer)>;

  // Sends the request to `node_id`, the peer at the other end of `connection`.
  void Ask(const std::string& node_id, PeerConnection& connection, peer::v1::LookQuestion question,
           Instant now, Done done);
  Status OnAnswer(std::string_view node_id, std::string_view message);
  void OnDown(std::string_view node_id);
  void Tick(Instant now);

 private:
  struct Pending {
    std::string node_id;
    Instant until;
    Done done;
  };
  template <class Which>
  void FailMatching(const Which& which);

  uint64_t last_id_ = 0;
  std::map<uint64_t, Pending> pending_;
};

}  // namespace belfry::cluster
