// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/subscription_page.h"

#include <algorithm>
#include <utility>

#include "broker/frontend/admin/session_status.h"
#include "broker/frontend/admin/topic_status.h"
#include "common/topic/channel.h"
#include "common/topic/client_topics.h"

namespace belfry::frontend::admin {
namespace {

// Each is some hundred microseconds of a reactor's time.
constexpr size_t kPageSubscriptions = 256;
constexpr size_t kWalkedPerStep = 2048;
constexpr size_t kFromFanoutMax = 8192;
// Of a page; filters can be long.
constexpr size_t kPageFilterBytes = size_t{64} << 10;

class PageFiller {
 public:
  // False: the page is full, and the next one begins with this subscription.
  bool Add(const core::Session& session, const core::Subscription& subscription) {
    if (page.subscriptions.size() == kPageSubscriptions || bytes_ >= kPageFilterBytes) {
      page.next = {session.id(), subscription.id()};
      return false;
    }
    bytes_ += subscription.filter().text.size();
    page.subscriptions.push_back(StatusOf(session, subscription));
    return true;
  }

  SubscriptionsPage page;

 private:
  size_t bytes_ = 0;
};

// None: the topic has too many.
std::optional<SubscriptionsPage> PageFromFanout(const core::Broker& broker, std::string_view topic,
                                                SubscriptionPlace from) {
  std::vector<std::pair<SubscriptionPlace, const core::Subscription*>> found;
  const auto take = [&](const core::Subscription& subscription) {
    const SubscriptionPlace place = {subscription.lane().session(), subscription.id()};
    if (place.session != 0 && place >= from) found.emplace_back(place, &subscription);
  };
  if (!broker.fanout().ForEachMatch(topic, kFromFanoutMax, take)) return std::nullopt;
  const auto end =
      found.begin() + static_cast<ptrdiff_t>(std::min(found.size(), kPageSubscriptions + 1));
  std::partial_sort(found.begin(), end, found.end());
  PageFiller filler;
  for (auto one = found.begin(); one != end; ++one) {
    if (!filler.Add(*broker.FindSession(one->first.session), *one->second)) break;
  }
  return std::move(filler.page);
}

SubscriptionsPage PageFromSessions(const core::Broker& broker,
                                   const v1::ListSubscriptionsRequest& request,
                                   SubscriptionPlace from) {
  PageFiller filler;
  size_t walked = 0;
  core::SessionId after = std::max<core::SessionId>(from.session, 1) - 1;
  while (const core::Session* const session = NextSessionOf(broker, request.client(), after)) {
    after = session->id();
    const core::SubscriptionSet& all = session->subscriptions_by_id();
    const auto first = static_cast<uint32_t>(after == from.session ? from.id : 0);
    for (auto one = all.lower_bound(first);; ++one) {
      if (++walked > kWalkedPerStep) {
        filler.page.next = one == all.end() ? SubscriptionPlace{after + 1, 0}
                                            : SubscriptionPlace{after, (*one)->id()};
        return std::move(filler.page);
      }
      if (one == all.end()) break;
      const bool is_wanted = request.topic().empty() ||
                             (!(*one)->pending() && Receives((*one)->filter(), request.topic()));
      if (is_wanted && !filler.Add(*session, **one)) return std::move(filler.page);
    }
  }
  return std::move(filler.page);
}

}  // namespace

bool Receives(FilterView filter, std::string_view topic) {
  if (filter.kind == FilterKind::kLiteral) return filter.text == topic;
  if (filter.kind != FilterKind::kChannelGlob) return !IsHidden(topic) && Matches(filter, topic);
  const std::optional<std::string_view> channel = ChannelOf(topic);
  return channel && Matches({FilterKind::kGlob, filter.text}, *channel);
}

std::string KindOf(FilterView filter) {
  if (filter.kind == FilterKind::kWildcard) return "wildcard";
  if (filter.kind != FilterKind::kLiteral) return "glob";
  const std::optional<ClientTopic> own = ClientTopic::Parse(filter.text);
  if (!own) return "literal";
  if (own->kind == ClientTopic::Kind::kMailbox) return "mailbox";
  return own->kind == ClientTopic::Kind::kHolder ? "holder" : "key";
}

v1::SubscriptionStatus StatusOf(const core::Session& session,
                                const core::Subscription& subscription) {
  v1::SubscriptionStatus status;
  status.set_filter(ShownName(subscription.filter().text));
  status.set_kind(KindOf(subscription.filter()));
  status.set_session_id(SessionIdText(session.id()));
  status.set_client_id(session.client_id());
  status.set_principal(session.user());
  status.set_address(session.options().address);
  status.set_state(session.parked() ? v1::SESSION_STATE_PARKED : v1::SESSION_STATE_ATTENDED);
  status.set_observer(session.options().observes);
  status.set_pending(subscription.pending());
  if (subscription.lane().is_replay()) {
    status.set_replay(true);
    status.set_keys(static_cast<const core::ReplayLane&>(subscription.lane()).keys());
  }
  return status;
}

SubscriptionsPage ListSubscriptions(const core::Broker& broker,
                                    const v1::ListSubscriptionsRequest& request,
                                    SubscriptionPlace from) {
  std::optional<SubscriptionsPage> page;
  if (!request.topic().empty() && request.client().empty()) {
    page = PageFromFanout(broker, request.topic(), from);
  }
  return page ? *std::move(page) : PageFromSessions(broker, request, from);
}

std::vector<v1::SubscriptionStatus> FindHolders(const core::Broker& broker,
                                                const v1::FindHoldersRequest& request) {
  // A client that has just moved may have an old session, too.
  constexpr size_t kSessionsMax = 4;
  std::vector<v1::SubscriptionStatus> found;
  const auto take = [&](const core::Subscription& subscription) {
    const core::Session* const session = broker.FindSession(subscription.lane().session());
    if (session != nullptr) found.push_back(StatusOf(*session, subscription));
  };
  for (const std::string& holder : request.holders()) {
    if (!ClientTopic::Is(ClientTopic::Kind::kHolder, holder)) continue;
    broker.fanout().ForEachMatch(holder, kSessionsMax, take);
  }
  return found;
}

}  // namespace belfry::frontend::admin
