// SPDX-License-Identifier: Apache-2.0
//
// The standby sessions of one reactor. Each waits for a client that moves here from another node
// (move_in.h). A standby is not listed for operators, and supersedes no other session of its
// client. cluster::MoveReceiver relays the source node's messages.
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

  // Returns the reactor of the standby with this MoveId::key. Consumer groups run on the last
  // reactor.
  static DestinationId ReactorOf(const Node& node, std::string_view key, bool internal);

  // Opens a standby for each image. Calls `done` with the keys of the refused images, once every
  // peer routes messages to the opened standbys. See Release for `links`.
  using Prepared = std::function<void(std::vector<std::string> refused)>;
  void Prepare(std::vector<SessionImage> images, uint64_t links, Prepared done);
  // Call when the move has ended on the source node. Counts the result, unless it is still kWhole.
  // `links` counts the links that peers have opened to this node. A change fails the move, because
  // a new peer took no part in the cut.
  void Release(EndedMove move, uint64_t links);

  bool Has(const SessionDirectory::Client& client) {
    return Find(client, /*internal=*/false) != standbys_.end();
  }
  // Returns true if the client has to wait for its standby's release. `wake` is called when the
  // wait is over, if it still exists.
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
    // Null if the move has failed with `failure` and the source node has yet to report.
    std::unique_ptr<Session> session{};
    MoveResult failure = MoveResult::kNodeUnreachable;
    Cut cut = 0;
    uint64_t links = 0;
    // When the standby was opened or, once released, when it was released.
    Instant since{};
    std::optional<EndedMove> released{};
    // The callbacks of the client's connections that wait for the release.
    std::vector<std::weak_ptr<std::function<void()>>> wakes{};
    Instant waits_until = Instant::max();
  };
  // MoveId::internal and MoveId::key.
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
  // The claimed moves, in the order of their claims.
  std::vector<MoveIn*> arriving_;
  bool is_finish_due_ = false;
  bool is_closed_ = false;
};

}  // namespace belfry::core
