// SPDX-License-Identifier: Apache-2.0
//
// Moves the sessions of a node that is drained or stops, and the readers of its consumer groups, to
// other nodes (ADR 0042). One wave of sessions at a time takes these steps:
//
//     prepare   the targets open standbys, and every node routes for them
//     check     all nodes have the same peers, and none has reached the wave's cut number
//     cut       the sessions stop at the cut, and every node raises its number to it
//     drain     this node has all records before the cut; each session sends its rest, and GoAway
//
// A wave that fails before its cut is tried again. When a session has ended, and the peers have its
// client's publishes, its standby is released.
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
  // Node ids, each with a question.
  using Questions = std::vector<std::pair<std::string, peer::v1::LookMove>>;
  enum class Answers : uint8_t { kAllAgree, kSomeRefuse, kSomeMissing };

  void OnMovesDue() override;
  void OnMoveEnded(core::EndedMove move) override;

  // The nodes that can take this node's clients; those of its region, if it has any.
  std::vector<core::MoveTarget> Targets() const;
  void BeginWave();
  void Prepare(const std::vector<std::vector<core::SessionImage>>& images);
  void Check();
  void CutOff();
  void Cut();
  void Drain();
  // Ends a wave that cannot go on to its cut.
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
  // More sessions have become due during the wave.
  bool is_due_again_ = false;
  // After a peer has not answered, waves fail at once until then.
  Instant fails_until_{};
  // Moves that have ended whole wait for the last batch's records to arrive. The others do not.
  std::vector<core::EndedMove> ended_;
  std::vector<core::EndedMove> failed_;
  bool awaits_arrival_ = false;
};

}  // namespace belfry::cluster
