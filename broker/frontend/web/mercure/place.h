// SPDX-License-Identifier: Apache-2.0
//
// Where a page continues. Laravel Echo keeps the id of its last event when it joins or leaves a
// channel, so the topics may have changed, and an id has to name those that it is about:
//
//     POSITION~TOPICS      an id of stream_id.h, and a hash of each topic
//
// A page gets an update for several topics by the first of them in the stream's order: topics that
// the id knows, in its order, then new ones; those without replay last. So the choice stays the
// same after a reconnect, and is never a topic that has only just been joined.
//
// Threads: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/frontend/web/stream_id.h"
#include "common/topic/filter.h"

namespace belfry::frontend::web::mercure {

// What stands behind the positions of a stream with these topics.
std::string IdEnd(const std::vector<Filter>& topics);

// The hashes of an id; empty: it has none.
std::string TopicsOf(std::string_view id);
// The place of a topic among them; one that was not there comes last.
size_t RankIn(std::string_view hashes, const Filter& topic);

// Where each of the topics continues; a new one begins now. None: the id is unknown.
std::optional<Resume> ParsePlace(std::string_view id, const std::vector<Filter>& topics);

}  // namespace belfry::frontend::web::mercure
