// SPDX-License-Identifier: Apache-2.0
//
// Keeps the values in the broker as the client's claims want them. For each topic it follows its
// own keys in the log, and so learns of each that is removed, by whatever cause. Each key has at
// most one write under way.
//
//     kToWrite ─ stored ─▶ kHeld ─ a later message without this holder, or a gap ─▶ kToWrite
//         └─ CONDITION_FAILED ─▶ kTaken ─ a later removal, or a gap ─▶ kToWrite       (leases)
//     the last claim ends ─▶ kToRelease ─ stored ─▶ the key is forgotten
//
// Threads: Thread-safe; see library_part.h.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "belfry/publish.h"
#include "client-lib/src/claim.h"
#include "client-lib/src/library_part.h"
#include "common/clock.h"

namespace belfry::client {

class HeldValues final : public LibraryPart {
 public:
  using ClaimPointer = std::shared_ptr<Claim>;

  explicit HeldValues(ClientCore& core) : LibraryPart(core, ClientTopic::Kind::kHolder) {}

  void Add(ClaimPointer claim, std::string data);
  void Update(ClaimPointer claim, std::string data);
  void Remove(ClaimPointer claim);
  // The broker may have missed this client for so long in this topic.
  void OnDanger(std::string topic, Duration danger);
  // Ends the claims of leases, which the broker keeps until Drain, and takes no new claims. `done`
  // gets those that may have held a lease, on any thread.
  void EndLeases(std::function<void(std::vector<ClaimPointer>)> done);
  // Ends all claims. A lease whose on_lost has not returned is left to expire. `done`, on any
  // thread, when the broker has stored the releases of the others.
  void Drain(HandOver hand_over, std::function<void()> done);
  // The client has a lease, or waits for one.
  bool has_leases() const { return leases_ != 0; }

 private:
  struct Claimant {
    ClaimPointer claim;
    std::string data;
    // To requests for the key, if the claim answers them.
    std::shared_ptr<Subscription> requests{};
  };
  struct Key {
    enum class Stage : uint8_t { kToWrite, kHeld, kTaken, kToRelease };
    // What a message says of the key.
    struct Seen {
      Position position;
      bool has_value = false;
      bool is_mine = false;
      // Of a lease that is free: how long other waiters go first.
      Duration wait{0};
    };

    Claim::Kind kind = Claim::Kind::kMember;
    // A lease is for the first. Of members the last has the latest data.
    std::list<Claimant> claimants{};
    Stage stage = Stage::kToWrite;
    // Not 0: the write with this number is under way, or waits to be repeated.
    uint64_t write = 0;
    // Rises when the write under way is not enough any more.
    uint64_t version = 0;
    // The versions at which a member's data last changed, and which the broker has stored.
    uint64_t changed_at = 0;
    uint64_t stored_at = 0;
    // The broker may count this client among the holders.
    bool written = false;
    // Of the last outcome; older messages are no news.
    Position as_of{};
    std::optional<Seen> seen{};
    uint64_t lease_number = 0;
    // Where the lease was freed, while the client waits for its turn.
    std::optional<Position> freed_at{};
    // The last holder of a lease, between EndLeases and Drain. Nothing is written meanwhile.
    ClaimPointer stopping{};
  };
  struct Topic {
    Subscription log{};
    // The same. Null: the keys were too many to name, so the log sends the messages of all.
    std::shared_ptr<LocalSubscription> selection{};
    bool confirmed = false;
    // Of the log in which the subscription has a position; 0: none.
    uint64_t epoch = 0;
    bool epoch_check_due = false;
    std::map<std::string, Key, std::less<>> keys{};
  };
  struct Name {
    std::string topic;
    std::string key;
  };

  void OnOpen() override;
  void OnFailed(const Error& error) override;

  Key* Find(const Name& name);
  // `keys`: none for all.
  void Follow(const std::string& topic, std::optional<std::vector<std::string>> keys);
  void OnFollowRefused(const std::string& topic, const Error& error);
  void NoteEpoch(const std::string& topic, uint64_t epoch);
  // Of all keys of the topic; `change` may set a key's stage.
  void ReconcileAll(const std::string& topic, const std::function<void(Key&)>& change = {});
  // Takes the next step for the key, if one is due.
  void Reconcile(const Name& name);
  void TakeSeen(const Name& name, Key& key);
  // `next`: the header belfry-next.
  Duration WaitBehind(std::string_view next) const;
  // False: wait, the broker has not confirmed that requests for the key reach the claimant.
  bool Serve(const Name& name, Claimant& claimant);
  void StopServing(Claimant& claimant);
  void Write(const Name& name, Key& key);
  void OnWritten(const Name& name, Key& key, uint64_t version, const AddOutcome& outcome);
  void OnMessage(const Message& message);
  void CheckEpochLater(const std::string& topic);
  void CheckEpoch(const std::string& topic);
  // What is known of the key may be outdated; a write finds out.
  static void Doubt(Key& key);
  void Lose(Key& key, std::string_view why);
  void EndClaims(Key& key, const Error& why);
  void Forget(const Name& name);
  void WatchContact();
  // Before the broker gives them to others. `danger`: so long it may have missed this client.
  void GiveUpLeases(const std::string& topic, Duration danger);

  std::map<std::string, Topic, std::less<>> topics_;
  uint64_t writes_ = 0;
  std::atomic<size_t> leases_ = 0;
  bool watches_contact_ = false;
  bool draining_ = false;
  // The last refusal of a write that may pass.
  uint32_t noticed_ = 0;
  std::vector<std::function<void()>> drained_;
};

}  // namespace belfry::client
