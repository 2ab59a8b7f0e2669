// SPDX-License-Identifier: Apache-2.0
//
// The settings that the nodes of a cluster share: the run-time settings of topics and filters, and
// the "rules" (the [[topics]] in effect, the storage nodes and the default replication factor).
// Each setting carries the version of its last change, so merges in any order give the same result:
// the later change of a setting wins, and the filter that was set last takes precedence.
//
// These settings are the source of truth, and are written first (shared_settings_file.h). The
// TopicRules in effect, and their file, are derived from them.
//
// A node that has never been in a cluster shares nothing. It either starts a cluster with its own
// settings (Establish), or joins one and adopts that cluster's settings.
//
// Threads: a value; copies share their settings.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "belfry/peer/v1/peer.pb.h"
#include "broker/store/settings/topic_rules.h"

namespace belfry::replicas {

peer::v1::SharedRules SharedRulesOf(const std::vector<store::FilterSettings>& rules);
std::vector<store::FilterSettings> RulesOf(const peer::v1::SharedRules& rules);
// Equal rules have equal digests. The digest is never 0.
uint64_t DigestOf(const std::vector<store::FilterSettings>& rules);

class SharedSettings {
 public:
  // The node that makes a change, and the lowest version that the change may get (ballots.h).
  struct By {
    std::string node_id;
    uint64_t version = 0;
    // Whether the change affects replay, and so must reach every node; see ChangesReplayAfter.
    bool changes_replay = false;
  };
  // Records what `rules` now set for one topic or filter, under a new version. For
  // `delete_messages`, see store::TopicChange.
  void Change(const std::string& name, bool is_filter, const store::TopicRules& rules, const By& by,
              bool delete_messages);
  // Gives the parts of each setting their values in `next`, which has the same parts. Each part
  // keeps its precedence.
  void ChangeInPlace(const store::TopicRules::RunTime& next, const By& by);
  // Records every run-time setting in which `rules` differ, before the node is in a cluster. These
  // settings get the lowest versions, so that they undo no change made in a cluster.
  void Learn(const store::TopicRules& rules, const std::string& node_id);
  // The initial values of copies() and awaits_copies() in a new cluster.
  struct InitialReplication {
    uint32_t usual;
    bool awaited;
  };
  // Starts with the [[topics]] of this node's file, unless there are rules already.
  void Begin(const std::vector<store::FilterSettings>& rules,
             InitialReplication copies = {1, false});
  // Starts a cluster from the backup that was restored on this node. These rules outrank only the
  // rules of new nodes.
  void BeginRestored(const std::string& node_id, uint64_t restore_id,
                     const std::vector<std::string>& homes, uint32_t copies,
                     const std::vector<store::FilterSettings>& rules);
  // Whether the rules are unchanged since BeginRestored.
  bool begins_restored() const;
  // Whether the other node's cluster and this one do not descend from the same restore.
  bool IsOfAnotherRestore(const peer::v1::SharedRules& others) const;
  // Marks the settings as a cluster's, so that they are shared and new nodes adopt them.
  void Establish();
  // Whether this node assumes that its cluster is new, and no change has confirmed that yet.
  bool assumes_new_cluster() const;
  // Records that `node_id` found the cluster to predate replication. Its topics keep a single
  // replica, also on nodes that assumed a new cluster.
  void KeepSingleReplica(const std::string& node_id);
  // Replaces the rules under a new version. `copies`, `nodes`, `homes`, `zones` and `removed` keep
  // their values if `rules` leaves them unset.
  void ChangeRules(const peer::v1::SharedRules& rules, const By& by);
  // The [[topics]] in effect, or nullopt before Begin.
  std::optional<std::vector<store::FilterSettings>> rules() const;
  uint64_t rules_version() const { return rules_ ? rules_->version() : 0; }
  // The highest version of any setting or of the rules.
  uint64_t version() const { return std::max(version_, rules_version()); }
  // At least the version of the latest change of replay.
  uint64_t replay_version() const {
    return std::max(replay_version_, rules_ ? rules_->replay_version() : 0);
  }
  // Whether a change of replay later than `version` may affect any of `topics`.
  bool ChangesReplayAfter(uint64_t version, FilterView topics) const;
  // The storage nodes. Empty if they are still the homes.
  std::vector<std::string> nodes() const;
  // See peer::v1::RemovedNodes.
  std::vector<std::string> removed() const;
  // The zone of each storage node that has one.
  std::map<std::string, std::string> zones() const;
  // The nodes that store single-replica topics. Empty before the bootstrap.
  std::vector<std::string> homes() const;
  // Records the sorted cluster.nodes as the homes, so that the configuration can omit them.
  void SetHomes(const std::vector<std::string>& nodes);
  // Records the bootstrap: `homes` store the single-replica topics.
  void Found(const std::vector<std::string>& homes, InitialReplication copies, const By& by);
  // The default replication factor of persistent topics.
  uint64_t copies() const { return rules_ && rules_->copies() != 0 ? rules_->copies() : 1; }
  bool copies_chosen() const { return rules_ && rules_->copies_chosen(); }
  // Whether the cluster began before the files' [[topics]] were in effect, and their topics have
  // waited for replicas instead of starting single-replica logs.
  bool awaits_copies() const { return rules_ && rules_->awaits_copies(); }

  // Merges the newer settings of `others`. Returns whether there were any.
  bool Take(const peer::v1::SharedSettings& others);
  // Returns the newer settings of `others` that carry consent to delete messages.
  peer::v1::SharedSettings Deletions(const peer::v1::SharedSettings& others) const;
  // Writes these settings and their version into `rules`.
  void PutInto(store::TopicRules& rules) const;

  // Equal settings have equal digests. The digest is never 0.
  uint64_t digest() const;
  // See TopicRules::has_partial. If true, all nodes run a release later than 0.3.
  bool has_partial() const { return partial_ != 0; }
  bool operator==(const SharedSettings& other) const {
    return Whole().SerializeAsString() == other.Whole().SerializeAsString();
  }

  // Returns the settings to send to other nodes. Empty until this node is in a cluster.
  peer::v1::SharedSettings all() const;
  // Returns all settings, even before this node is in a cluster.
  peer::v1::SharedSettings Whole() const { return Since({}); }
  // Returns the rules, and the settings that have changed since `before`.
  peer::v1::SharedSettings Since(const SharedSettings& before) const;
  // Empty before Begin.
  peer::v1::SharedRules shared_rules() const { return rules_.value_or(peer::v1::SharedRules()); }
  bool SameRules(const SharedSettings& other) const {
    return shared_rules().SerializeAsString() == other.shared_rules().SerializeAsString();
  }

 private:
  // Returns null if the topic or filter has never been set.
  const peer::v1::SharedSetting* Find(std::string_view name, bool is_filter) const;
  // Returns an empty setting that has the next version.
  peer::v1::SharedSetting Renewed(std::string_view name, bool is_filter, const By& by);
  void Put(const peer::v1::SharedSetting& setting);
  bool IsNews(const peer::v1::SharedSetting& setting) const;

  // Keyed by "t" for a topic or "w" for a filter, followed by the name.
  store::PersistentMap<peer::v1::SharedSetting> settings_;
  std::optional<peer::v1::SharedRules> rules_;
  uint64_t version_ = 0;
  uint64_t replay_version_ = 0;
  // Derived from settings_: the settings of single topics, the number of partial settings, and the
  // sum of the hashes of all versions.
  store::PersistentMap<store::PartialSettings> topics_;
  size_t partial_ = 0;
  uint64_t hashes_ = 0;
};

}  // namespace belfry::replicas
