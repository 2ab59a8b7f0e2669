// SPDX-License-Identifier: Apache-2.0
//
// The part of SettingsExchange that checks, writes and applies settings, on the topic-changes
// thread.
#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <utility>

#include "broker/config/kept_node_id.h"
#include "broker/core/node/mutant.h"
#include "broker/replicas/settings/change_effects.h"
#include "broker/replicas/settings/settings_exchange.h"
#include "broker/store/files/file_bytes.h"
#include "broker/store/settings/losses.h"

namespace belfry::replicas {

bool SettingsExchange::BelongsToCluster(const SharedSettings& settings) const {
  const bool knows_homes = !options_.nodes.empty() || !settings.homes().empty();
  return knows_homes && !(lost_file_ && settings.rules_version() == 0);
}

bool SettingsExchange::StoresBy(const SharedSettings& settings) const {
  std::vector<std::string> nodes = settings.nodes();
  if (nodes.empty()) nodes = options_.nodes.empty() ? settings.homes() : options_.nodes;
  return std::ranges::count(nodes, options_.node_id) != 0;
}

Status SettingsExchange::CheckFile(std::vector<store::FilterSettings> file) const {
  {
    const MutexLock lock(mutex_);
    if (file == file_) return {};
    file = WithReplicas(std::move(file), DefaultReplicas());
  }
  std::promise<Status> checked;
  options_.topics.Post([&] {
    store::TopicRules next = *options_.topics.rules();
    next.SetConfiguration(std::move(file));
    const Status status = CheckLogs(next, Consent::OfTables());
    checked.set_value(status.code() == StatusCode::kAborted ? Aborted(MessageOf(status))
                                                            : Status());
  });
  return checked.get_future().get();
}

Status SettingsExchange::CheckLogs(const store::TopicRules& next, const Consent& consent) const {
  if (Status own = options_.topics.Check(next, consent); !own.ok()) return own;
  const auto before = options_.topics.rules();
  // Logs move to where the settings place them, except logs that a node had before it joined.
  const bool joins = rules_version() == 0 && !lost_file_;
  std::string example;
  store::Losses losses;
  const auto check = [&](const store::TopicStore& store, const store::TopicScope& scope) {
    scope.ForEachLog(store, [&](const Ref<const core::ReplayTopic>& log, const TopicSettings&) {
      const TopicSettings now = before->For(log->name()).settings;
      const TopicSettings wanted = next.For(log->name()).settings;
      if (joins) {
        if (now.replicas != wanted.replicas && log->head() != log->floor()) example = log->name();
      } else if (now.replay == ReplayKind::kDisk && wanted.replay == ReplayKind::kDisk) {
        losses.AddShrinking(store, *log, now, wanted, consent.to_shrink);
      } else if (now.replay == ReplayKind::kDisk && !consent.AllowsDeleting(log->name())) {
        losses.Add(*log, consent.is_of_tables);
      }
    });
  };
  const store::TopicScope changed = next.ChangedSince(*before);
  logs_.ForEachLed([&](const store::TopicStore& led) { check(led, changed); });
  const store::TopicStore* const disk = options_.topics.disk();
  if (joins && disk != nullptr) check(*disk, store::TopicScope::All());
  if (example.empty() && losses.any()) {
    return Aborted(fmt::format(
        "this deletes {}; {}", losses.Text(),
        consent.is_of_tables ? store::kTablesAdvice : "set delete_messages to allow it"));
  }
  if (example.empty()) return {};
  return FailedPrecondition(
      fmt::format("topic {} has messages on this node and replicas in the cluster that it is "
                  "joining; delete it on this node first (belfry topic delete)",
                  example));
}

Status SettingsExchange::Make(const peer::v1::LookSettings* what, const SharedSettings::By& by) {
  SharedSettings next = Current();
  if (what == nullptr || !what->has_change()) {
    next.ChangeRules(what == nullptr ? next.shared_rules() : what->rules(), by);
    if (what != nullptr && what->default_replicas()) {
      next.ChangeInPlace(Changed(*options_.topics.rules(), *what)->run_time(), by);
    }
    return Commit(next, {}, Write::kRequired);
  }
  const StatusOr<store::TopicChange> change = ChangeIn(*what);
  if (!change.ok()) return change.status();
  const auto set = [&](const std::string& name, bool is_filter, const store::TopicRules& rules) {
    const bool is_named = name == change->name;
    next.Change(name, is_filter, rules, is_named ? by : SharedSettings::By{by.node_id},
                is_named && change->delete_messages);
  };
  const auto changed = store::Changed(*options_.topics.rules(), *change, set);
  if (!changed.ok()) return changed.status();
  return Commit(next, Consent::Of(*change), Write::kRequired);
}

StatusOr<bool> SettingsExchange::Merge(const std::string& node_id,
                                       const peer::v1::SharedSettings& others) {
  const auto refuse = [this](const std::string& why) {
    refuses_ = true;
    SetProblem(why);
    return FailedPrecondition(why);
  };
  const SharedSettings now = Current();
  const std::vector<std::string> theirs(others.rules().homes().begin(),
                                        others.rules().homes().end());
  const std::vector<std::string> own = homes();
  // Meanwhile this node may have joined another cluster.
  if (!own.empty() && !theirs.empty() && own != theirs) {
    return FailedPrecondition(fmt::format("node {} belongs to another cluster", node_id));
  }
  if (now.IsOfAnotherRestore(others.rules())) {
    if (!now.begins_restored()) return false;
    if (has_majority_) {
      if (refuses_.exchange(false)) SetProblem("");
      return false;
    }
    return refuse(fmt::format(
        "this node has a cluster's backup, but node {} has data of its own; a backup is "
        "restored into one node, and all other nodes start with an empty node.data_dir",
        node_id));
  }
  SharedSettings merged = now;
  if (!merged.Take(others)) return false;
  if (Status owned = own.empty() ? CheckOwners(theirs) : Status(); !owned.ok()) {
    return refuse(MessageOf(owned));
  }
  // An operator's consent to delete covers only the topics of that change. It does not cover a
  // joining node, whose logs were never checked.
  Consent consent;
  if (now.rules_version() == 0 && !lost_file_) consent.to_shrink = store::kTablesMayShrink;
  const peer::v1::SharedSettings deletions = now.Deletions(others);
  if (now.rules_version() != 0 && !deletions.settings().empty()) {
    const auto before = options_.topics.rules();
    SharedSettings agreed = now;
    agreed.Take(deletions);
    store::TopicRules rules = *before;
    agreed.PutInto(rules);
    consent.to_delete = [before, rules](std::string_view topic) {
      return before->ReplayOf(topic) != rules.ReplayOf(topic);
    };
  }
  // A full disk of an edge node must not hold up the cluster.
  const Status status =
      Commit(merged, consent, StoresBy(merged) ? Write::kRequired : Write::kMayFail);
  if (status.ok()) return true;
  return refuse(fmt::format("the topic settings of node {} cannot be applied: {}", node_id,
                            MessageOf(status)));
}

Status SettingsExchange::Commit(const SharedSettings& next, const Consent& consent, Write write) {
  store::TopicRules rules = *options_.topics.rules();
  next.PutInto(rules);
  // The restored node hands its logs over to wherever the settings place them.
  const bool is_restore = !Current().rules() && next.begins_restored();
  if (Status allowed = is_restore ? Status() : CheckLogs(rules, consent); !allowed.ok()) {
    return allowed;
  }
  const bool is_first = !core::Mutated(core::Mutant::kRecordNotFirst);
  Status unsaved;
  saving_ = true;
  Status status = options_.topics.Follow(
      std::move(rules), consent,
      {.write = [&] { return is_first ? WriteSharedSettings(next) : Status(); },
       .is_optional = write == Write::kMayFail,
       .unsaved = &unsaved});
  if (status.ok()) {
    refuses_ = false;
    Apply(next, is_first ? unsaved : WriteSharedSettings(next));
  }
  saving_ = false;
  return status;
}

void SettingsExchange::Edit(const std::function<void(SharedSettings&)>& edit, Write write,
                            std::function<void(Status)> done) {
  options_.topics.Post([this, edit, write, done = std::move(done)] {
    SharedSettings next = Current();
    edit(next);
    const Status written = WriteSharedSettings(next);
    if (written.ok() || write == Write::kMayFail) {
      saving_ = true;
      Apply(next, written);
      saving_ = false;
    } else {
      SetProblem(fmt::format("topic settings: {}", MessageOf(written)));
    }
    options_.post([this, done, written] {
      options_.announcer.AnnounceService();
      done(written);
    });
  });
}

Status SettingsExchange::WriteSharedSettings(const SharedSettings& settings) {
  if (!BelongsToCluster(settings)) return {};
  Status written;
  local_.Save([&](const peer::v1::LocalSettings& local) {
    written = stored_.Write(settings, &local);
    return written.ok();
  });
  // The settings are on disk, so a failure here must not refuse them. Save retries.
  if (written.ok() && !KeepsId()) {
    (void)store::ReplaceFile(config::KeptNodeIdPath(options_.data_dir), options_.node_id + "\n");
  }
  return written;
}

Status SettingsExchange::Save() {
  const SharedSettings settings = Current();
  if (!BelongsToCluster(settings)) return Unavailable("this node has not joined its cluster yet");
  if (!unsaved_ && local_.is_saved()) return {};
  Status written;
  if (unsaved_ && conformed_ != nullptr) {
    // The topic-settings file may be out of date, too.
    const Status followed =
        options_.topics.Follow(*options_.topics.rules(), {},
                               {.write = [&] { return WriteSharedSettings(settings); },
                                .is_optional = true,
                                .unsaved = &written});
    if (written.ok()) written = followed;
  } else {
    written = WriteSharedSettings(settings);
  }
  unsaved_ = !written.ok() || !KeepsId();
  if (!refuses_) {
    SetProblem(written.ok() ? "" : fmt::format("topic settings: {}", MessageOf(written)));
  }
  return written;
}

void SettingsExchange::Apply(const SharedSettings& settings, const Status& written) {
  {
    MutexLock lock(mutex_);
    settings_ = settings;
  }
  // The counts must be current before logs are created on newly chosen nodes.
  UpdateReplicaCounts();
  // The logs must have the settings before peers see the new digest.
  ConformLogs();
  UpdateDigests();
  unsaved_ = !written.ok() || (BelongsToCluster(settings) && !KeepsId());
  SetProblem(written.ok() ? "" : fmt::format("topic settings: {}", MessageOf(written)));
}

void SettingsExchange::ConformLogs() {
  SharedSettings shared = Current();
  const auto rules = options_.topics.rules();
  const bool same_nodes = conformed_ != nullptr && shared.SameRules(conformed_shared_);
  logs_.Conform(same_nodes ? rules->ChangedSince(*conformed_) : store::TopicScope::All());
  conformed_ = rules;
  conformed_shared_ = std::move(shared);
}

}  // namespace belfry::replicas
