// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/settings/ballots.h"

#include <algorithm>
#include <utility>

#include "broker/core/node/mutant.h"

namespace belfry::replicas {

using core::Mutant;
using core::Mutated;

bool Ballots::IsMajority(const std::set<std::string>& some, const Nodes& nodes) {
  const auto count =
      std::ranges::count_if(nodes, [&](const auto& id) { return some.contains(id); });
  return 2 * static_cast<size_t>(count) > nodes.size();
}

bool Ballots::Promise(uint64_t ballot, bool has_same_settings) {
  if (!vote_.counts) asked_ = ballot;
  if (!has_same_settings && !Mutated(Mutant::kPromiseWithOtherSettings)) return false;
  if (!vote_.counts || ballot <= vote_.promise) return false;
  vote_.promise = ballot;
  return true;
}

bool Ballots::Confirms(uint64_t ballot) const {
  return vote_.counts && (ballot >= vote_.promise || Mutated(Mutant::kConfirmedBelowPromise));
}

void Ballots::Count() {
  vote_ = {.promise = std::max<uint64_t>(reported_promise(), 1), .counts = true};
  asked_ = 0;
  same_.clear();
}

void Ballots::OnSucceeded(uint64_t ballot) {
  if (vote_.counts || ballot != asked_) return;
  OnPromiseSeen(ballot);
  Count();
}

void Ballots::OnReport(const std::string& node_id, bool has_same_settings, uint64_t promise) {
  if (vote_.promise != 0) return;
  OnPromiseSeen(promise);
  if (has_same_settings) same_.insert(node_id);
}

void Ballots::Recover(const std::string& self, const Nodes& nodes, const Nodes& reachable) {
  if (vote_.promise != 0 || std::ranges::count(nodes, self) == 0) return;
  std::set<std::string> same = same_;
  same.insert(self);
  const auto has_reported = [&same](const std::string& id) { return same.contains(id); };
  if (std::ranges::all_of(nodes, has_reported) || Mutated(Mutant::kEmptyNodeCounts)) return Count();
  // The cluster is new, and one of its nodes has never started.
  if (highest_seen_ == 0 && IsMajority(same, nodes) &&
      std::ranges::all_of(reachable, has_reported)) {
    vote_.counts = true;
  }
}

void Ballots::OnPromiseSeen(uint64_t promise) { highest_seen_ = std::max(highest_seen_, promise); }

uint64_t Ballots::Begin(int64_t wall_unix_us, uint64_t version) {
  const auto wall = static_cast<uint64_t>(std::max<int64_t>(wall_unix_us, 0));
  highest_seen_ = (std::max({wall, version, reported_promise()}) / kStep + 1) * kStep;
  return highest_seen_;
}

uint64_t Ballots::Unconfirmed(int64_t wall_unix_us, uint64_t version) {
  if (!Mutated(Mutant::kUnconfirmedByClock)) return version + 1;
  return std::max(version + 1, static_cast<uint64_t>(wall_unix_us));
}

Ballots::Round::Round(uint64_t ballot, Nodes nodes, Nodes next)
    : ballot_(ballot), nodes_(std::move(nodes)), next_(std::move(next)) {}

void Ballots::Round::BeginWrite() {
  ++writes_;
  promised_.clear();
  confirmed_.clear();
}

bool Ballots::Round::writes_change() const {
  return writes_ > 1 || next_ == nodes_ || Mutated(Mutant::kUnchangedNodesNotConfirmed);
}

void Ballots::Round::OnConfirmed(const std::string& node_id, uint64_t version) {
  if (writes_ != 0 && version == this->version()) confirmed_.insert(node_id);
}

bool Ballots::Round::confirmed() const {
  if (Mutated(Mutant::kMinorityConfirms)) return !confirmed_.empty();
  return IsMajority(confirmed_, nodes_) && (!writes_change() || IsMajority(confirmed_, next_));
}

}  // namespace belfry::replicas
