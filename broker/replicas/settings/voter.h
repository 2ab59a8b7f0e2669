// SPDX-License-Identifier: Apache-2.0
//
// Answers the coordinator of a change, which may be this node: checks that the local logs allow the
// change, promises the ballot, and confirms the write (ballots.h).
//
// Threads: Confined to reactor 0. Check and Confirm do their work on the topic-changes thread, and
// reply on reactor 0. Ownership: the settings outlive it.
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

  // Replies whether this node could apply the change. If `what` has a ballot, the reply also gives
  // or withholds this node's promise.
  void Check(const peer::v1::LookSettings& what, const Reply& reply);
  // See MovableLogs::Prepare.
  Status Prepare(const peer::v1::LookSettings& what);
  // Stores the coordinator's settings, and confirms the write unless Ballots::Confirms refuses.
  void Confirm(const peer::v1::LookSettings& what, const Reply& reply);

 private:
  // The private methods run on the topic-changes thread.
  Status CheckSettings(const peer::v1::LookSettings& what) const;
  void Promise(const peer::v1::LookSettings& what, peer::v1::SettingsVote& vote);
  // Saves the settings file, and gives the vote only if the save succeeds.
  void Give(bool given, peer::v1::SettingsVote& vote);

  SettingsExchange& settings_;
  const SettingsExchange::Options& node_;
};

}  // namespace belfry::replicas
