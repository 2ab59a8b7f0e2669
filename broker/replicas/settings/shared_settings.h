// SPDX-License-Identifier: Apache-2.0
//
// What was set for topics at run time, and the [[topics]] that hold, as the nodes of a cluster
// share them: each setting with the version of its last change. Put together in any order they are
// the same: of each setting the later change stands, and of filters the one that was set last comes
// first.
//
// This is the record of a node's settings. It is written first (shared_settings_file.h); the
// TopicRules in force, and their file, are derived from it.
//
// A node that has been in no cluster yet has nothing to tell others. It begins one with its
// settings (Establish), or joins one and takes what that has.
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
#include "broker/store/topic_rules.h"

namespace belfry::replicas {

peer::v1::SharedRules SharedRulesOf(const std::vector<store::FilterSettings>& rules);
std::vector<store::FilterSettings> RulesOf(const peer::v1::SharedRules& rules);
// The same for the same rules, and never 0.
uint64_t DigestOf(const std::vector<store::FilterSettings>& rules);

class SharedSettings {
 public:
  // Who makes a change, and the least version that it gets (ballots.h).
  struct By {
    std::string node_id;
    uint64_t version = 0;
    // It changes replay, and has to reach every node: see ChangesReplayAfter.
    bool changes_replay = false;
  };
  // The setting of a topic or filter is what `rules` say now. `delete_messages`: as of
  // store::TopicChange.
  void Change(const std::string& name, bool is_filter, const store::TopicRules& rules, const By& by,
              bool delete_messages);
  // The same for all that `rules` have otherwise, before the node is in a cluster. They get the
  // lowest versions, so that they undo no change of a cluster.
  void Learn(const store::TopicRules& rules, const std::string& node_id);
  // With which a cluster begins: see copies() and awaits_copies().
  struct FirstCopies {
    uint32_t usual;
    bool awaited;
  };
  // [[topics]] of this node's file, which hold until a node has changed them.
  void Begin(const std::vector<store::FilterSettings>& rules, FirstCopies copies = {1, false});
  // This node has a cluster's backup, and begins that cluster again. These rules outrank those of
  // new nodes, and no others.
  void BeginRestored(const std::string& node_id, const std::vector<std::string>& homes,
                     uint32_t copies, const std::vector<store::FilterSettings>& rules);
  // The rules are still those of BeginRestored.
  bool begins_restored() const;
  // The other node's cluster has not come from the same restore as this one's.
  bool IsOfAnotherRestore(const peer::v1::SharedRules& others) const;
  // It is all that of a cluster from now on, which new nodes take over.
  void Establish();
  // This node takes its cluster for a new one, and nothing has confirmed that yet.
  bool assumes_new_cluster() const;
  // That node has found the cluster to come from a release without copies. Its topics keep their
  // single copy, also on nodes that have assumed a new cluster.
  void KeepOneCopy(const std::string& node_id);
  // Without `copies`, `nodes` or `zones` these stay as they are.
  void ChangeRules(const peer::v1::SharedRules& rules, const By& by);
  // None before Begin.
  std::optional<std::vector<store::FilterSettings>> rules() const;
  uint64_t rules_version() const { return rules_ ? rules_->version() : 0; }
  // The highest of all.
  uint64_t version() const { return std::max(version_, rules_version()); }
  // At least that of the latest change of replay.
  uint64_t replay_version() const {
    return std::max(replay_version_, rules_ ? rules_->replay_version() : 0);
  }
  // Whether a change of replay with a higher version may concern some of these topics.
  bool ChangesReplayAfter(uint64_t version, FilterView topics) const;
  // That keep topics with copies. Empty: the homes.
  std::vector<std::string> nodes() const;
  // By node, of those that keep copies and have one.
  std::map<std::string, std::string> zones() const;
  // That keep topics with one copy. Empty: not decided yet.
  std::vector<std::string> homes() const;
  // Those of cluster.nodes, which may be left out from now on; by name.
  void SetHomes(const std::vector<std::string>& nodes);
  // These do from now on.
  void Found(const std::vector<std::string>& homes, FirstCopies copies, const By& by);
  // That topics on disk have for which nobody has said how many.
  uint64_t copies() const { return rules_ && rules_->copies() != 0 ? rules_->copies() : 1; }
  // No log has begun without copies: the [[topics]] of the files were not in force yet.
  bool awaits_copies() const { return rules_ && rules_->awaits_copies(); }

  // The later changes of `others`. Returns whether there were any.
  bool Take(const peer::v1::SharedSettings& others);
  // Those of them by which messages may go.
  peer::v1::SharedSettings Deletions(const peer::v1::SharedSettings& others) const;
  // Makes them the rules that hold.
  void PutInto(store::TopicRules& rules) const;

  // The same for the same settings, and never 0.
  uint64_t digest() const;
  // See TopicRules::has_partial. Then all nodes are of a later release than 0.3.
  bool has_partial() const { return partial_ != 0; }
  bool operator==(const SharedSettings& other) const {
    return Whole().SerializeAsString() == other.Whole().SerializeAsString();
  }

  // For other nodes.
  peer::v1::SharedSettings all() const;
  // The same, also before this node is in a cluster.
  peer::v1::SharedSettings Whole() const { return Since({}); }
  // The rules, and the settings that have changed since `before`.
  peer::v1::SharedSettings Since(const SharedSettings& before) const;
  // Empty before Begin.
  peer::v1::SharedRules shared_rules() const { return rules_.value_or(peer::v1::SharedRules()); }
  bool SameRules(const SharedSettings& other) const {
    return shared_rules().SerializeAsString() == other.shared_rules().SerializeAsString();
  }

 private:
  // Null: it is unknown.
  const peer::v1::SharedSetting* Find(std::string_view name, bool is_filter) const;
  // With the next version, and no settings.
  peer::v1::SharedSetting Renewed(std::string_view name, bool is_filter, const By& by);
  void Put(const peer::v1::SharedSetting& setting);
  bool IsNews(const peer::v1::SharedSetting& setting) const;

  // By a letter for topic or filter, and the name.
  store::PersistentMap<peer::v1::SharedSetting> settings_;
  std::optional<peer::v1::SharedRules> rules_;
  uint64_t version_ = 0;
  uint64_t replay_version_ = 0;
  // These follow from settings_: what is set for topics, how many settings are partial, and the sum
  // of the hashes of their versions.
  store::PersistentMap<store::PartialSettings> topics_;
  size_t partial_ = 0;
  uint64_t hashes_ = 0;
};

}  // namespace belfry::replicas
