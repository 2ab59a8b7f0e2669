// SPDX-License-Identifier: Apache-2.0
//
// The event ids of Mercure streams. Laravel Echo keeps the id of its last event when it joins or
// leaves a channel. A page may thus resume with different topics, so an id names its own topics:
//
//     POSITION~TOPICS      an id of stream_id.h, and a hash of each topic
//
// An update with several topics is delivered through the first of them in the stream's order: the
// topics of the id, in the id's order, then new topics, with live topics last. So the choice stays
// the same after a reconnect, and never falls on a topic that was only just joined.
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

// Returns the suffix "~TOPICS" for a stream with these topics.
std::string IdEnd(const std::vector<Filter>& topics);

// Returns the topic hashes of an id, or an empty string if it has none.
std::string TopicsOf(std::string_view id);
// Returns the index of `topic` in `hashes`. An unknown topic ranks last.
size_t RankIn(std::string_view hashes, const Filter& topic);

// Returns where each topic resumes; a new topic starts now. Returns nullopt for an unknown id.
std::optional<Resume> ParseEventId(std::string_view id, const std::vector<Filter>& topics);

}  // namespace belfry::frontend::web::mercure
