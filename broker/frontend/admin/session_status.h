// SPDX-License-Identifier: Apache-2.0
//
// A session as operators see it: the text of its id, its status, and the way through all of them.
//
// Threads: pure functions; what looks at sessions is called on their reactor. Errors:
// INVALID_ARGUMENT that says what an id looks like.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "belfry/v1/admin.pb.h"
#include "broker/core/broker.h"
#include "broker/core/node/session_directory.h"
#include "broker/core/session/session.h"
#include "common/clock.h"
#include "common/status.h"

namespace belfry::frontend::admin {

// 16 hexadecimal digits.
std::string SessionIdText(core::SessionId id);
StatusOr<core::SessionId> ParseSessionId(std::string_view text);

v1::SessionStatus StatusOf(const core::Session& session, Instant now);

// The order of a list that is read from the top: slow ones, then those with the longest queues.
struct SlowerSession {
  bool operator()(const v1::SessionStatus& a, const v1::SessionStatus& b) const;
};

// Sessions looked at in a step: some 200 µs of a reactor's time, and 64 KiB of statuses.
inline constexpr size_t kSessionsPerStep = 256;

// The session of this client (ListSessionsRequest.client) with the next greater number. Null: there
// is none.
const core::Session* NextSessionOf(const core::Broker& broker, std::string_view client,
                                   core::SessionId after);

// One step through the sessions of a broker, by number, so that those that open and end meanwhile
// disturb nothing: visit(const core::Session&) for the next ones after `after` (0: from the first).
// Returns after which one to go on; none: that were all.
template <class Visit>
std::optional<core::SessionId> VisitSessions(const core::Broker& broker, core::SessionId after,
                                             Visit&& visit, std::string_view client = {}) {
  const core::Session* session = NextSessionOf(broker, client, after);
  for (size_t looks = 0; session != nullptr && looks < kSessionsPerStep; ++looks) {
    visit(*session);
    after = session->id();
    session = NextSessionOf(broker, client, after);
  }
  return session == nullptr ? std::nullopt : std::optional(after);
}

}  // namespace belfry::frontend::admin
