// SPDX-License-Identifier: Apache-2.0
//
// What this node has asked others for an operator who looks at the whole cluster, until the answers
// come. An operator asks again; so nothing is repeated here, and nobody waits long.
//
// Threads: Confined to the mesh. Ownership: connections belong to the mesh, which tells when one is
// over. Fails: `done` gets null, once, when the other node has gone or does not answer in time, or
// when kAtOnce questions are open.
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

// Whether a node does what it was asked, as its answer says it.
void SetStatus(const Status& status, peer::v1::LookAnswer& answer);
Status StatusOf(const peer::v1::LookAnswer& answer);

class Looks {
 public:
  static constexpr size_t kAtOnce = 256;
  static constexpr Duration kPatience = std::chrono::seconds(1);
  // For a promise or a confirmation, which is written to the disk first.
  static constexpr Duration kBallotPatience = std::chrono::seconds(3);
  // For what is read from the disk, and not for an operator.
  static constexpr Duration kLogsPatience = std::chrono::seconds(10);
  // For a change that may copy all logs first.
  static constexpr Duration kChangePatience = std::chrono::hours(24);

  using Done = std::function<void(const peer::v1::LookAnswer* answer)>;

  // `node_id`: of the other end.
  void Ask(const std::string& node_id, PeerConnection& connection, peer::v1::LookQuestion question,
           Instant now, Done done);
  Status OnAnswer(std::string_view node_id, std::string_view message);
  void OnDown(std::string_view node_id);
  void Tick(Instant now);

 private:
  struct Open {
    std::string node_id;
    Instant until;
    Done done;
  };
  template <class Which>
  void GiveUp(const Which& which);

  uint64_t last_id_ = 0;
  std::map<uint64_t, Open> open_;
};

}  // namespace belfry::cluster
