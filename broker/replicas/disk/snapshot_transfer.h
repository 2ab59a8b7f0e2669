// SPDX-License-Identifier: Apache-2.0
//
// Transfers a snapshot of a shard to a member that cannot catch up from the Raft log, because it is
// new or the entries that it lacks have been compacted.
//
//     receiver                                      sender
//       Want ─────────── question, piece 0 ───────▶ checkpoints its replica
//            ◀────────── piece 0 ──────────────────
//              ───────── question, piece 1 ───────▶ …
//       complete and synced ─▶ Owner::OnSnapshot
//
// Any message may be lost, so the receiver repeats unanswered requests. A node fetches one snapshot
// at a time, and requests the next piece when its rate limit allows. It pauses for a fifth of the
// time, so that live messages queued behind the pieces get through.
//
//     question = 1:1 copy:8 piece:8
//     piece    = 2:1 copy:8 piece:8 name_size:2 name bytes       an empty name ends the snapshot
//
// Threads: Thread-safe; all work and all calls of the owner run on `worker`. Ownership: all that
// Options refers to outlives the worker.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/observability/logging.h"
#include "broker/replicas/raft/raft_log.h"
#include "broker/store/files/directory_reader.h"
#include "broker/store/rocks/space_watch.h"
#include "common/clock.h"
#include "common/random_id.h"
#include "common/status.h"
#include "common/workers.h"

namespace belfry::replicas {

class SnapshotTransfer {
 public:
  class Owner {
   public:
    // Sends a message to another member; it may be lost.
    virtual void Send(GroupId group, MemberId to, std::string_view message) = 0;
    // Returns the directory that holds the shard's incoming and outgoing snapshots.
    virtual std::string FolderOf(GroupId group) const = 0;
    // Writes a snapshot of the local replica to `path`, which does not exist yet.
    virtual Status CopyTo(GroupId group, const std::string& path) = 0;
    // Reports the end of a transfer that Want began. If `whole`, the snapshot is in
    // IncomingIn(FolderOf(group)); otherwise the transfer has failed.
    virtual void OnSnapshot(GroupId group, MemberId from, bool whole) = 0;
    // Returns the bytes per second that this node may receive. Zero means no limit.
    virtual uint64_t copy_rate() const = 0;

   protected:
    ~Owner() = default;
  };
  struct Options {
    Owner& owner;
    // Watches the disk that receives snapshots.
    store::SpaceWatch& space;
    // Generates a unique, nonzero id for each transfer.
    std::function<uint64_t()> random = RandomId;
    const Clock& clock;
    observability::Log& log;
    // Must have a single thread.
    store::Executor worker;
  };
  explicit SnapshotTransfer(Options options) : options_(std::move(options)) {}

  // Returns true for a message of this protocol. Raft messages begin with a different byte.
  static bool IsPart(std::string_view message);
  static std::string IncomingIn(const std::string& folder) { return folder + "/arriving"; }
  // Deletes the snapshots that a previous process has left in `folder`.
  static void Tidy(const std::string& folder);

  // Starts fetching a snapshot from member `from`. Do not call it again before Owner::OnSnapshot.
  void Want(GroupId group, MemberId from);
  void Receive(GroupId group, MemberId from, std::string message);
  // Repeats unanswered requests, and abandons transfers that have timed out. Cheap when idle.
  void Tick();

 private:
  static constexpr Duration kAskAgain = std::chrono::seconds(1);
  static constexpr Duration kGiveUp = std::chrono::seconds(15);

  struct Arriving {
    GroupId group = 0;
    MemberId from = 0;
    uint64_t copy = 0;
    uint64_t piece = 0;
    uint64_t bytes = 0;
    // When the next piece was requested. Empty while the request waits for the next Tick.
    std::optional<Instant> asked{};
    Instant came{};
  };
  struct Leaving {
    std::unique_ptr<store::DirectoryReader> files{};
    // The number of the next piece, and the last message sent, in case it is requested again.
    uint64_t piece = 0;
    std::string last{};
    Instant asked{};
  };

  void Begin(GroupId group, MemberId from);
  void Ask();
  // Requests the next piece, unless the rate limit or the pause defers that to a later Tick.
  void AskIfAllowed();
  void TakePiece(GroupId group, std::string_view message);
  Status Write(std::string_view name, std::string_view bytes);
  Status Finish();
  void GiveUp(const Status& why);
  void Answer(GroupId group, MemberId to, std::string_view message);
  Leaving* Find(GroupId group, uint64_t copy, uint64_t piece);
  void CheckTimeouts();

  const Options options_;
  // True while a transfer is in progress in either direction.
  std::atomic<bool> busy_{false};
  // The remaining members are used only on the worker.
  std::optional<Arriving> arriving_;
  // When the last Tick ran. Requests pause from kWork after it until the next one.
  Instant ticked_{};
  // Bytes received in excess of the rate limit, as of `covered_`.
  double ahead_ = 0;
  Instant covered_{};
  std::map<uint64_t, Leaving> leaving_;
};

}  // namespace belfry::replicas
