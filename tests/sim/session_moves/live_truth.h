// SPDX-License-Identifier: Apache-2.0
//
// What a live subscription may observe, on whichever nodes its client is. Messages form *streams*:
// those of one publisher's session on one topic, or the log of a replay topic.
//
//     no message comes twice, or after a later one of its stream
//     a gap comes before the message that follows a loss, and a loss at the end has one, too
//     while the world is calm there is no gap, a client's publishes stay in order across its
//     sessions, and every publisher counts each subscription that is confirmed
//
// In a log, the gap may follow the next message: a node that has only just begun to receive the
// topic learns of a skipped offset when that arrives late.
//
// Threads: Confined.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "broker/core/message/record.h"
#include "common/topic/filter.h"

namespace belfry::sim {

class LiveTruth {
 public:
  struct Message {
    std::string topic;
    // Empty: the topic's log.
    std::string publisher;
    // Of the publisher's sessions.
    uint64_t session = 0;
    uint64_t number = 0;

    static Message Of(const core::Record& record);
  };

  // What one subscription has seen.
  class Reader {
   public:
    Reader(LiveTruth& truth, std::string name, Filter filter)
        : truth_(&truth), name_(std::move(name)), filter_(std::move(filter)) {}

    const Filter& filter() const { return filter_; }
    bool is_confirmed() const { return is_confirmed_; }
    // Only the first confirmation counts.
    void OnConfirmed();
    void OnMessage(const Message& message);
    void OnGap();
    // When nothing is under way any more.
    void CheckEnd();

   private:
    struct Place {
      uint64_t next = 0;
      // The last gap came when so many had been published.
      uint64_t covered = 0;
      // So many had been published at the confirmation. Any of them may come, or not.
      uint64_t earlier = 0;
      bool has_any = false;
    };

    LiveTruth* truth_;
    std::string name_;
    Filter filter_;
    bool is_confirmed_ = false;
    std::map<std::string, Place> places_;
    // By publisher and topic.
    std::map<std::string, uint64_t> last_sessions_;
    // A log has skipped an offset, and no gap has come since.
    std::string awaited_gap_;
  };

  // What went wrong first; empty: nothing.
  const std::string& problem() const { return problem_; }
  void Fail(const std::string& what);
  // Prints an event, if BELFRY_SIM_LOG is set.
  static void Note(const std::string& what);
  void set_calm(bool is_calm) { is_calm_ = is_calm; }
  bool is_calm() const { return is_calm_; }
  size_t delivered() const { return delivered_; }
  size_t gaps() const { return gaps_; }

  // Returns the payload of the stream's next message.
  std::string Publish(const std::string& publisher, uint64_t session, const std::string& topic);
  // Returns the offset of the log's next message. The logs of real stores need not be told.
  uint64_t Commit(const std::string& topic);
  // The topics whose publishers must count a subscriber.
  void SetServed(const std::string& topic, bool is_served);
  void OnCounted(const std::string& topic, uint32_t subscribers);

 private:
  struct Stream {
    std::string topic;
    uint64_t published = 0;
  };

  std::map<std::string, Stream> streams_;
  std::set<std::string> served_;
  bool is_calm_ = true;
  std::string problem_;
  size_t delivered_ = 0;
  size_t gaps_ = 0;
};

}  // namespace belfry::sim
