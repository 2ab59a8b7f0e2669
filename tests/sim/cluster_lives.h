// SPDX-License-Identifier: Apache-2.0
//
// Random lives of a cluster of three to seven nodes: they publish, are cut off in one direction or
// both, break, stop, die and come back, while clients subscribe and leave. What a client sees is
// held against what was published (invariants below), and in the end all cuts heal and everything
// must be known to everybody again.
//
//     kHole         a confirmed subscriber lacks a message, and has had no Gap since it was
//     published kTwice        a message came again, or after a later one of the same publisher
//     kUncalledGap  a Gap, though nothing was lost: only planned stops, breaks that healed in time,
//                   and kills of processes that had published nothing
//     kUnsettled    after the heal a subscription is unconfirmed, a message does not arrive, or a
//                   node counts other subscribers than there are
//
// In one seed of four ("gentle") nothing may be lost, so no Gap is allowed at all.
//
// Threads: Confined to the test. All that happens follows from the seed.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/support/hand_driven_cluster.h"

namespace belfry::sim {

class ClusterLives {
 public:
  enum class Broken { kNothing, kHole, kTwice, kUncalledGap, kUnsettled };
  struct Result {
    Broken broken = Broken::kNothing;
    std::string what{};
    // The last things that happened.
    std::vector<std::string> events{};
    uint64_t messages = 0;
    uint64_t gaps = 0;
  };

  // kTwo: most nodes are in one of two regions, so their links take trunks.
  enum class Regions : bool { kNone, kTwo };

  explicit ClusterLives(uint64_t seed, Regions regions = Regions::kNone);
  Result Run();

 private:
  using Client = test::HandDrivenCluster::Client;

  // One life of a node, as subscribers see it.
  struct Publisher {
    std::string name;
    uint64_t next = 0;
  };
  struct Subscriber {
    // Of one publisher: the message that comes next, unless a Gap stands between.
    struct Place {
      uint64_t next = 0;
      // The last Gap came when so many had been published.
      uint64_t covered = 0;
      bool any = false;
      // `next` holds before the confirmation, because the publisher has counted the subscriber.
      bool counted = false;
    };
    std::string node;
    std::unique_ptr<Client> client;
    bool confirmed = false;
    std::map<std::string, Place> places{};
  };

  size_t Below(size_t end) { return random_() % end; }
  bool OneIn(size_t n) { return Below(n) == 0; }
  const std::string& AnyId() { return ids_[Below(ids_.size())]; }
  std::string AnyThatIsUp();
  bool AllReady() const;

  void Step();
  void Start(const std::string& id);
  void Publish(const std::string& id);
  void Subscribe(const std::string& id);
  void Cut();
  // As long as the links keep what they have for each other.
  void CutForAMoment();
  void End(const std::string& id);
  void MendAll();
  void Pass(Duration time);
  void Heal();

  void Collect();
  void OnEvent(Subscriber& subscriber, std::string_view event);
  void OnMessage(Subscriber& subscriber, std::string_view payload);
  void Note(std::string event);
  void Break(Broken broken, std::string what);

  std::mt19937_64 random_;
  const bool gentle_;
  std::vector<std::string> ids_;
  test::HandDrivenCluster town_;
  int lives_ = 0;
  // By node, of its last process. And how many messages each process has published.
  std::map<std::string, Publisher> publishers_;
  std::map<std::string, uint64_t> published_;
  std::vector<Subscriber> subscribers_;
  Result result_;
};

std::string_view NameOf(ClusterLives::Broken broken);

}  // namespace belfry::sim
