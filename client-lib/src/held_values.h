// SPDX-License-Identifier: Apache-2.0
//
// Reconciles the ephemeral keys in the broker with the client's claims. Follows its own keys in the
// log of each topic, and so learns of every removal, whatever the cause. Each key has at most one
// write in flight.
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
  // Gives up overdue leases. The topic's leader may have had no contact with this client for
  // `danger`.
  void OnDanger(std::string topic, Duration danger);
  // Ends the claims of leases and refuses new claims. The broker keeps the leases until Drain.
  // `done` runs on any thread, with the claims that may have held a lease.
  void EndLeases(std::function<void(std::vector<ClaimPointer>)> done);
  // Ends all claims. A lease whose on_lost has not returned is left to expire. `done` runs on any
  // thread, once the broker has stored the other releases.
  void Drain(HandOver hand_over, std::function<void()> done);
  // Returns true if the client holds or awaits a lease.
  bool has_leases() const { return leases_ != 0; }

 private:
  struct Claimant {
    ClaimPointer claim;
    std::string data;
    // The subscription to requests for the key, if the claim answers them.
    std::shared_ptr<Subscription> requests{};
  };
  struct Key {
    enum class Stage : uint8_t { kToWrite, kHeld, kTaken, kToRelease };
    // The state of the key according to a message in the log.
    struct Seen {
      Position position;
      bool has_value = false;
      bool is_mine = false;
      // For a free lease, how long to wait so that earlier waiters go first.
      Duration wait{0};
    };

    Claim::Kind kind = Claim::Kind::kMember;
    // A lease belongs to the first claimant. For a member, the last claimant has the latest data.
    std::list<Claimant> claimants{};
    Stage stage = Stage::kToWrite;
    // The number of the write that is in flight or awaits a retry, or 0 if there is none.
    uint64_t write = 0;
    // Incremented when the write in flight becomes outdated.
    uint64_t version = 0;
    // The version at which a member's data last changed, and the version that the broker has
    // stored.
    uint64_t changed_at = 0;
    uint64_t stored_at = 0;
    // True if the broker may count this client among the holders.
    bool written = false;
    // The position in the last publish result. Older messages are ignored.
    Position as_of{};
    std::optional<Seen> seen{};
    uint64_t fencing_token = 0;
    // The position at which the lease was freed. Set while the client waits for its turn.
    std::optional<Position> freed_at{};
    // The last holder of a lease, between EndLeases and Drain. Nothing is written meanwhile.
    ClaimPointer stopping{};
  };
  struct Topic {
    Subscription log{};
    // The subscription behind `log`, for changing its key filter. Null if the keys were too many to
    // list, so that the subscription receives all keys.
    std::shared_ptr<LocalSubscription> selection{};
    bool confirmed = false;
    // The epoch of the log in which the subscription has a position, or 0 if it has none.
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
  // Subscribes to the topic's log. Without `keys`, follows all keys.
  void Follow(const std::string& topic, std::optional<std::vector<std::string>> keys);
  void OnFollowRefused(const std::string& topic, const Error& error);
  void NoteEpoch(const std::string& topic, uint64_t epoch);
  // Reconciles all keys of the topic, after applying `change`, which may set a key's stage.
  void ReconcileAll(const std::string& topic, const std::function<void(Key&)>& change = {});
  // Takes the next step for the key, if one is due.
  void Reconcile(const Name& name);
  void ApplySeen(const Name& name, Key& key);
  // Returns how long to wait before trying for a freed lease. `next` is the belfry-next header.
  Duration WaiterDelay(std::string_view next) const;
  // Subscribes the claimant to requests for the key, if it answers them. Returns false until the
  // broker has confirmed that subscription.
  bool Serve(const Name& name, Claimant& claimant);
  void StopServing(Claimant& claimant);
  void Write(const Name& name, Key& key);
  void OnWritten(const Name& name, Key& key, uint64_t version, const AddResult& outcome);
  void OnMessage(const Message& message);
  void CheckEpochLater(const std::string& topic);
  void CheckEpoch(const std::string& topic);
  // Marks the key's state as possibly outdated, so that a new write verifies it.
  static void MarkStale(Key& key);
  void Lose(Key& key, std::string_view why);
  void EndClaims(Key& key, const Error& why);
  void Forget(const Name& name);
  void WatchContact();
  // Gives up overdue leases before the broker grants them to others. See OnDanger for `danger`.
  void GiveUpLeases(const std::string& topic, Duration danger);

  std::map<std::string, Topic, std::less<>> topics_;
  uint64_t writes_ = 0;
  std::atomic<size_t> leases_ = 0;
  bool watches_contact_ = false;
  bool draining_ = false;
  // The code of the last transient write error that was reported.
  uint32_t reported_code_ = 0;
  std::vector<std::function<void()>> drained_;
};

}  // namespace belfry::client
