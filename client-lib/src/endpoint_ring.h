// SPDX-License-Identifier: Apache-2.0
//
// Which endpoint to try next: those that are preferred first (after a break the same node, after a
// GoAway those that it named), then round and round the configured ones and those that the cluster
// has told, each in an order shuffled once, so that many clients spread over a cluster.
//
// Threads: Confined to its owner.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "client-lib/src/transport.h"

namespace belfry::client {

class EndpointRing {
 public:
  // A broker's lists are not trusted to be short.
  static constexpr size_t kToldMax = 64;

  EndpointRing(std::vector<std::string> endpoints, uint64_t seed)
      : configured_(std::move(endpoints)), random_(static_cast<uint32_t>(seed)) {
    std::shuffle(configured_.begin(), configured_.end(), random_);
  }

  Endpoint Next() {
    if (!preferred_.empty()) {
      last_ = std::move(preferred_.front());
      preferred_.pop_front();
      return last_;
    }
    if (const size_t place = misses_++ % (size() + fallbacks_.size()); place >= size()) {
      last_ = {fallbacks_[place - size()]};
      return last_;
    }
    std::string name = InTurn();
    // The node that was tried last may be here by another name.
    for (size_t passed = 1; passed < size() && Is(last_, name); ++passed) name = InTurn();
    last_ = {std::move(name)};
    return last_;
  }
  size_t size() const { return configured_.size() + learned_.size(); }
  // Replaces what was preferred before.
  void Prefer(const std::vector<std::string>& endpoints) {
    preferred_.clear();
    for (const std::string& endpoint : endpoints) {
      if (preferred_.size() < kToldMax) preferred_.push_back({endpoint});
    }
  }
  void Prefer(Endpoint endpoint) {
    preferred_.clear();
    preferred_.push_back(std::move(endpoint));
  }
  // Where the cluster's nodes are now. Replaces what was learned before; those that were configured
  // stay.
  void Learn(std::vector<std::string> endpoints, std::vector<std::string> fallbacks = {}) {
    misses_ = 0;
    fallbacks_ = std::move(fallbacks);
    std::shuffle(fallbacks_.begin(), fallbacks_.end(), random_);
    if (fallbacks_.size() > kToldMax) fallbacks_.resize(kToldMax);
    std::shuffle(endpoints.begin(), endpoints.end(), random_);
    std::erase_if(endpoints,
                  [&](const std::string& endpoint) { return Has(configured_, endpoint); });
    if (endpoints.size() > kToldMax) endpoints.resize(kToldMax);
    former_.insert(former_.begin(), learned_.begin(), learned_.end());
    learned_ = std::move(endpoints);
    std::erase_if(former_, [this](const std::string& name) { return Has(learned_, name); });
    if (former_.size() > kFormerMax) former_.resize(kFormerMax);
  }
  // Configured ones come last, because they may be other names of the same node.
  std::vector<std::string> OtherThan(const Endpoint& node) const {
    std::vector<std::string> others;
    for (const auto* names : {&learned_, &former_, &configured_}) {
      for (const std::string& name : *names) {
        if (!Is(node, name)) others.push_back(name);
      }
    }
    return others;
  }

 private:
  // More than a cluster has nodes. Their addresses may change with each restart.
  static constexpr size_t kFormerMax = 16;

  const std::string& InTurn() {
    const size_t place = next_++ % size();
    return place < configured_.size() ? configured_[place] : learned_[place - configured_.size()];
  }
  static bool Has(const std::vector<std::string>& names, const std::string& name) {
    return std::find(names.begin(), names.end(), name) != names.end();
  }
  static bool Is(const Endpoint& node, const std::string& name) {
    return name == node.name || Has(node.shortcuts, name);
  }

  std::vector<std::string> configured_;
  std::vector<std::string> learned_;
  // A node tells only of the nodes that it reaches. If it is cut off, these are the ones to move
  // to.
  std::vector<std::string> former_;
  // Nodes of other regions, which end each round, and the attempts in turn since Learn.
  std::vector<std::string> fallbacks_;
  size_t misses_ = 0;
  std::minstd_rand random_;
  size_t next_ = 0;
  std::deque<Endpoint> preferred_;
  Endpoint last_;
};

}  // namespace belfry::client
