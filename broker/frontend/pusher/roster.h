// SPDX-License-Identifier: Apache-2.0
//
// The members of a presence channel, shared by the channel's sockets on one reactor.
//
// Threads: Confined to its reactor. Ownership: shared by those sockets; like a MemberMirror, it
// must not be destroyed while a session is being flushed.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <memory>
#include <string>
#include <string_view>

#include "broker/frontend/pusher/member_mirror.h"

namespace belfry::frontend::pusher {

class Roster final : private MemberMirror::Observer {
 public:
  // No callback may enter or leave a roster.
  class Occupant {
   public:
    // `frame` is a member_added or member_removed event.
    virtual void OnMemberFrame(std::string_view frame) = 0;
    virtual void OnRosterChanged() = 0;
    virtual void OnRosterFailed(ErrorCode error) = 0;

   protected:
    ~Occupant() = default;
  };
  // The rosters of one reactor, by topic.
  using All = absl::flat_hash_map<std::string, std::weak_ptr<Roster>>;

  static std::shared_ptr<Roster> Of(All& all, core::Broker& broker, const std::string& topic);
  Roster(All& all, core::Broker& broker, std::string topic);
  Roster(const Roster&) = delete;
  Roster& operator=(const Roster&) = delete;
  ~Roster();

  void Enter(Occupant& occupant) { occupants_.insert(&occupant); }
  void Leave(Occupant& occupant) { occupants_.erase(&occupant); }

  // Whether the roster has applied the change at this position.
  bool Has(const core::Position& change) const;
  bool IsHolder(std::string_view user_id, std::string_view holder) const;
  // Returns the data of the subscription_succeeded event.
  std::string Json() const;

 private:
  void OnMemberAdded(std::string_view topic, std::string_view user_id,
                     const MemberMirror::Member& member) override;
  void OnMemberRemoved(std::string_view topic, std::string_view user_id) override;
  void OnMirrorChanged() override;
  void OnMirrorFailed(ErrorCode error) override;
  void Tell(std::string_view event, std::string_view data);
  // Removes this roster from `all_`, so that later sockets get a new one.
  void Withdraw();

  All& all_;
  const std::string topic_;
  bool is_listed_ = true;
  absl::flat_hash_set<Occupant*> occupants_;
  MemberMirror mirror_;
};

}  // namespace belfry::frontend::pusher
