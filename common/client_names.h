// SPDX-License-Identifier: Apache-2.0
//
// The names by which operators ask for a client. Listeners add to the name that its users know:
//
//     web-1@10.0.0.7:51234     a Redis client that calls itself web-1
//     pusher 1234.5678         a WebSocket with the socket id 1234.5678
//
// Threads: Thread-safe, pure functions.
#pragma once

#include <string_view>

namespace belfry {

// The metadata "user-agent" of the console's calls.
inline constexpr std::string_view kConsoleAgent = "belfry-console";

inline constexpr std::string_view kSocketNamePrefix = "pusher ";

inline std::string_view ShortClientName(std::string_view client_id, std::string_view address) {
  if (client_id.starts_with(kSocketNamePrefix)) return client_id.substr(kSocketNamePrefix.size());
  const size_t at = client_id.rfind('@');
  const bool has_address = at != std::string_view::npos && client_id.substr(at + 1) == address;
  return has_address ? client_id.substr(0, at) : client_id;
}

// `name` is not empty.
inline bool IsClientCalled(std::string_view name, std::string_view client_id,
                           std::string_view address, std::string_view user) {
  return name == client_id || name == user || name == ShortClientName(client_id, address);
}

// The same for a v1::SessionStatus, or else by its id. Empty: every session.
template <class Session>
bool IsSessionOf(std::string_view name, const Session& session) {
  return name.empty() || name == session.session_id() ||
         IsClientCalled(name, session.client_id(), session.address(), session.principal());
}

}  // namespace belfry
