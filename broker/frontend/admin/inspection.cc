// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/inspection.h"

#include <memory>
#include <optional>
#include <utility>

#include "broker/frontend/admin/ask_broker.h"
#include "broker/frontend/admin/publisher_status.h"
#include "broker/frontend/admin/session_status.h"
#include "broker/frontend/admin/session_verdict.h"
#include "broker/frontend/admin/subscription_page.h"
#include "broker/frontend/admin/unserved_logs.h"
#include "common/client_names.h"

namespace belfry::frontend::admin {
namespace {

using peer::v1::LookAnswer;
using peer::v1::LookPlace;
using peer::v1::LookQuestion;

// Of one answer, which has to come within Looks::kPatience.
constexpr size_t kInspectionStepsMax = 64;
constexpr int kInspectedEnough = 128;
constexpr int kVerdictsMax = 20;

// One step on a reactor. It adds to `answer`, and returns where that reactor goes on; none: it has
// no more.
using InspectionStep = std::optional<LookPlace> (*)(core::Broker& broker,
                                                    const LookQuestion& question,
                                                    const LookPlace& from, LookAnswer& answer);

LookPlace PlaceAt(uint64_t place, uint64_t within = 0) {
  LookPlace at;
  at.set_place(place);
  at.set_within(within);
  return at;
}

std::optional<LookPlace> StepThroughSessions(core::Broker& broker, const LookQuestion& question,
                                             const LookPlace& from, LookAnswer& answer) {
  const auto add = [&, now = broker.now()](const core::Session& session) {
    if (question.sessions().slow_only() && !session.slow(now)) return;
    *answer.add_sessions() = StatusOf(session, now);
  };
  const auto after = VisitSessions(broker, from.place(), add, question.sessions().client());
  return after ? std::optional(PlaceAt(*after)) : std::nullopt;
}

std::optional<LookPlace> StepThroughSubscriptions(core::Broker& broker,
                                                  const LookQuestion& question,
                                                  const LookPlace& from, LookAnswer& answer) {
  SubscriptionsPage page =
      ListSubscriptions(broker, question.subscriptions().request(), {from.place(), from.within()});
  for (auto& one : page.subscriptions) *answer.add_subscriptions() = std::move(one);
  return page.next ? std::optional(PlaceAt(page.next->session, page.next->id)) : std::nullopt;
}

std::optional<LookPlace> StepThroughHolders(core::Broker& broker, const LookQuestion& question,
                                            const LookPlace& /*from*/, LookAnswer& answer) {
  for (auto& one : FindHolders(broker, question.holders())) {
    *answer.add_subscriptions() = std::move(one);
  }
  return std::nullopt;
}

std::optional<LookPlace> StepThroughPublishers(core::Broker& broker, const LookQuestion& question,
                                               const LookPlace& /*from*/, LookAnswer& answer) {
  AddPublishers(broker, question.publishers(), *answer.mutable_publishers());
  return std::nullopt;
}

// One session a step, and at last the reactor's refused publishers and departures.
std::optional<LookPlace> StepThroughVerdicts(core::Broker& broker, const LookQuestion& question,
                                             const LookPlace& from, LookAnswer& answer) {
  const peer::v1::LookDelivery& asked = question.delivery();
  const std::string& client = asked.request().client();
  const auto is_seen = [&](const std::string& user) {
    return asked.sees_others() || user == asked.user();
  };
  peer::v1::DeliveryFacts& facts = *answer.mutable_delivery();
  if (const core::Session* const session = NextSessionOf(broker, client, from.place())) {
    if (!is_seen(session->user())) return PlaceAt(session->id());
    if (facts.sessions_size() < kVerdictsMax) {
      *facts.add_sessions() = VerdictOf(broker, *session, asked);
      return PlaceAt(session->id());
    }
    facts.set_more_sessions(true);
  }
  AddRefusedPublishers(broker, asked, *facts.mutable_refused_publishers());
  const core::SessionId id = ParseSessionId(client).value_or(0);
  const core::Departure* const gone = broker.departures().Latest([&](const core::Departure& one) {
    return is_seen(one.user) &&
           (one.session == id || IsClientCalled(client, one.client_id, one.address, one.user));
  });
  if (gone == nullptr) return std::nullopt;
  v1::DeliveryVerdict verdict = VerdictOf(*gone, broker.now());
  if (!facts.has_departure() ||
      verdict.session().parked_ms() < facts.departure().session().parked_ms()) {
    *facts.mutable_departure() = std::move(verdict);
  }
  return std::nullopt;
}

// Takes the steps, reactor after reactor. Its answer travels with it, so one thread has it at a
// time.
class Inspection : public std::enable_shared_from_this<Inspection> {
 public:
  Inspection(const NodeSources& sources, LookQuestion question,
             std::function<void(LookAnswer)> reply)
      : sources_(sources), question_(std::move(question)), reply_(std::move(reply)) {
    answer_.set_inspected(true);
  }

  void Begin() {
    if (question_.has_sessions()) return Page(StepThroughSessions, question_.sessions().from());
    if (question_.has_holders()) return Step(StepThroughHolders, {});
    if (question_.has_publishers()) return Step(StepThroughPublishers, {});
    if (question_.has_disk()) return MeasureDisk();
    if (question_.has_unserved()) return ListUnserved();
    if (question_.has_delivery()) {
      AddLinks(question_.delivery().request().topic());
      return Step(StepThroughVerdicts, {});
    }
    const peer::v1::LookSubscriptions& asked = question_.subscriptions();
    if (!asked.has_from() && asked.request().client().empty()) AddGroups(asked.request().topic());
    Page(StepThroughSubscriptions, asked.from());
  }

 private:
  void Page(InspectionStep step, const LookPlace& from) {
    is_paged_ = true;
    Step(step, from);
  }

  void Step(InspectionStep step, const LookPlace& from) {
    if (from.reactor() >= sources_.brokers.size()) return Reply();
    const int found = answer_.sessions_size() + answer_.subscriptions_size();
    if (is_paged_ && steps_++ != 0 && (steps_ > kInspectionStepsMax || found >= kInspectedEnough)) {
      *answer_.mutable_next() = from;
      return Reply();
    }
    const auto self = shared_from_this();
    AskBroker(
        sources_.node(), static_cast<core::DestinationId>(from.reactor()), kHome,
        [this, step, from](core::Broker& broker) { return step(broker, question_, from, answer_); },
        [self, step, reactor = from.reactor()](const std::optional<LookPlace>& next) {
          LookPlace place = next.value_or(LookPlace());
          place.set_reactor(next ? reactor : reactor + 1);
          self->Step(step, place);
        });
  }

  void AddGroups(const std::string& topic) {
    if (!sources_.groups_of) return;
    for (const v1::GroupStatus& group :
         topic.empty() ? sources_.groups() : sources_.groups_of(topic)) {
      v1::SubscriptionStatus& status = *answer_.add_subscriptions();
      status.set_filter(group.filter());
      status.set_kind("wildcard");
      status.set_replay(true);
      status.set_group(group.group());
    }
  }

  void AddLinks(const std::string& topic) {
    peer::v1::DeliveryFacts& facts = *answer_.mutable_delivery();
    if (sources_.groups_of) {
      for (auto& group : sources_.groups_of(topic)) *facts.add_groups() = std::move(group);
    }
    const core::Node& node = sources_.node();
    facts.set_lacks_leader(node.partitioned && node.replay != nullptr &&
                           !node.replay->Reaches(topic));
    facts.set_partitioned(node.partitioned);
    if (node.replay != nullptr && node.replay->shared() && node.replay->Find(topic).replay) {
      facts.set_leader(std::string(node.replay->OwnerOf(topic)));
    }
    if (!sources_.peers) return;
    for (const cluster::PeerStatus& peer : sources_.peers()) {
      if (peer.left()) continue;
      *(peer.up() ? facts.add_linked() : facts.add_unlinked()) = peer.node_id;
    }
  }

  void MeasureDisk() {
    if (!sources_.measure_disk) return Reply();
    sources_.measure_disk([self = shared_from_this()](v1::NodeDiskUse use) mutable {
      *self->answer_.mutable_disk() = std::move(use);
      ReplyAtHome(std::move(self));
    });
  }

  void ListUnserved() {
    if (sources_.unserved == nullptr) return Reply();
    sources_.unserved->List([self = shared_from_this()](peer::v1::UnservedLogs logs) mutable {
      *self->answer_.mutable_unserved() = std::move(logs);
      ReplyAtHome(std::move(self));
    });
  }

  static void ReplyAtHome(std::shared_ptr<Inspection> self) {
    core::Node& node = self->sources_.node();
    node.control(kHome, [self = std::move(self)](core::Broker&) { self->Reply(); });
  }

  void Reply() {
    const std::string& node_id = sources_.node_id;
    for (auto& session : *answer_.mutable_sessions()) session.set_node_id(node_id);
    for (auto& subscription : *answer_.mutable_subscriptions()) subscription.set_node_id(node_id);
    if (question_.has_publishers()) {
      for (auto& one : *answer_.mutable_publishers()->mutable_publishers())
        one.set_node_id(node_id);
    }
    if (question_.has_disk()) answer_.mutable_disk()->set_node_id(node_id);
    std::exchange(reply_, nullptr)(std::move(answer_));
  }

  const NodeSources& sources_;
  const LookQuestion question_;
  std::function<void(LookAnswer)> reply_;
  LookAnswer answer_;
  bool is_paged_ = false;
  size_t steps_ = 0;
};

}  // namespace

void Inspect(const NodeSources& sources, const LookQuestion& question,
             std::function<void(LookAnswer)> reply) {
  std::make_shared<Inspection>(sources, question, std::move(reply))->Begin();
}

void InspectNode(const NodeSources& sources, core::DestinationId home, const std::string& node_id,
                 const LookQuestion& question, cluster::Looks::Done then) {
  if (node_id != sources.node_id) return AskNode(sources, home, node_id, question, std::move(then));
  // `then` is handed on whole, so that it ends at home.
  const auto go_home = [&node = sources.node(), home](cluster::Looks::Done done) {
    return [&node, home, done = std::move(done)](LookAnswer answer) mutable {
      node.control(home, [done = std::move(done), answer = std::move(answer)](core::Broker&) {
        done(&answer);
      });
    };
  };
  sources.node().control(
      kHome, [&sources, question, reply = go_home(std::move(then))](core::Broker&) mutable {
        Inspect(sources, question, std::move(reply));
      });
}

void InspectAll(const NodeSources& sources, core::DestinationId home, const LookQuestion& question,
                std::function<void(OtherAnswers)> then) {
  InspectNode(sources, home, sources.node_id, question,
              [&sources, home, question, then = std::move(then)](const LookAnswer* own) {
                AskOthers(sources, home, question,
                          [&sources, own = *own, then](OtherAnswers others) {
                            OtherAnswers all = {{{sources.node_id, own}}, others.missing};
                            std::ranges::move(others.answers, std::back_inserter(all.answers));
                            then(std::move(all));
                          });
              });
}

}  // namespace belfry::frontend::admin
