// SPDX-License-Identifier: Apache-2.0
//
// What the clients of a cluster may observe, whichever node they use:
//
//     all readers get the same message at the same offset of a topic
//     no message is stored twice, and none whose publish has failed
//     the messages of one session are in a topic in the order in which they were sent
//     where all topics have several copies, each acknowledgement says "replicated"
//     in the end, every reader has every acknowledged message
//
// Threads: Confined.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace belfry::sim {

class MessageTruth {
 public:
  struct Id {
    std::string client;
    uint64_t sequence = 0;

    auto operator<=>(const Id&) const = default;
    // Also the payload of the message.
    std::string Text() const { return fmt::format("{} {}", client, sequence); }
    static Id Parse(std::string_view text);
  };
  // How many messages of each topic.
  using Lengths = std::map<std::string, uint64_t, std::less<>>;

  explicit MessageTruth(bool all_replicated) : all_replicated_(all_replicated) {}

  // What went wrong first; empty: nothing.
  const std::string& problem() const { return problem_; }
  void Fail(const std::string& what) {
    if (problem_.empty()) problem_ = what;
  }
  size_t acknowledged() const { return acknowledged_.size(); }

  void NoteAcknowledged(const Id& id, bool replicated);
  void NoteFailed(const Id& id);
  // A reader that has all earlier messages of the topic gets this one.
  void NoteRead(const std::string& topic, uint64_t offset, const Id& id);
  // What a reader that has read so much still lacks; empty: nothing.
  std::string Lacks(const Lengths& read) const;

 private:
  const bool all_replicated_;
  std::string problem_;
  std::map<std::string, std::vector<Id>> logs_;
  std::set<Id> stored_;
  std::set<Id> acknowledged_;
  std::set<Id> failed_;
};

}  // namespace belfry::sim
