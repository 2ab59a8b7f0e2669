// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/cluster_overview.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/frontend/admin/ask_broker.h"
#include "broker/frontend/admin/look_answer.h"
#include "broker/frontend/admin/other_nodes.h"
#include "broker/frontend/admin/overview.h"
#include "broker/frontend/admin/session_status.h"
#include "broker/frontend/admin/topic_status.h"
#include "common/admin/topic_size.h"
#include "common/ranking.h"
#include "common/topic/group_topics.h"

namespace belfry::frontend::admin {
namespace {

// Topics whose numbers are asked for: more than are shown, because the sums change their order.
constexpr size_t kCandidates = 2 * kOverviewListMax;

using Topics = std::vector<v1::TopicStatus>;

bool Busier(const v1::TopicStatus& a, const v1::TopicStatus& b) {
  const auto key = [](const v1::TopicStatus& topic) {
    return std::make_tuple(topic.messages_in_per_s(), topic.messages_in());
  };
  return key(a) != key(b) ? key(a) > key(b) : a.topic() < b.topic();
}

bool FurtherBehind(const v1::TopicStatus& a, const v1::TopicStatus& b) {
  const auto key = [](const v1::TopicStatus& topic) {
    return std::make_tuple(!IsOwnTopic(topic.topic()), topic.log().slowest().behind(),
                           SizeOf(topic.log()));
  };
  return key(a) != key(b) ? key(a) > key(b) : a.topic() < b.topic();
}

template <class Before>
void KeepForemost(Topics& topics, size_t most, Before before) {
  std::sort(topics.begin(), topics.end(), before);
  if (topics.size() > most) topics.resize(most);
}

// Lists of several nodes. What they say of one topic is added up as far as that can be done.
class Merged {
 public:
  void Add(const v1::TopicStatus& topic) {
    const auto [place, is_new] = topics_.try_emplace(topic.topic(), topic);
    if (is_new) return;
    v1::TopicStatus& sum = place->second;
    sum.set_messages_in(sum.messages_in() + topic.messages_in());
    sum.set_messages_in_per_s(sum.messages_in_per_s() + topic.messages_in_per_s());
    sum.set_last_published_unix_ms(
        std::max(sum.last_published_unix_ms(), topic.last_published_unix_ms()));
    if (topic.log().slowest().behind() > sum.log().slowest().behind()) {
      *sum.mutable_log() = topic.log();
    }
  }
  Topics Take() {
    Topics topics;
    for (auto& [name, topic] : topics_) topics.push_back(std::move(topic));
    return topics;
  }

 private:
  std::map<std::string, v1::TopicStatus> topics_;
};

// Kept by what it waits for.
class ClusterGathering : public std::enable_shared_from_this<ClusterGathering> {
 public:
  ClusterGathering(const NodeSources& sources, std::function<void(v1::Overview)> done)
      : sources_(sources), done_(std::move(done)) {}

  void Begin(OverviewBoard& board) {
    board.Ask([self = shared_from_this()](v1::Overview own) {
      self->sources_.node().control(kHome, [self, own = std::move(own)](core::Broker&) {
        self->Take(own);
        peer::v1::LookQuestion question;
        question.mutable_overview();
        AskOthers(self->sources_, kHome, question,
                  [self](const OtherAnswers& others) { self->OnOverviews(others); });
      });
    });
  }

 private:
  void Take(const v1::Overview& one) {
    *lists_.add_statuses() = one.node();
    lists_.set_topics_total(lists_.topics_total() + one.topics_total());
    lists_.set_replay_topics_total(lists_.replay_topics_total() + one.replay_topics_total());
    lists_.set_replay_incomplete(lists_.replay_incomplete() || one.replay_incomplete());
    lists_.set_slow_sessions_total(lists_.slow_sessions_total() + one.slow_sessions_total());
    lists_.mutable_slow_users()->MergeFrom(one.slow_users());
    for (const v1::TopicStatus& topic : one.busiest_topics()) merged_busiest_.Add(topic);
    for (const v1::TopicStatus& topic : one.replay_topics()) merged_replay_.Add(topic);
    for (const v1::SessionStatus& session : one.slowest_sessions()) sessions_.Add(session);
    for (const v1::GroupStatus& group : one.groups()) groups_.emplace(group.group(), group);
  }

  void OnOverviews(const OtherAnswers& others) {
    for (const auto& [node_id, answer] : others.answers) Take(answer.overview());
    AddMissing(others);
    busiest_ = merged_busiest_.Take();
    KeepForemost(busiest_, kCandidates, Busier);
    replay_ = merged_replay_.Take();
    KeepForemost(replay_, kOverviewListMax, FurtherBehind);
    // Alone, it has said everything.
    if (others.answers.empty()) return End();
    std::vector<std::string> names;
    for (const v1::TopicStatus& topic : busiest_) names.push_back(topic.topic());
    for (const v1::TopicStatus& topic : replay_) names.push_back(topic.topic());
    AskReactors(sources_, kHome, names,
                [self = shared_from_this(), names](const std::vector<TopicSums>& own) {
                  peer::v1::LookQuestion question;
                  for (const std::string& name : names) question.mutable_topics()->add_topics(name);
                  AskOthers(
                      self->sources_, kHome, question,
                      [self, own](const OtherAnswers& numbers) { self->OnNumbers(own, numbers); });
                });
  }

  void OnNumbers(std::vector<TopicSums> sums, const OtherAnswers& others) {
    AddMissing(others);
    for (const auto& [node_id, answer] : others.answers) {
      const size_t topics = std::min(sums.size(), static_cast<size_t>(answer.topics_size()));
      for (size_t i = 0; i < topics; ++i) {
        AddNumbers(answer.topics(static_cast<int>(i)), &sums[i]);
        sums[i].incomplete = sums[i].incomplete || answer.incomplete();
      }
    }
    for (size_t i = 0; i < sums.size(); ++i) {
      v1::TopicStatus& topic = i < busiest_.size() ? busiest_[i] : replay_[i - busiest_.size()];
      // A name that is not text is shown in another way, by which nobody knows it.
      if (sums[i].published.messages >= topic.messages_in()) FillNumbers(sources_, sums[i], topic);
    }
    End();
  }

  void AddMissing(const OtherAnswers& others) {
    for (const v1::MissingNode& missing : others.missing) {
      const auto& known = lists_.missing_nodes();
      if (std::none_of(known.begin(), known.end(), [&](const v1::MissingNode& one) {
            return one.node_id() == missing.node_id();
          })) {
        *lists_.add_missing_nodes() = missing;
      }
    }
  }

  void End() {
    KeepForemost(busiest_, kOverviewListMax, Busier);
    KeepForemost(replay_, kOverviewListMax, FurtherBehind);
    lists_.mutable_busiest_topics()->Add(busiest_.begin(), busiest_.end());
    lists_.mutable_replay_topics()->Add(replay_.begin(), replay_.end());
    for (v1::SessionStatus& session : sessions_.Take()) {
      *lists_.add_slowest_sessions() = std::move(session);
    }
    for (auto& [name, group] : groups_) *lists_.add_groups() = std::move(group);
    done_(std::move(lists_));
  }

  const NodeSources& sources_;
  const std::function<void(v1::Overview)> done_;
  v1::Overview lists_;
  Merged merged_busiest_;
  Merged merged_replay_;
  Topics busiest_;
  Topics replay_;
  std::map<std::string, v1::GroupStatus> groups_;
  Ranking<v1::SessionStatus, SlowerSession> sessions_{kOverviewListMax};
};

}  // namespace

void GatherClusterLists(const NodeSources& sources, OverviewBoard& board,
                        std::function<void(v1::Overview)> done) {
  std::make_shared<ClusterGathering>(sources, std::move(done))->Begin(board);
}

}  // namespace belfry::frontend::admin
