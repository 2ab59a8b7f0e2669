// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/overview.h"

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/frontend/admin/ask_broker.h"
#include "broker/frontend/admin/busiest_topics.h"
#include "broker/frontend/admin/replay_ranking.h"
#include "broker/frontend/admin/session_status.h"
#include "broker/frontend/admin/topic_status.h"
#include "common/ranking.h"

namespace belfry::frontend::admin {
namespace {

// Topics of a ledger looked at in a step: some 100 µs.
constexpr size_t kTopicsPerStep = 4096;
// Topics that one lane may propose as those in which its reader is behind.
constexpr size_t kBehindPerLane = 8;

struct LedgerPage {
  std::vector<std::pair<uint64_t, core::TopicLedger::Published>> topics;
  // Where the ledger goes on; 0: that was all.
  size_t next_place = 0;
};

LedgerPage PageOf(const core::TopicLedger& ledger, size_t place, Instant now,
                  const HashPart& part) {
  LedgerPage page;
  page.next_place =
      ledger.VisitHashesBefore(place, kTopicsPerStep, now,
                               [&](uint64_t hash, const core::TopicLedger::Published& published) {
                                 if (part.Holds(hash)) page.topics.emplace_back(hash, published);
                               });
  return page;
}

// The number of slow sessions of each user.
using SlowByUser = std::map<std::string, uint64_t>;
constexpr size_t kSlowUsersMax = 1000;

struct SessionPage {
  std::vector<v1::SessionStatus> slowest;
  SlowByUser slow;
  ReplayRanking logs{kOverviewListMax};
  // None: those were all.
  std::optional<core::SessionId> go_on_after;
};

SessionPage PageOf(const core::Broker& broker, core::SessionId after) {
  SessionPage page;
  Ranking<v1::SessionStatus, SlowerSession> ranking(kOverviewListMax);
  const Instant now = broker.now();
  page.go_on_after = VisitSessions(broker, after, [&](const core::Session& session) {
    v1::SessionStatus status = StatusOf(session, now);
    if (status.slow()) ++page.slow[status.principal()];
    ranking.Add(std::move(status));
    session.ForEachBehind(
        kBehindPerLane, [&](const auto& topic, uint64_t behind) { page.logs.Add(topic, behind); });
  });
  page.slowest = ranking.Take();
  return page;
}

// Kept by what it waits for.
class ListGathering : public std::enable_shared_from_this<ListGathering> {
 public:
  ListGathering(const NodeSources& sources, std::function<void(v1::Overview)> done)
      : sources_(sources),
        done_(std::move(done)),
        topics_(kOverviewListMax, sources.node().topics_tracked.load(std::memory_order_relaxed)) {}

  void Begin() {
    if (sources_.logs == nullptr || sources_.logs->version() == 0) {
      return BeginAtHome(ReplayRanking(kOverviewListMax), 0, /*complete=*/true);
    }
    // Ranked on the catalog's thread: it may be a long list.
    sources_.logs->List({FilterKind::kWildcard, ">"}, core::ReplayCatalog::Want::kLogs,
                        [self = shared_from_this()](const core::ReplayCatalog::Listing& listing) {
                          ReplayRanking largest(kOverviewListMax);
                          for (const auto& log : listing.topics) largest.Add(log, 0);
                          self->BeginAtHome(std::move(largest), listing.topics.size(),
                                            listing.complete());
                        });
  }

 private:
  static constexpr size_t kLedgerEnd = core::TopicLedger::kFromTheEnd;

  // `then` runs at home.
  template <class Question, class Then>
  void Ask(core::DestinationId reactor, Question question, Then then) {
    AskBroker(
        sources_.node(), reactor, kHome, std::move(question),
        [self = shared_from_this(), then = std::move(then)](const auto& answer) { then(answer); });
  }
  std::optional<core::DestinationId> After(core::DestinationId reactor) const {
    if (reactor + size_t{1} == sources_.brokers.size()) return std::nullopt;
    return static_cast<core::DestinationId>(reactor + 1);
  }

  void BeginAtHome(ReplayRanking largest, uint64_t logs, bool complete) {
    sources_.node().control(kHome, [self = shared_from_this(), largest = std::move(largest), logs,
                                    complete](core::Broker& broker) {
      self->overview_.set_replay_incomplete(!complete || broker.node().partitioned);
      self->logs_ = largest;
      self->overview_.set_replay_topics_total(logs);
      self->AskLedger(0, kLedgerEnd);
    });
  }

  void AskLedger(core::DestinationId reactor, size_t place) {
    Ask(
        reactor,
        [place, part = topics_.part()](core::Broker& broker) {
          return PageOf(broker.topics(), place, broker.now(), part);
        },
        [this, reactor](const LedgerPage& page) {
          for (const auto& [hash, published] : page.topics) topics_.Add(reactor, hash, published);
          if (page.next_place != 0) return AskLedger(reactor, page.next_place);
          if (const auto next = After(reactor)) return AskLedger(*next, kLedgerEnd);
          if (topics_.NextPart()) return AskLedger(0, kLedgerEnd);
          AskSessions(0, 0);
        });
  }

  void AskSessions(core::DestinationId reactor, core::SessionId after) {
    Ask(
        reactor, [after](const core::Broker& broker) { return PageOf(broker, after); },
        [this, reactor](const SessionPage& page) {
          for (const v1::SessionStatus& session : page.slowest) sessions_.Add(session);
          for (const auto& [user, sessions] : page.slow) {
            overview_.set_slow_sessions_total(overview_.slow_sessions_total() + sessions);
            if (slow_.size() < kSlowUsersMax || slow_.contains(user)) slow_[user] += sessions;
          }
          logs_.Add(page.logs);
          if (page.go_on_after) return AskSessions(reactor, *page.go_on_after);
          if (const auto next = After(reactor)) return AskSessions(*next, 0);
          AskNames();
        });
  }

  void AskNames() {
    overview_.set_topics_total(topics_.total());
    busiest_ = topics_.Take();
    AskName(0);
  }
  void AskName(size_t index) {
    if (index == busiest_.size()) return DescribeLogs();
    Ask(
        busiest_[index].reactor,
        [hash = busiest_[index].hash](core::Broker& broker) {
          return std::string(broker.topics().NameOf(hash));
        },
        [this, index](const std::string& name) {
          if (name.empty()) return AskName(index + 1);
          Describe(name, [this, index](const v1::TopicStatus& status) {
            *overview_.add_busiest_topics() = status;
            AskName(index + 1);
          });
        });
  }

  void DescribeLogs(size_t index = 0) {
    if (index == logs_.places().size()) return End();
    Describe(logs_.places()[index].topic->name(), [this, index](const v1::TopicStatus& status) {
      // Deleted meanwhile: it has none.
      if (status.has_log()) *overview_.add_replay_topics() = status;
      DescribeLogs(index + 1);
    });
  }
  template <class Then>
  void Describe(const std::string& topic, Then then) {
    AskTopic(sources_, kHome, topic,
             [self = shared_from_this(), topic, then](const TopicSums& sums) {
               then(StatusOf(self->sources_, topic, sums));
             });
  }

  void End() {
    for (v1::SessionStatus& session : sessions_.Take()) {
      session.set_node_id(sources_.node_id);
      *overview_.add_slowest_sessions() = std::move(session);
    }
    for (const auto& [user, sessions] : slow_) {
      v1::SlowUser& slow = *overview_.add_slow_users();
      slow.set_principal(user);
      slow.set_sessions(sessions);
    }
    if (sources_.groups) {
      for (v1::GroupStatus& group : sources_.groups()) *overview_.add_groups() = std::move(group);
    }
    done_(std::move(overview_));
  }

  const NodeSources& sources_;
  const std::function<void(v1::Overview)> done_;
  BusiestTopics topics_;
  std::vector<BusiestTopics::Topic> busiest_;
  Ranking<v1::SessionStatus, SlowerSession> sessions_{kOverviewListMax};
  ReplayRanking logs_{kOverviewListMax};
  SlowByUser slow_;
  v1::Overview overview_;
};

}  // namespace

void GatherLists(const NodeSources& sources, std::function<void(v1::Overview)> done) {
  std::make_shared<ListGathering>(sources, std::move(done))->Begin();
}

}  // namespace belfry::frontend::admin
