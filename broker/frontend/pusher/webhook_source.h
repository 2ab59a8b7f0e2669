// SPDX-License-Identifier: Apache-2.0
//
// Watches the whole cluster for the changes that an app's webhooks report:
//
//     members                    the key-value entries of the members' topics
//     client_event, cache_miss   live messages
//     an occupied channel        a socket's hint, or a scan of the interest table, which covers
//                                lost hints and nodes that return
//     a vacated channel          no socket for two seconds, and the sockets' members have left
//
// The source reports changes from its construction on. ReportPresent and ReportIfAbsent report the
// state that existed before.
//
// Threads: Confined to its broker's reactor. Ownership: the observer outlives it.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/frontend/pusher/apps.h"
#include "broker/frontend/pusher/channel.h"
#include "broker/frontend/pusher/member_mirror.h"

namespace belfry::frontend::pusher {

class WebhookSource final : private groups::InternalSink, private MemberMirror::Observer {
 public:
  // An empty `user_id` means the channel itself.
  class Observer {
   public:
    // May report the same state more than once.
    virtual void OnState(std::string_view channel, std::string_view user_id, bool is_present) = 0;
    // `more` holds further members of the event's JSON, each preceded by a comma.
    virtual void OnEvent(std::string_view name, std::string_view channel,
                         std::string_view more) = 0;

   protected:
    ~Observer() = default;
  };

  WebhookSource(core::Broker& broker, std::shared_ptr<const App> app, Observer& observer);
  // Called after a reload. Watches the kinds of changes that `app` posts, and misses no change of
  // the kinds that were watched before.
  void SetApp(std::shared_ptr<const App> app);
  // Called each second. Returns true if the list of members has become complete since the last
  // call.
  bool Tick();

  // Both functions report through Observer::OnState. They skip members until the list of members is
  // complete. A later Tick reports an absent channel.
  void ReportPresent();
  void ReportIfAbsent(std::string_view channel, std::string_view user_id);

 private:
  struct Occupancy {
    // When the channel lost its last socket, if it has none.
    std::optional<Instant> vacant_since{};
    // A socket has reported its join, and the mirror, which may lag, has shown a member.
    bool has_hint = false;
    bool has_shown_member = false;
  };

  void OnRecord(Ref<const core::Record> record) override;
  void SendGap(uint32_t lane, const core::Gap& gap) override;
  void OnMemberAdded(std::string_view topic, std::string_view user_id,
                     const MemberMirror::Member& member) override;
  void OnMemberRemoved(std::string_view topic, std::string_view user_id) override;
  void OnMirrorGap(const core::Gap& gap) override { SendGap(0, gap); }
  void OnMirrorFailed(ErrorCode /*error*/) override { has_failed_ = true; }
  void Subscribe(uint32_t id, FilterKind kind, Area area, std::string_view rest);
  void FollowClientEvents(bool follows);
  void FollowOccupancy(bool follows);
  void FollowMembers();
  bool knows_members() const { return members_ && members_->complete() && !has_failed_; }
  bool IsOfSocket(const MemberMirror::Member& member) const;
  bool AwaitsMembers(std::string_view channel, const Occupancy& occupancy) const;
  Occupancy& Occupy(std::string_view channel);
  void FindOccupied();
  void FindVacated();

  core::Broker& broker_;
  std::shared_ptr<const App> app_;
  Observer& observer_;
  bool follows_client_events_ = false;
  bool follows_occupancy_ = false;
  std::map<std::string, Occupancy, std::less<>> occupied_;
  // Where the next tick continues its scans of `occupied_` and of the interest table.
  std::string checked_through_;
  size_t next_part_ = 0;
  std::optional<MemberMirror> members_;
  bool has_failed_ = false;
  bool knew_members_ = false;
  std::unique_ptr<core::Session> session_;
};

}  // namespace belfry::frontend::pusher
