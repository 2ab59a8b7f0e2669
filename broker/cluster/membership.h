// SPDX-License-Identifier: Apache-2.0
//
// Who is in the cluster, who is to be dialled and where, and who is let in. What is known comes
// from the addresses of cluster.seeds, from Hellos and from the member lists of others; what a
// connection shows wins over what is told.
//
// How nodes find each other:
//   - A seed is an address, not a node: it is *asked* first, by a Control call whose Hello has no
//     `to`. The answer is a Hello and a Members, then the call ends. Only then is the node behind
//     it dialled, as a member, with `to` = its id and the fields of the link. So a link is never
//     shown to a node that it is not meant for, whoever has that address now.
//   - Who answers a Control call sends its Members after its Hello, and later what is new
//     (TakeNews). Who dialled sends none: everybody dials everybody, so all hear all.
//   - A member is told to others only by those who were connected with it. So one that is gone for
//     good fades from every memory, and none gives it back.
//
// Lifecycle: one for each Mesh, which reports what becomes of each dial and each call. Threads:
// Confined to its mesh (reactor 0). Time is given to each function. Fails: by a Status whose text
// is meant for both sides: the one that refuses logs it and ends the call with it, the other logs
// what it got. Bounds: `peers_max` members beside this node.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "common/backoff.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::cluster {

// Another node, as this one knows it.
struct Member {
  std::string node_id;
  uint64_t incarnation = 0;
  // Where it is dialled; numeric, and never one that stands for all interfaces.
  std::string peer_address;
  // Where clients reach it. Empty: it does not say.
  std::string client_address;
  // The same for clients of Redis; known while it is connected.
  std::string redis_address{};
  // It stopped, planned, and was not seen since: nobody waits for it or dials it.
  bool left = false;
  // What it does for others, by its own word.
  peer::v1::Service service{};
  // Connections with it that stand: ours to it, and its to us (two for a moment, when it is back
  // before the end of the last one was noticed).
  bool dialled = false;
  int calling = 0;
  // It was connected at some time, so others are told of it.
  bool met = false;
  // When the last connection ended; until there was one, when it was first heard of.
  Instant last_seen;
  // Why it cannot be reached, or refuses; empty while our connection to it stands.
  std::string problem;

  bool connected() const { return dialled || calling > 0; }
};

struct MembershipOptions {
  std::string cluster_id;
  std::string node_id;
  // The start of this process in microseconds: greater than that of any earlier life.
  uint64_t incarnation = 0;
  // May stand for all interfaces: others then take the address that this node comes from.
  std::string peer_address;
  std::string client_address;
  // Empty: there is no listener for clients of Redis.
  std::string redis_address{};
  // Whether this node keeps topics with replay now for itself alone. Such a node is in no cluster:
  // neither lets the other in. None: it does not.
  std::function<bool()> has_replay{};
  // Of what nodes must agree in to share logs: a node that knows other owners, or other topics with
  // replay, would make a second log of a topic, or none. The upper half is of cluster.nodes, the
  // lower of [[topics]]. 0: this node shares none.
  uint64_t logs_digest = 0;
  // Of the [[topics]] that hold, from 1 on (peer::v1::Hello). A node with another one is let in,
  // because the greater is taken over; those of 1 and 2 are of nobody's making, and must be the
  // same. 0: this node takes nothing over.
  uint64_t rules_version = 0;
  // This node shares logs as soon as it knows which nodes keep them: logs_digest is 0 until then.
  bool shares_logs = false;
  // 64 reactors and 192 peers are what a core::DestinationSet holds.
  size_t peers_max = 192;
  // A member that was not seen for so long is forgotten. It comes back as any newcomer does.
  Duration forget_after = std::chrono::hours(1);
  // The same for a member with a region that stores no topics, as autoscaling brings and takes
  // them: if it stopped as planned, or if its region is still there.
  Duration forget_passing_after = std::chrono::minutes(1);
  // Whether that node stores topics. None: no node does.
  std::function<bool(const std::string& node_id)> stores_topics{};
  // Of the waits between dials.
  uint64_t random_seed = 1;
};

class Membership {
 public:
  explicit Membership(MembershipOptions options);

  // The versions of peer.proto that this node speaks.
  static constexpr uint32_t kVersionMin = 1;
  static constexpr uint32_t kVersionMax = 2;

  // The numeric addresses that cluster.seeds stand for now; this node's own may be among them.
  // Until the first call nobody knows whether there is anyone to look for (see searching()).
  void SetSeeds(const std::vector<std::string>& addresses, Instant now);

  // Who this node is, for the first frame of a Control call on either side. The fields of the link
  // are the caller's. `to`: see above; empty when answering.
  void FillHello(peer::v1::Hello& hello, std::string_view to = {}) const;

  // --- Dialling ---
  struct Dial {
    std::string address;
    // Empty: a seed that is asked who it is.
    std::string node_id;
  };
  // Who is to be dialled now. Each is under way until its OnDialOver. Call it at every tick (50 ms
  // or so).
  std::vector<Dial> TakeDials(Instant now);
  // The first frame of the answer. OK: for a member, the connection stands; for a seed, read on
  // until the Members have come and the call ends. Otherwise end the connection, then OnDialOver
  // with this status.
  Status OnAnswer(const Dial& dial, const peer::v1::Hello& hello, Instant now);
  // The dial failed, was refused, or its connection is over. Once for each Dial.
  void OnDialOver(const Dial& dial, const Status& how, Instant now);

  // --- Being called ---
  // The first frame of a Control call that came from `address` ("10.0.0.7:51234"). Not OK: end the
  // call with the status. OK and `hello.to()` empty: answer with Hello and Members, and end the
  // call; no OnCallOver follows. OK otherwise: its connection stands until OnCallOver. (The same
  // life of a node may call again before the end of its last connection was noticed: that one is
  // over then.)
  Status OnCall(const peer::v1::Hello& hello, std::string_view address, Instant now);
  void OnCallOver(std::string_view node_id, Instant now);

  // --- News ---
  // For a node that calls, after the Hello: all that this one has to tell.
  void FillMembers(peer::v1::Members& members) const;
  // What is new since the last time, for all that have a Control call to this node. False: nothing.
  bool TakeNews(peer::v1::Members& members);
  // The connected members are news again, for nodes that have forgotten each other during a cut.
  void RepeatNews();
  // For itself alone: see MembershipOptions.
  bool keeps_replay() const { return options_.has_replay && options_.has_replay(); }
  // From the answering node at `address` (Dial::address).
  void OnMembers(const peer::v1::Members& members, std::string_view address, Instant now);
  // The node, which is connected, stops, planned.
  void OnGoodbye(std::string_view node_id);
  // What it does for others has changed.
  void OnService(std::string_view node_id, const peer::v1::Service& service);
  // The same of this node, for its Hellos; the version is set here. False: it is as it was.
  bool SetService(peer::v1::Service service);
  const peer::v1::Service& service() const { return service_; }
  // Who answered at this address of cluster.seeds; empty: nobody has yet.
  std::string SeedNode(std::string_view address) const;
  // Whether that node is of the same cluster, as far as both have decided who keeps topics.
  Status CheckHomes(std::string_view node_id) const;
  // See MembershipOptions.
  void SetLogs(uint64_t digest, uint64_t rules_version) {
    options_.logs_digest = digest;
    options_.rules_version = rules_version;
  }

  // Members that were not seen for too long, or had to give way; they are none any more. Their
  // links can go.
  std::vector<std::string> TakeForgotten(Instant now);

  // Whether, since the last call, a connection has come or gone, or a node has begun or ceased to
  // take clients.
  bool TakeMoved() { return std::exchange(moved_, false); }

  // This node stops: nobody is dialled or let in any more.
  void Leave() { leaving_ = true; }

  // True from the start until every seed and every member that was heard of has answered or failed
  // once, those that answered have dialled back, and somebody was there if there was anyone to look
  // for. A node waits with its clients for that, and for the interest of those it found, up to
  // cluster.join_timeout.
  bool searching() const { return !searching_for().empty(); }
  // What that is now, for people: `an answer from 10.0.0.1:7451`. Empty: it does not search.
  std::string searching_for() const;
  // Every seed and every member that is known has answered or failed once: who would refuse this
  // node has done so.
  bool asked_all() const;
  // Why this node is kept out, behind the address of who says so: somebody refused it, is still
  // there and still looked for, and nobody has let it in yet. Empty: it is not. Such a node does
  // not open to clients, however long it has waited: it would be an island by mistake.
  const std::string& refusal() const { return refusal_; }
  // Somebody has.
  bool let_in() const { return let_in_; }
  // Why callers were refused since the last time, for the log; the last few.
  std::vector<std::string> TakeRefusals() { return std::exchange(refusals_, {}); }

  // By node id.
  const std::map<std::string, Member, std::less<>>& members() const { return members_; }
  const MembershipOptions& options() const { return options_; }

 private:
  // When something is dialled next.
  struct Attempt {
    explicit Attempt(uint64_t seed) : backoff(seed) {}
    Backoff backoff;
    Instant due;
    bool under_way = false;
    // It has answered or failed at least once.
    bool tried = false;
  };
  struct Seed {
    explicit Seed(uint64_t seed) : attempt(seed) {}
    Attempt attempt;
    // Who answered there last; this node's own id: nobody else needs to be asked.
    std::string node_id;
    std::string problem;
  };

  // `heard_from`: the other end of the connection.
  Status CheckHello(const peer::v1::Hello& hello, std::string_view heard_from) const;
  Status CheckHomes(std::string_view node_id, const peer::v1::Service& service) const;
  // Whether both keep the same messages, or will when they have met.
  bool AgreesOnLogs(const peer::v1::Hello& hello) const;
  bool takes_over_homes() const { return options_.shares_logs && options_.logs_digest == 0; }
  bool IsSelf(const peer::v1::Hello& hello) const;
  // Another node that is up with the same copies of topics; empty: none is.
  std::string NodeWithDiskOf(const peer::v1::Member& node) const;
  // The sender of a Hello, with what that says of it.
  StatusOr<Member*> Learn(const peer::v1::Hello& hello, std::string_view address, Instant now);
  // Null: there are peers_max already.
  Member* Add(const std::string& node_id, Instant now);
  // An address that is dialled, now and then.
  bool LooksFor(std::string_view address) const;
  // Makes room for a newcomer by the one that is away for longest. False: nobody is away.
  bool Displace();
  // See MembershipOptions::forget_passing_after.
  bool IsPassing(const Member& member) const;
  void Forget(const std::string& node_id);
  void SetLife(Member& member, uint64_t incarnation, Instant now);
  void OnConnected(Member& member);
  void OnDisconnected(Member& member, Instant now);
  Status LetIn(const peer::v1::Hello& hello, std::string_view address, Instant now);
  uint64_t NextRandomSeed() { return options_.random_seed + 0x9E3779B97F4A7C15 * ++attempts_made_; }

  MembershipOptions options_;
  std::map<std::string, Member, std::less<>> members_;
  // One for each member.
  std::map<std::string, Attempt, std::less<>> attempts_;
  std::map<std::string, Seed, std::less<>> seeds_;
  uint64_t attempts_made_ = 0;
  bool seeds_known_ = false;
  std::set<std::string, std::less<>> news_;
  std::vector<std::string> forgotten_;
  bool let_in_ = false;
  std::string refusal_;
  // Who said so.
  std::string refused_by_;
  std::vector<std::string> refusals_;
  bool leaving_ = false;
  bool moved_ = false;
  peer::v1::Service service_;
};

}  // namespace belfry::cluster
