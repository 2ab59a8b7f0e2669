// SPDX-License-Identifier: Apache-2.0
//
// This node's answers to the coordinator of a change, which may be this node: whether its logs
// allow the change, its promise, and its confirmation (ballots.h).
//
// Threads: Confined to reactor 0; it does its work on the catalog's thread, and replies on reactor
// 0. Ownership: the settings outlive it.
#pragma once

#include <functional>
#include <string>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/replicas/settings/settings_exchange.h"

namespace belfry::replicas {

class Voter {
 public:
  using Reply = std::function<void(peer::v1::LookAnswer)>;

  explicit Voter(SettingsExchange& settings) : settings_(settings), node_(settings.options()) {}

  // Whether this node could make the change. With a ballot, it is asked for its promise.
  void Check(const peer::v1::LookSettings& what, const Reply& reply);
  // See MovableLogs::Prepare.
  Status Prepare(const peer::v1::LookSettings& what);
  // Stores the coordinator's record, and confirms it.
  void Confirm(const peer::v1::LookSettings& what, const Reply& reply);

 private:
  // These run on the catalog's thread.
  Status CheckSettings(const peer::v1::LookSettings& what) const;
  void Promise(const peer::v1::LookSettings& what, peer::v1::SettingsVote& vote);
  // The vote stands only if what it rests on is on the disk.
  void Give(bool given, peer::v1::SettingsVote& vote);

  SettingsExchange& settings_;
  const SettingsExchange::Options& node_;
};

}  // namespace belfry::replicas
