// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/session_status.h"

#include <fmt/format.h>

#include <charconv>
#include <tuple>

#include "broker/frontend/admin/publisher_status.h"
#include "common/client_names.h"
#include "common/duration.h"

namespace belfry::frontend::admin {
namespace {

constexpr size_t kIdDigits = 16;
constexpr int kHexadecimal = 16;

}  // namespace

std::string SessionIdText(core::SessionId id) { return fmt::format("{:016x}", id); }

StatusOr<core::SessionId> ParseSessionId(std::string_view text) {
  core::SessionId id = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed_to, error] = std::from_chars(text.data(), end, id, kHexadecimal);
  if (text.size() == kIdDigits && error == std::errc() && parsed_to == end) return id;
  return InvalidArgument(
      "a session id has 16 hexadecimal digits, such as 00c5a80f3b9e2d17; ListSessions lists this "
      "node's sessions");
}

v1::SessionStatus StatusOf(const core::Session& session, Instant now) {
  v1::SessionStatus status;
  const core::SessionOptions& options = session.options();
  status.set_session_id(SessionIdText(session.id()));
  status.set_client_id(options.client_id);
  status.set_principal(session.user());
  status.set_address(options.address);
  status.set_library(options.library);
  status.set_state(session.parked() ? v1::SESSION_STATE_PARKED : v1::SESSION_STATE_ATTENDED);
  status.set_subscriptions(static_cast<uint32_t>(session.subscriptions()));
  status.set_queued_bytes(session.queued_bytes());
  status.set_queued_messages(session.queued_messages());
  status.set_oldest_ms(ToMilliseconds(session.oldest_age(now)));
  status.set_unacknowledged_bytes(session.unacknowledged_bytes());
  status.set_dropped(session.dropped());
  status.set_delivered(session.delivered());
  status.set_age_ms(ToMilliseconds(now - session.opened_at()));
  if (session.parked()) status.set_parked_ms(ToMilliseconds(now - session.parked_at()));
  status.set_incarnation(options.incarnation);
  status.set_slow(session.slow(now));
  if (const core::SessionTrail& trail = session.trail(); trail.client_queued) {
    status.set_client_queued(*trail.client_queued);
    status.set_client_dropped(trail.client_dropped);
  }
  if (session.trail().link_loss_at != Instant()) status.set_lost_on_links(session.lost_on_links());
  if (auto publishes = PublishesOf(session, now)) *status.mutable_publishes() = *std::move(publishes);
  status.set_observer(options.observes);
  return status;
}

bool SlowerSession::operator()(const v1::SessionStatus& a, const v1::SessionStatus& b) const {
  const auto slowness = [](const v1::SessionStatus& session) {
    return std::make_tuple(session.slow(), session.queued_bytes(),
                           session.dropped() + session.client_dropped(), session.client_queued());
  };
  if (slowness(a) != slowness(b)) return slowness(a) > slowness(b);
  return a.session_id() < b.session_id();
}

const core::Session* NextSessionOf(const core::Broker& broker, std::string_view client,
                                   core::SessionId after) {
  if (client.empty()) return broker.NextSession(after);
  if (const StatusOr<core::SessionId> id = ParseSessionId(client); id.ok()) {
    if (const core::Session* const session = broker.FindSession(*id)) {
      return *id > after ? session : nullptr;
    }
  }
  while ((after = broker.session_names().Next(client, after)) != 0) {
    const core::Session* const session = broker.FindSession(after);
    if (IsClientCalled(client, session->client_id(), session->options().address, session->user())) {
      return session;
    }
  }
  return nullptr;
}

}  // namespace belfry::frontend::admin
