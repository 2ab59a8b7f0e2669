// SPDX-License-Identifier: Apache-2.0
//
// The oracle of "every loss gives a gap, and nothing else does". PublishHistory records all
// messages outside the logs, and a LossLedger checks one reader against it:
//
//   L1  An acknowledged message is delivered, or covered by a gap that came after it could be lost.
//   L2  A gap needs a message that the reader lacks and that can be lost by now, or one of the
//       exceptions in docs/reference/gaps.md.
//   L3  No two messages have the same position, and a persistent topic keeps its epoch until its
//       store loses commits.
//
// A run consists of rounds. Each ends with readers that have caught up and saved a checkpoint, so
// neither the losses nor the exceptions of one round explain a gap in the next.
//
// Threads: Confined to the simulation's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "broker/core/message/gap.h"
#include "broker/store/settings/topic_rules.h"
#include "common/clock.h"
#include "common/topic/filter.h"

namespace belfry::sim {

class PublishHistory {
 public:
  struct Message {
    std::string topic;
    Instant published;
    // From then on its log may lack it.
    Instant losable = Instant::max();
    // None: it may be stored or not.
    std::optional<Instant> acknowledged{};
    core::Position position{};
  };
  // Which topics a fault can take messages from.
  using Affects = std::function<bool(const TopicSettings&)>;
  static bool All(const TopicSettings& /*settings*/) { return true; }
  static bool InMemory(const TopicSettings& settings) {
    return settings.replay == ReplayKind::kMemory;
  }

  PublishHistory(const Clock& clock, std::vector<store::FilterSettings> rules,
                 std::vector<std::string> topics);

  // The first violation; empty: none.
  const std::string& problem() const { return problem_; }
  void Fail(const std::string& what);
  // With BELFRY_SIM_LOG set, prints it.
  void Note(std::string_view what) const;

  Instant now() const { return clock_.Now(); }
  const std::vector<std::string>& topics() const { return topics_; }
  TopicSettings SettingsOf(std::string_view topic) const { return rules_.For(topic).settings; }
  const std::vector<Message>& messages() const { return messages_; }
  // The number of the first message of this round.
  size_t round_begin() const { return round_begin_; }
  // A store of this topic may have lost commits: in this round, or in any.
  bool LostCommits(const std::string& topic, bool ever) const;
  // A checkpoint of this round may lack a store from which topics have moved away.
  bool had_absent_store() const { return had_absent_store_; }

  // Returns the message's number, which is also its payload.
  size_t OnPublished(const std::string& topic);
  void OnAcknowledged(size_t number, const core::Position& position);
  void OnCommitsLost(const Affects& affects);
  void OnStoreAbsent() { had_absent_store_ = true; }
  // In this round these topics may give gaps and get new epochs, although they lose nothing.
  void Excuse(const Affects& affects);
  void BeginRound();

 private:
  const Clock& clock_;
  const bool prints_;
  store::TopicRules rules_;
  const std::vector<std::string> topics_;
  std::string problem_;
  std::vector<Message> messages_;
  size_t round_begin_ = 0;
  std::set<std::string> lost_in_round_;
  std::set<std::string> lost_ever_;
  bool had_absent_store_ = false;
  std::set<std::tuple<std::string, core::Epoch, core::Offset>> positions_;
  // Of persistent topics, since their stores last lost commits.
  std::map<std::string, core::Epoch> epochs_;
};

class LossLedger {
 public:
  struct Reader {
    std::string name;
    Filter filter;
    bool from_earliest = false;
    // Without checkpoints, a reader counts from its first start forever.
    bool takes_checkpoints = true;
    // A message that expires before it is acknowledged counts as lost, even if a worker has it.
    bool acknowledges = false;
  };

  LossLedger(PublishHistory& history, Reader reader);

  const Reader& reader() const { return reader_; }
  size_t gaps() const { return gaps_.size(); }
  size_t delivered() const { return delivered_.size(); }

  // The reader subscribes, for the first time or again.
  void OnOpened();
  // From the first call on, the reader is owed messages.
  void OnConfirmed();
  void OnMessage(std::string_view payload);
  void OnGap(const core::Gap& gap);
  // The reader's position lacks offsets that no checkpoint covers yet.
  void OnOffsetsDropped() { dropped_offsets_ = true; }
  // A reset clears the reader's position. If the reader resumes before its next checkpoint, it can
  // receive a duplicate gap for the same forgotten topic.
  void OnPositionReset() { awaits_checkpoint_ = true; }
  void OnCheckpoint() { awaits_checkpoint_ = false; }
  // The reader resumes from a time, so it may be told again of anything in the last minute.
  void OnResumesByTime() { resumes_by_time_ = true; }

  // What L1 still misses; empty: nothing.
  std::string Lacks() const;
  void BeginRound() { dropped_offsets_ = false; }

 private:
  bool IsOwed(const PublishHistory::Message& message) const;
  bool IsCovered(const PublishHistory::Message& message) const;
  bool IsExplained(const core::Gap& gap) const;

  PublishHistory& history_;
  const Reader reader_;
  std::optional<Instant> confirmed_;
  // The first message published since the reader last subscribed. None: the reader has got such a
  // message, so it has been told all that it missed while it was away.
  std::optional<size_t> returned_at_;
  bool dropped_offsets_ = false;
  bool awaits_checkpoint_ = false;
  bool resumes_by_time_ = false;
  std::set<size_t> delivered_;
  std::set<size_t> expired_unacknowledged_;
  std::vector<std::pair<Instant, core::Gap>> gaps_;
};

}  // namespace belfry::sim
