// SPDX-License-Identifier: Apache-2.0
//
// Which topics have replay, and where their logs are: what brokers ask before they publish or
// subscribe. The catalog itself (settings from the file and from run time, the stores of a node)
// stands behind it.
//
// Threads: Thread-safe; calls take short locks and do no I/O. Ownership: outlives its brokers.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/message/position.h"
#include "broker/core/replay/replay_topic.h"
#include "common/clock.h"
#include "common/error_code.h"
#include "common/status.h"
#include "common/topic/filter.h"

namespace belfry::core {

// How long appends and reads wait for a moving log, the same as for an unresponsive node.
inline constexpr Duration kArrivalPatience = std::chrono::seconds(3);

class ReplayCatalog {
 public:
  virtual ~ReplayCatalog() = default;

  struct Entry {
    // None: the topic is live, or (Find) has no log yet; or it cannot be used now, for `error`.
    Ref<const ReplayTopic> topic{};
    // kStoreOffline: it has replay by its settings, and its store is not there.
    ErrorCode error = ErrorCode::kNone;
    // By its settings it has replay, whether or not there is a log yet.
    bool replay = false;
    // Find only: another node keeps its log, and List asks that one.
    bool elsewhere = false;
    // The log ends with the node that has it.
    bool in_memory = false;
    // Its keys may have values.
    bool keeps_values = false;
    // How many nodes have a copy of its log; of one in memory, how many may go on with it.
    uint64_t replicas = 1;

    // For a reader. False: only List can tell which log the topic has, if any.
    bool IsFinal() const { return !elsewhere && (topic ? !topic->pending() : in_memory); }
  };

  // kForReader: also persistent topics that their stores have forgotten, as empty logs.
  enum class Want : uint8_t { kPositions, kLogs, kForReader };
  // Of each store, the first `logs` whose topics come after `after` in byte order, or more.
  struct Page {
    std::string after{};
    uint32_t logs = 0;
  };
  struct Query {
    // NOLINTNEXTLINE(google-explicit-constructor): most queries are just a Want.
    Query(Want the_want, std::vector<StorePosition> the_after = {})
        : want(the_want), after(std::move(the_after)) {}

    Want want;
    // With kForReader: the reader's checkpoint. A wildcard lists only those forgotten topics that
    // lost a message after it, and none without it.
    std::vector<StorePosition> after;
    // Of a single topic whose log may have been on any node: Listing::committed and
    // Listing::forgotten cover the nodes that answer. Of an in-memory topic, that is their memory;
    // of a persistent topic, their stores among `after`.
    bool of_all_nodes = false;
    // With kLogs and a wildcard or glob. None: all logs.
    std::optional<Page> page{};
  };
  // Which logs one node's part of a wildcard listing has. See peer::v1::LogListing::Coverage.
  struct Coverage {
    uint64_t shards = 0;
    uint64_t placement = 0;
  };
  struct Listing {
    // kOwnerAway: a node that may keep such logs cannot be asked; what others have is here.
    ErrorCode error = ErrorCode::kNone;
    // Of each store that may keep such logs, as of before they were looked for.
    std::vector<StorePosition> committed{};
    std::vector<Ref<const ReplayTopic>> topics{};
    // None: the node does not say.
    std::optional<Coverage> coverage{};
    // What may be missing and has no log in `topics`, as of after the logs were looked for.
    std::vector<Forgotten> forgotten{};
    // Only if the filter matches in-memory topics that fail over.
    std::vector<Takeover> takeovers{};
    // Those of the stores that keep matching topics by the settings.
    std::vector<uint64_t> serving{};
    // Of a page: logs whose topics come after this one may be missing. Empty: the page is the last.
    std::string page_through{};
    // When the youngest in-memory store among `serving` began. 0: there is none, or no node says.
    uint64_t memory_since_unix_us = 0;

    // Adds a part's `page_through`.
    void EndPageAt(const std::string& topic) {
      if (!topic.empty() && (page_through.empty() || topic < page_through)) page_through = topic;
    }
    void AddMemorySince(uint64_t unix_us) {
      if (unix_us > memory_since_unix_us) memory_since_unix_us = unix_us;
    }
    // Only then does a topic that is not listed have no log.
    bool complete() const { return error == ErrorCode::kNone; }
  };
  // Where the logs of a filter's topics may be.
  struct Placement {
    // The numbers of replicas that they may have.
    std::set<uint64_t> replicas{};
    // As in Coverage; 0: nothing is checked.
    uint64_t digest = 0;
    // False: the cluster has not recorded those numbers, or this node does not have the record.
    bool decided = true;
  };

  // Raised whenever an answer of Open may change: what was cached before is stale. 0: no topic has
  // replay, and there is nothing to ask.
  uint64_t version() const { return version_.load(std::memory_order_acquire); }
  // Other nodes keep some of the logs: what is not asked by List is about this node's alone.
  virtual bool shared() const { return false; }
  // The id of the node that keeps this topic's log. Empty: there is this one alone.
  virtual std::string_view OwnerOf(std::string_view) const { return {}; }
  // What news about its log come under (node_news.h): of a topic with copies not that node.
  virtual std::string_view KeeperOf(std::string_view topic) const { return OwnerOf(topic); }
  // This node is in touch with the one that has the topic's log, or the topic is live.
  virtual bool Reaches(std::string_view /*topic*/) const { return true; }
  // This node does not reach the leaders of some such topics, and that may be its own fault: they
  // have replicas, or it reaches only a minority of the nodes that store them.
  virtual bool OthersMayReach(FilterView /*filter*/) const { return false; }
  // Not 0 while this node has the topic's log. The same number later means that no other node has
  // had it in between.
  virtual uint64_t TenureOf(std::string_view /*topic*/) const { return 1; }
  // The cluster has recorded how many replicas the topic has. Before that, nothing that is stored
  // for it may be acknowledged.
  virtual bool IsDecided(std::string_view /*topic*/) const { return true; }
  // A [[topics]] table says that the topic is live.
  virtual bool IsDeclaredLive(std::string_view /*topic*/) const { return false; }
  virtual Placement PlacementOf(FilterView /*filter*/) const { return {.replicas = {1}}; }

  // For a publish: a topic with replay gets its log now, if it has none.
  virtual Entry Open(std::string_view topic) = 0;
  // What another node that passes a publish on takes the topic's log for.
  struct Route {
    // A log with copies; otherwise this node's own.
    bool copies = false;
    // The leadership that the publish was sent to (peer::v1::LedGroup); 0: not known.
    uint64_t term = 0;
    uint64_t served = 0;
    // It may be in the log that an earlier leadership had.
    bool again = false;
  };
  // The same for one that came by another node. kOwnerAway: that node knows other settings, or
  // another leader, and sends the publish again when it knows more. kOwnerLost: whether it was
  // stored went with the log in memory that another node had.
  virtual Entry OpenFor(std::string_view topic, const Route& /*route*/) { return Open(topic); }
  // For a reader: no log is made.
  virtual Entry Find(std::string_view topic) const = 0;
  // Whether each topic that matches the filter has replay, so that no live message can match. False
  // when in doubt.
  virtual bool OnlyReplay(FilterView filter) const = 0;

  // All logs whose topic matches, or the positions alone, on a thread of the catalog's own: it may
  // be a long list. Logs that are made meanwhile may be among them.
  virtual void List(FilterView filter, Query query, std::function<void(Listing)> done) const = 0;

  // The topic's log goes, wherever it is, with what was set for the topic at run time. NOT_FOUND:
  // there is neither.
  virtual void Delete(std::string topic, std::function<void(Status)> done) = 0;

  // Of each store of the node; see MessageLog::committed.
  virtual std::vector<StorePosition> committed() const = 0;
  // kStoreOffline while a store that is needed is not there.
  virtual ErrorCode health() const = 0;

 protected:
  ReplayCatalog() : version_(own_version_) {}
  // One that stands before another: their answers change together.
  explicit ReplayCatalog(const ReplayCatalog* behind) : version_(behind->version_) {}

  std::atomic<uint64_t>& version_;

 private:
  std::atomic<uint64_t> own_version_{0};
};

}  // namespace belfry::core
