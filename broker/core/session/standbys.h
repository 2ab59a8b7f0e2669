// SPDX-License-Identifier: Apache-2.0
//
// The standby sessions of one reactor: each waits for a client that moves here from another node
// (move_in.h). A standby is not listed for operators, and supersedes no other session of its
// client. cluster::MoveReceiver brings the news from the other node.
//
// Threads: Confined to its reactor, but for ReactorOf. Ownership: by Sessions; owns the standbys
// until they are claimed.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/session/session.h"
#include "broker/core/session/session_image.h"

namespace belfry::core {

class Standbys {
 public:
  explicit Standbys(SessionHost& host) : host_(host) {}
  ~Standbys() { Close(); }
  Standbys(const Standbys&) = delete;
  Standbys& operator=(const Standbys&) = delete;

  // Where the standby with this MoveId::key lives. Consumer groups run on the last reactor.
  static DestinationId ReactorOf(const Node& node, std::string_view key, bool internal);

  // Opens a standby for each image. Calls `done` with the keys of those that were refused, once
  // every peer routes for the others. `links`: see Release.
  using Prepared = std::function<void(std::vector<std::string> refused)>;
  void Prepare(std::vector<SessionImage> images, uint64_t links, Prepared done);
  // The move has ended at the other node. Counts its result, unless it is still whole. `links`
  // counts the links that peers have begun to this node: a new peer has taken no part in the cut.
  void Release(EndedMove move, uint64_t links);

  bool Has(const SessionDirectory::Client& client) {
    return Find(client, /*internal=*/false) != standbys_.end();
  }
  // Returns true if the client has to wait for its standby's release. `wake` is called then, if it
  // still exists.
  using Wake = std::shared_ptr<std::function<void()>>;
  bool Await(const SessionDirectory::Client& client, const Wake& wake);
  // Returns the standby that `options` claims, attended by `sink`; null if there is none, or it
  // would not continue the last session without a loss.
  std::unique_ptr<Session> Claim(SessionSink& sink, const SessionOptions& options, SessionId id);

  // See OutgoingMoves.
  void OnCutCrossed(Cut stamp, Cut earlier);
  void Tick();
  // Ends all standbys, and refuses further ones.
  void Close();

 private:
  friend class MoveIn;

  struct Standby {
    // Null: the move has failed, for `failure`, and the other node has yet to report.
    std::unique_ptr<Session> session{};
    MoveResult failure = MoveResult::kNodeUnreachable;
    Cut cut = 0;
    uint64_t links = 0;
    // When it was opened, or else released.
    Instant since{};
    std::optional<EndedMove> released{};
    // Of the client's connections that wait for the release.
    std::vector<std::weak_ptr<std::function<void()>>> wakes{};
    Instant waits_until = Instant::max();
  };
  // Whether it is internal, and MoveId::key.
  using Key = std::pair<bool, std::string>;
  using Place = std::map<Key, Standby>::iterator;
  struct Preparation {
    std::vector<Key> keys;
    Prepared done;
  };

  std::unique_ptr<Session> Open(SessionImage image);
  Place Find(const SessionDirectory::Client& client, bool internal);
  void OnKnown();
  void FinishPreparations();
  void OnArrived(MoveIn& move);
  void Fail(Standby& standby, MoveResult why);
  void WakeClient(Standby& standby);
  void End(Place place, MoveResult result);

  SessionHost& host_;
  std::map<Key, Standby> standbys_;
  std::list<Preparation> preparations_;
  // Those that are claimed, by the order of their claims.
  std::vector<MoveIn*> arriving_;
  bool is_finish_due_ = false;
  bool is_closed_ = false;
};

}  // namespace belfry::core
