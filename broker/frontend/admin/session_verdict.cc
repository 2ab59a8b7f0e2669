// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/session_verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/frontend/admin/session_status.h"
#include "broker/frontend/admin/subscription_page.h"
#include "broker/frontend/admin/topic_status.h"
#include "common/duration.h"
#include "common/quantity.h"
#include "common/topic/near_miss.h"

namespace belfry::frontend::admin {
namespace {

using Subscriptions = std::vector<const core::Subscription*>;

// Of a session with more subscriptions, the fan-out has those that match.
constexpr size_t kComparedMax = 256;
constexpr size_t kMatchingShown = 5;
constexpr size_t kNearestShown = 3;

std::string TimeAgo(Duration time) {
  return FormatDuration(std::chrono::floor<std::chrono::seconds>(time)) + " ago";
}

bool Refute(v1::DeliveryVerdict& verdict, const char* why, std::string explanation,
            std::string fix) {
  verdict.set_reason(why);
  verdict.set_explanation(std::move(explanation));
  verdict.set_fix(std::move(fix));
  return true;
}

std::string RefusalText(const core::RefusedSubscription& refusal) {
  return fmt::format("its subscription to {} was refused with {}", ShownName(refusal.filter.text),
                     ErrorCodeName(refusal.error));
}

void RefuteAsGone(v1::DeliveryVerdict& verdict, Duration since, std::string_view because) {
  // An error's text ends with advice for the client.
  const std::string_view cause = because.substr(0, because.find("; "));
  Refute(verdict, reason::kNotConnected,
         fmt::format("it disconnected {}: {}", TimeAgo(since),
                     cause.empty() ? "its connection was closed or broke" : cause),
         "check that the client is running and can reach a node; its log says why it does not "
         "reconnect");
}

void AddMatching(const core::Broker& broker, const core::Session& session, std::string_view topic,
                 Subscriptions& found) {
  const auto take = [&](const core::Subscription& subscription) {
    if (subscription.lane().session() == session.id()) found.push_back(&subscription);
  };
  // It costs less than to deliver one message of the topic.
  broker.fanout().ForEachMatch(topic, std::numeric_limits<size_t>::max(), take);
}

// All of the session's subscriptions, or else the first and the last, and those that match the
// topic or a usual misspelling of it.
Subscriptions CandidatesOf(const core::Broker& broker, const core::Session& session,
                           std::string_view topic) {
  const core::SubscriptionSet& all = session.subscriptions_by_id();
  Subscriptions found;
  for (auto one = all.begin(); one != all.end() && found.size() < kComparedMax / 2; ++one) {
    found.push_back(one->get());
  }
  const size_t compared = std::min(all.size(), kComparedMax);
  for (auto one = all.rbegin(); found.size() < compared; ++one) found.push_back(one->get());
  if (compared == all.size()) return found;
  AddMatching(broker, session, topic, found);
  for (const std::string& other : MisspellingsOf(topic)) AddMatching(broker, session, other, found);
  std::ranges::sort(found, {}, &core::Subscription::id);
  found.erase(std::unique(found.begin(), found.end()), found.end());
  return found;
}

bool LacksPermission(const core::Session& session, const peer::v1::LookDelivery& question,
                     v1::DeliveryVerdict& verdict) {
  const core::SessionOptions& options = session.options();
  const auto& login = options.narrow_login != nullptr ? options.narrow_login : options.login;
  if (login == nullptr) return false;
  const std::string& topic = question.request().topic();
  const std::shared_ptr<const rights::Access> access = login->Current();
  const rights::Decision decision =
      access->Decide(Right::kSubscribe, {FilterKind::kLiteral, topic});
  if (decision.allowed) return false;
  if (constexpr std::string_view kApp = "pusher:"; access->user().starts_with(kApp)) {
    const std::string app = access->user().substr(kApp.size());
    return Refute(
        verdict, reason::kPermission,
        fmt::format("a WebSocket receives only the topics of its app, {}.>", app),
        fmt::format("for the channel {0}, ask about the topic {1}.events.{0}", topic, app));
  }
  std::string text = fmt::format("its user {} may not subscribe to {}", access->user(), topic);
  if (question.sees_rules() || question.user() == access->user()) {
    text += decision.pattern.empty()
                ? ": no rule permits it"
                : fmt::format(": the rule {} of {} denies it", decision.pattern, decision.from);
  }
  return Refute(verdict, reason::kPermission, text,
                "permit the topic in the subscribe rules of the user or its token, and have the "
                "client subscribe again");
}

bool WasRefused(const core::Session& session, std::string_view topic,
                v1::DeliveryVerdict& verdict) {
  const auto& refusals = session.trail().refusals;
  const auto last = std::find_if(refusals.rbegin(), refusals.rend(),
                                 [&](const auto& one) { return Receives(one.filter, topic); });
  if (last == refusals.rend()) return false;
  if (last->error != ErrorCode::kPermissionDenied) {
    return Refute(verdict, reason::kRefused, RefusalText(*last),
                  std::string(ErrorCodeText(last->error)));
  }
  return Refute(verdict, reason::kPermission, RefusalText(*last),
                "a subscription needs the subscribe permission on all topics of its filter, and "
                "with a start the read permission too; see belfry can, then subscribe again");
}

void RefuteAsUnsubscribed(const core::Session& session, const Subscriptions& candidates,
                          std::string_view topic, v1::DeliveryVerdict& verdict) {
  std::multimap<size_t, v1::NearFilter> nearest;
  for (const core::Subscription* subscription : candidates) {
    const FilterView filter = subscription->filter();
    if (KindOf(filter) == "mailbox") verdict.set_has_mailbox(true);
    if (filter.kind == FilterKind::kLiteral && KindOf(filter) != "literal") continue;
    const NearMiss miss = NearMissOf(filter, topic);
    v1::NearFilter& near = nearest.emplace(miss.distance, v1::NearFilter())->second;
    near.set_filter(ShownName(filter.text));
    near.set_kind(KindOf(filter));
    near.set_problem(ShownName(miss.problem));
    near.set_fix(ShownName(miss.fix));
    if (nearest.size() > kNearestShown) nearest.erase(std::prev(nearest.end()));
  }
  for (auto& [distance, near] : nearest) *verdict.add_nearest() = std::move(near);
  const bool has_guess = !nearest.empty() && !verdict.nearest(0).fix().empty();
  Refute(verdict, reason::kNoSubscription,
         nearest.empty() ? "it has no subscriptions"
                         : fmt::format("none of its subscriptions matches {}", topic),
         has_guess ? verdict.nearest(0).fix() : fmt::format("subscribe to {}", topic));
  if (session.subscriptions() > candidates.size()) {
    verdict.set_has_mailbox(true);
    verdict.add_notes(fmt::format("only {} of its {} filters were compared for the nearest",
                                  candidates.size(), session.subscriptions()));
  }
  if (!session.trail().refusals.empty()) {
    verdict.add_notes(RefusalText(session.trail().refusals.back()));
  }
}

// The first recent loss refutes, and the others are notes.
void AddLosses(const core::Session& session, Instant now, v1::DeliveryVerdict& verdict) {
  const auto add = [&](Instant last, const std::string& what, const char* fix) {
    if (last == Instant()) return;
    const std::string text = fmt::format("{}, the last {}", what, TimeAgo(now - last));
    if (verdict.reason().empty() && core::SessionTrail::IsRecent(last, now)) {
      Refute(verdict, reason::kDropping, text, fix);
      verdict.set_uncertain(true);
    } else {
      verdict.add_notes(text);
    }
  };
  const core::SessionTrail& trail = session.trail();
  add(trail.client_dropped_at,
      fmt::format("its library has dropped {} of its messages because a handler is too slow ({} "
                  "wait there)",
                  trail.client_dropped, trail.client_queued.value_or(0)),
      "speed the handler up, share the work in a consumer group, or subscribe with a start to a "
      "replay topic");
  add(trail.dropped_at,
      fmt::format("the broker has dropped {} of its messages because it reads too slowly or the "
                  "node was short of memory ({} wait in its queue)",
                  session.dropped(), session.queued_messages()),
      "check the client's CPU and network, raise the limits in [slow], or subscribe with a start "
      "to a replay topic");
  const uint64_t lost = session.lost_on_links();
  add(trail.link_loss_at,
      fmt::format("{} of its messages were lost on links between nodes",
                  lost == 0 ? "an unknown number" : fmt::format("at least {}", lost)),
      "check the links with belfry cluster");
}

void AddReach(const core::Session& session, const Subscriptions& matching, std::string_view topic,
              v1::DeliveryVerdict& verdict) {
  verdict.set_explanation(
      fmt::format("it subscribes to {}", ShownName(matching.front()->filter().text)));
  for (const core::Subscription* subscription : matching) {
    if (static_cast<size_t>(verdict.matching_size()) == kMatchingShown) break;
    const v1::SubscriptionStatus status = StatusOf(session, *subscription);
    *verdict.add_matching() = status;
    if (status.keys() != 0) {
      verdict.add_notes(fmt::format("{} receives only messages with one of its {} selected keys",
                                    status.filter(), status.keys()));
    }
    if (!status.replay()) continue;
    const uint64_t behind =
        static_cast<const core::ReplayLane&>(subscription->lane()).Behind(topic).value_or(0);
    if (behind == 0) continue;
    verdict.add_notes(
        fmt::format("{} first has {} stored messages to read", status.filter(), behind));
  }
}

}  // namespace

v1::DeliveryVerdict VerdictOf(const core::Broker& broker, const core::Session& session,
                              const peer::v1::LookDelivery& question) {
  const std::string& topic = question.request().topic();
  const Instant now = broker.now();
  v1::DeliveryVerdict verdict;
  *verdict.mutable_session() = StatusOf(session, now);
  const Subscriptions candidates = CandidatesOf(broker, session, topic);
  Subscriptions matching = candidates;
  std::erase_if(matching, [&](const auto* one) { return !Receives(one->filter(), topic); });
  if (session.parked()) {
    RefuteAsGone(verdict, now - session.parked_at(), session.trail().left_because);
    if (matching.empty()) return verdict;
    verdict.add_notes(fmt::format(
        "its session queues the topic's messages for session.grace ({}), in case it resumes",
        FormatDuration(broker.limits().grace)));
    return verdict;
  }
  if (LacksPermission(session, question, verdict)) return verdict;
  if (matching.empty()) {
    if (!WasRefused(session, topic, verdict)) {
      RefuteAsUnsubscribed(session, candidates, topic, verdict);
    }
    return verdict;
  }
  AddReach(session, matching, topic, verdict);
  AddLosses(session, now, verdict);
  if (const uint64_t queued = session.trail().client_queued.value_or(0);
      queued != 0 && verdict.reason().empty()) {
    verdict.add_notes(fmt::format(
        "{} of its messages wait for handlers; if that number only grows, a handler hangs",
        queued));
  }
  if (verdict.reason().empty() && std::ranges::all_of(matching, &core::Subscription::pending)) {
    Refute(verdict, reason::kCutOff,
           "its subscription is not confirmed yet, because some node has not acknowledged it",
           "check the links with belfry cluster");
    verdict.set_uncertain(true);
  }
  return verdict;
}

v1::DeliveryVerdict VerdictOf(const core::Departure& departure, Instant now) {
  v1::DeliveryVerdict verdict;
  v1::SessionStatus& session = *verdict.mutable_session();
  session.set_session_id(SessionIdText(departure.session));
  session.set_client_id(departure.client_id);
  session.set_principal(departure.user);
  session.set_address(departure.address);
  session.set_parked_ms(ToMilliseconds(now - departure.at));
  RefuteAsGone(verdict, now - departure.at, departure.because);
  if (departure.last_refusal) verdict.add_notes(RefusalText(*departure.last_refusal));
  return verdict;
}

}  // namespace belfry::frontend::admin
