// SPDX-License-Identifier: Apache-2.0
//
// Follows the members of one presence channel, or of all channels of an app: the values of their
// topics, by a session of the broker itself. After a gap the values come again, and the members
// that do not are gone.
//
// Threads: Confined to its broker's reactor. Ownership: not to be destroyed while any session is
// being flushed, so not from within its observer.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "broker/core/broker.h"
#include "broker/groups/internal_sink.h"

namespace belfry::frontend::pusher {

class MemberMirror final : private groups::InternalSink {
 public:
  struct Member {
    // JSON.
    std::string user_info;
    // Contains the name of each of its holders.
    std::string holders;
  };
  using Members = std::map<std::string, Member, std::less<>>;
  // Is called once the mirror is complete, except for OnMirrorFailed.
  class Observer {
   public:
    virtual void OnMemberAdded(std::string_view topic, std::string_view user_id,
                               const Member& member) = 0;
    virtual void OnMemberRemoved(std::string_view topic, std::string_view user_id) = 0;
    // After any change, and when it has become complete.
    virtual void OnMirrorMoved() {}
    // It follows no more.
    virtual void OnMirrorFailed(ErrorCode error) = 0;

   protected:
    ~Observer() = default;
  };

  MemberMirror(core::Broker& broker, FilterView filter, Observer& observer);

  // It has had all members that there were when it began.
  bool complete() const { return complete_; }
  const Members& Of(std::string_view topic) const;
  const std::map<std::string, Members, std::less<>>& topics() const { return topics_; }
  // Of a mirror of one topic: it has all changes before this position.
  const core::Position& through() const { return through_; }

 private:
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override;
  void OnRecord(Ref<const core::Record> record) override;
  void SendChunk(uint32_t lane, const Ref<const core::RecordBatch>& chunk) override;
  void SendAttached(uint32_t lane, const core::TopicAttached& attached) override;

  void Take(const wire::MessageView& message, const core::Position& position);
  void Remove(std::string_view topic, const std::string& user_id);
  std::set<std::string> UsersOf(std::string_view topic) const;
  void Moved();

  Observer& observer_;
  // Only those that have members.
  std::map<std::string, Members, std::less<>> topics_;
  // Topics whose values are coming, with the members that have not come again.
  std::map<std::string, std::set<std::string>, std::less<>> missing_;
  // Of the first snapshot: topics whose values are still to be completed.
  uint64_t topics_due_ = UINT64_MAX;
  bool complete_ = false;
  core::Position through_;
  std::unique_ptr<core::Session> session_;
};

}  // namespace belfry::frontend::pusher
