// SPDX-License-Identifier: Apache-2.0
//
// Sorts and filters sessions, for `belfry sessions` and the console.
//
// Threads: pure functions.
#pragma once

#include <string_view>

#include "belfry/v1/admin.pb.h"
#include "common/admin/session_sort.h"
#include "common/ranking.h"

namespace belfry {

// The greatest figure comes first, and equal sessions are in the order of their names.
struct SessionBefore {
  SessionSort sort = SessionSort::kName;

  bool operator()(const v1::SessionStatus& one, const v1::SessionStatus& other) const;
};
using SessionOrder = Ranking<v1::SessionStatus, SessionBefore>;

// Whether the client id, user, address, node, library or session id contains `text`, ignoring the
// case of ASCII letters.
bool Mentions(const v1::SessionStatus& session, std::string_view text);

}  // namespace belfry
