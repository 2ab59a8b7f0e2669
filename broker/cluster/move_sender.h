// SPDX-License-Identifier: Apache-2.0
//
// Moves the sessions of a draining or stopping node, and the readers of its consumer groups, to
// other nodes (ADR 0042). Sessions move in waves, one wave at a time, in these steps:
//
//     prepare   the targets open standbys, and every node routes for them
//     check     all nodes have the same peers, and none has reached the wave's cut number
//     cut       the sessions stop at the cut, and every node raises its number to it
//     drain     this node has all records before the cut; each session flushes them, then GoAway
//
// A wave that fails before its cut is retried. A session's standby is released once the session has
// ended and the peers have received its client's publishes.
//
// Threads: Confined to the mesh, which owns it.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh.h"
#include "broker/core/session/session_image.h"
#include "common/clock.h"

namespace belfry::cluster {

class MoveSender final : private core::SessionMover {
 public:
  MoveSender(Mesh& mesh, const Clock& clock);
  ~MoveSender();
  MoveSender(const MoveSender&) = delete;
  MoveSender& operator=(const MoveSender&) = delete;

  void EndTurn() {
    if (!ended_.empty() || !failed_.empty()) Release();
  }
  void Tick();

 private:
  struct Wave {
    core::Cut cut = 0;
    uint64_t roster = 0;
    std::vector<std::string> peers{};
    // This node and the targets.
    std::vector<std::string> receivers{};
  };
  // Pairs of a node id and the question for that node.
  using Questions = std::vector<std::pair<std::string, peer::v1::LookMove>>;
  enum class Answers : uint8_t { kAllAgree, kSomeRefuse, kSomeMissing };

  void OnMovesDue() override;
  void OnMoveEnded(core::EndedMove move) override;

  // Returns the nodes that can take this node's clients: only those in its region, if there are
  // any.
  std::vector<core::MoveTarget> Targets() const;
  void BeginWave();
  void Prepare(const std::vector<std::vector<core::SessionImage>>& images);
  void Check();
  void CutSessions();
  void Cut();
  void Drain();
  // Ends a wave that cannot reach its cut.
  void Abort(Answers answers);
  void EndWave(std::function<void(core::OutgoingMoves&)> last_step);
  Questions ForAllPeers(const peer::v1::LookMove& question) const;
  void Ask(Questions questions, std::function<void(Answers)> done);

  void Release();
  void Send(std::vector<core::EndedMove> moves);
  void OnReleased(const peer::v1::LookMove& question, bool is_answered);

  Mesh& mesh_;
  core::Node& node_;
  const Clock& clock_;
  std::optional<Wave> wave_;
  // Set if more sessions became due during the current wave.
  bool is_due_again_ = false;
  // After a peer has timed out, waves fail immediately until this time.
  Instant fails_until_{};
  // Completed moves (`ended_`) are released only after this node's records have reached the peers.
  // Failed moves are released without waiting.
  std::vector<core::EndedMove> ended_;
  std::vector<core::EndedMove> failed_;
  bool awaits_arrival_ = false;
};

}  // namespace belfry::cluster
