// SPDX-License-Identifier: Apache-2.0
//
// What one Redis client is subscribed to. A message goes to it once for each subscription that
// matches, so that the session, which sends it once, is not enough to know. There may be a million
// channels, so their names stay where the core has them.
//
// Threads: Confined to its connection. Ownership: the subscriptions are the session's; Remove each
// before it is unsubscribed.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/core/routing/subscription.h"
#include "common/topic/channel.h"
#include "common/topic/glob_index.h"
#include "common/topic/topic.h"

namespace belfry::frontend::redis {

class Subscriptions {
 public:
  enum class Kind : uint8_t { kChannel, kPattern, kShardChannel };

  // Of a subscription that the client has not been told of: other nodes have still to hear of it.
  struct Waiting {
    Kind kind = Kind::kChannel;
    std::string name{};
    // Where it is told, once for each time that it was asked for, and how many there were by then.
    struct Reply {
      uint64_t place = 0;
      size_t count = 0;
    };
    std::vector<Reply> replies{};
    // The session has accepted it, so its messages may be waiting behind the replies.
    bool accepted = false;
  };

  // The view is of `name` or of *room.
  static FilterView FilterOf(Kind kind, std::string_view name, std::string* room) {
    if (kind == Kind::kPattern) return {FilterKind::kChannelGlob, name};
    return {FilterKind::kLiteral,
            kind == Kind::kChannel ? TopicOfChannel(name, room) : TopicOfShardChannel(name, room)};
  }

  // As clients are told: shard channels by themselves, all others together.
  size_t Count(Kind kind) const {
    return kind == Kind::kShardChannel ? shard_channels_
                                       : channels_.size() - shard_channels_ + patterns_.size();
  }
  bool empty() const { return channels_.empty() && patterns_.empty(); }

  uint32_t NextId() { return ++last_id_; }
  // Its id; none: there is none with that filter.
  std::optional<uint32_t> Find(FilterView filter) const {
    if (filter.kind == FilterKind::kLiteral) {
      const auto found = channels_.find(filter.text);
      return found == channels_.end() ? std::nullopt : std::optional((*found)->id());
    }
    const core::Subscription* const* const pattern = patterns_.Find(filter.text);
    return pattern == nullptr ? std::nullopt : std::optional((*pattern)->id());
  }
  // It must be new.
  void Add(const core::Subscription& subscription) {
    const FilterView filter = subscription.filter();
    if (filter.kind != FilterKind::kLiteral) {
      *patterns_.FindOrInsert(filter.text) = &subscription;
      return;
    }
    channels_.insert(&subscription);
    if (!ChannelOf(filter.text)) ++shard_channels_;
  }
  void Remove(FilterView filter) {
    if (filter.kind != FilterKind::kLiteral) return static_cast<void>(patterns_.Erase(filter.text));
    if (channels_.erase(filter.text) != 0 && !ChannelOf(filter.text)) --shard_channels_;
  }
  // For when the session has ended some by itself, whose names are gone with them.
  void RemoveAll() {
    channels_.clear();
    shard_channels_ = 0;
    for (const std::string& pattern : NamesOf(Kind::kPattern)) patterns_.Erase(pattern);
  }
  // The names of all of one kind.
  std::vector<std::string> NamesOf(Kind kind) const {
    std::vector<std::string> names;
    if (kind == Kind::kPattern) {
      patterns_.ForEach([&](std::string_view pattern, const core::Subscription*) {
        names.emplace_back(pattern);
      });
      return names;
    }
    for (const core::Subscription* subscription : channels_) {
      const std::string_view topic = subscription->filter().text;
      const std::optional<std::string_view> channel = ChannelOf(topic);
      if (channel.has_value() != (kind == Kind::kChannel)) continue;
      names.emplace_back(channel ? *channel : topic.substr(kShardMark.size()));
    }
    return names;
  }

  // Whether its confirmation is written.
  bool IsTold(uint32_t id) const { return waiting_.empty() || !waiting_.contains(id); }
  // visit(std::string_view pattern) for each that matches.
  template <class Visit>
  void MatchPatterns(std::string_view channel, Visit&& visit) const {
    if (patterns_.empty()) return;
    patterns_.Match(channel,
                    [&](const core::Subscription* pattern) { visit(pattern->filter().text); });
  }

  absl::flat_hash_map<uint32_t, Waiting>& waiting() { return waiting_; }

 private:
  // By topic.
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view topic) const { return TopicHash(topic); }
    size_t operator()(const core::Subscription* s) const { return TopicHash(s->filter().text); }
  };
  struct Equal {
    using is_transparent = void;
    static std::string_view Of(std::string_view topic) { return topic; }
    static std::string_view Of(const core::Subscription* s) { return s->filter().text; }
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return Of(a) == Of(b);
    }
  };

  uint32_t last_id_ = 0;
  // Shard channels among them.
  absl::flat_hash_set<const core::Subscription*, Hash, Equal> channels_;
  size_t shard_channels_ = 0;
  GlobIndex<const core::Subscription*> patterns_;
  absl::flat_hash_map<uint32_t, Waiting> waiting_;
};

}  // namespace belfry::frontend::redis
