// SPDX-License-Identifier: Apache-2.0
#include "common/admin/session_order.h"

#include <algorithm>
#include <cctype>
#include <string>
#include <tuple>

namespace belfry {
namespace {

double WeightOf(const v1::SessionStatus& session, SessionSort sort) {
  switch (sort) {
    case SessionSort::kRate:
      return session.publishes().messages_per_s();
    case SessionSort::kQueued:
      return static_cast<double>(session.queued_messages() + session.client_queued());
    case SessionSort::kLost:
      return static_cast<double>(session.dropped() + session.client_dropped() +
                                 session.lost_on_links());
    case SessionSort::kSubscriptions:
      return session.subscriptions();
    case SessionSort::kAge:
      return static_cast<double>(session.age_ms());
    case SessionSort::kName:
      break;
  }
  return 0;
}

}  // namespace

bool SessionBefore::operator()(const v1::SessionStatus& one, const v1::SessionStatus& other) const {
  if (const double more = WeightOf(one, sort) - WeightOf(other, sort); more != 0) return more > 0;
  return std::tie(one.client_id(), one.session_id()) <
         std::tie(other.client_id(), other.session_id());
}

bool Mentions(const v1::SessionStatus& session, std::string_view text) {
  const auto lower = [](char c) { return std::tolower(static_cast<unsigned char>(c)); };
  const auto contains = [&](const std::string* field) {
    return !std::ranges::search(*field, text, {}, lower, lower).empty();
  };
  const auto fields = {&session.client_id(), &session.principal(), &session.address(),
                       &session.node_id(),   &session.library(),   &session.session_id()};
  return text.empty() || std::ranges::any_of(fields, contains);
}

}  // namespace belfry
