// SPDX-License-Identifier: Apache-2.0
//
// The event id of a stream: one string that says where to resume, which a browser sends back.
//
//     EPOCH-OFFSET           after this message, from the stream's only topic or from a publish
//     2.BASE64               a StreamId
//     3.BASE64               the same with a sweep, while a backlog of many topics is read
//     live                   nothing can be resumed, so a reconnect is reported as a gap
//     urn:belfry:TIME:RANDOM  after a publish that was not stored
//
// A StreamId has the positions of the most recently active topics, as many as fit, and one shared
// start for all other topics (DefaultStart). That start is never after a message that the client
// lacks, so a client may get duplicates, but misses nothing.
//
// Threads: values and pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/replay/replay_start.h"
#include "common/topic/filter.h"

namespace belfry::frontend::web {

inline constexpr size_t kIdBytesMax = 1024;
inline constexpr std::string_view kLiveId = "live";

// Where the topics without a position of their own resume.
struct DefaultStart {
  // When two rests are merged, the greater kind covers both.
  enum class Kind : uint8_t { kNone, kCommits, kEarliest, kTime };
  Kind kind = Kind::kNone;
  // With kCommits, topics resume after these commits. With kEarliest, what retention removed after
  // them is a gap. With kTime, these are the in-memory stores, whose loss is a gap.
  std::vector<core::StorePosition> as_of{};
  // The start for kTime. For other kinds, a safe fallback in case `as_of` does not fit into an id.
  uint64_t time_unix_us = 0;
  // A checkpoint that overrides the fields above for the topics that it covers.
  core::Sweep swept{};

  core::ReplayStart Start() const;
  void FallBackToTime();
};

class StreamIdWriter {
 public:
  struct Head {
    size_t filters = 0;
    DefaultStart rest{};
    // Whether the rest also applies to literal filters that have a position.
    bool covers_all = false;
    // Whether some filter cannot be resumed, so that the next stream begins with a gap.
    bool has_hole = false;
  };

  StreamIdWriter(Head head, size_t id_bytes_max);
  // Adds a topic's position for the filter at `index`. Returns false if the id has no room for it.
  bool Add(size_t index, const Filter& filter, std::string_view topic, const core::Position& next);
  std::string Finish() const;

 private:
  const size_t bytes_max_;
  bool has_sweep_ = false;
  std::string bytes_;
};

// A parsed id: how a stream with the given filters resumes.
struct Resume {
  // One start for each filter. An unset start means the one in the request.
  std::vector<std::optional<core::ReplayStart>> starts{};
  bool has_hole = false;
  // Whether the id says nothing about some filter, which therefore starts now.
  bool has_new_filters = false;
  // One of these is set instead of `starts` if the id came from a publish, to any topic.
  std::optional<core::Position> after_message{};
  std::optional<uint64_t> after_unix_us{};
};

// Returns nullopt if `id` is malformed or does not fit these filters.
std::optional<Resume> ParseStreamId(std::string_view id, const std::vector<Filter>& filters);
// Returns a unique id for a message that is published at this time and not stored.
std::string IdOfTime(int64_t unix_us);

}  // namespace belfry::frontend::web
