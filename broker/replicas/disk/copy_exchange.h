// SPDX-License-Identifier: Apache-2.0
//
// Brings a group's whole copy to a member that entries cannot bring up to date: it is new, or was
// away for so long that the others have cut off what it lacks.
//
//     the member that lacks it                      one that has it
//       Want ─────────── question, piece 0 ───────▶ a checkpoint of its copy
//            ◀────────── piece 0 ──────────────────
//              ───────── question, piece 1 ───────▶ …
//       whole, and on the disk ─▶ Owner::OnCopy
//
// Any message may be lost: what is not answered is asked for again. A node gets one copy at a time,
// and asks for the next piece when its rate allows it. A fifth of the time it asks for nothing:
// live messages that have piled up behind the pieces get through then.
//
//     question = 1:1 copy:8 piece:8
//     piece    = 2:1 copy:8 piece:8 name_size:2 name bytes       without a name: that was all
//
// Threads: Thread-safe; works on `worker`, where it calls its owner. Ownership: what Options refers
// to outlives the worker.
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
#include "broker/store/folder_pieces.h"
#include "broker/store/space_watch.h"
#include "broker/store/workers.h"
#include "common/clock.h"
#include "common/random_id.h"
#include "common/status.h"

namespace belfry::replicas {

class CopyExchange {
 public:
  class Owner {
   public:
    // To another member; it may lose messages.
    virtual void Send(GroupId group, MemberId to, std::string_view message) = 0;
    // Where copies of a group stand while they are on their way.
    virtual std::string FolderOf(GroupId group) const = 0;
    // Puts what this member has of the group into `path`, which is not there yet.
    virtual Status CopyTo(GroupId group, const std::string& path) = 0;
    // What was wanted is whole, ArrivingIn the group's folder; or it does not come.
    virtual void OnCopy(GroupId group, MemberId from, bool whole) = 0;
    // Bytes per second that this node may get; 0: no limit.
    virtual uint64_t copy_rate() const = 0;

   protected:
    ~Owner() = default;
  };
  struct Options {
    Owner& owner;
    // Of the disk, for what comes here.
    store::SpaceWatch& space;
    // Gives each copy a number that is not 0, and none twice.
    std::function<uint64_t()> random = RandomId;
    const Clock& clock;
    observability::Log& log;
    // One thread.
    store::Executor worker;
  };
  explicit CopyExchange(Options options) : options_(std::move(options)) {}

  // What members say to each other: a message of the raft core begins with another byte.
  static bool IsPart(std::string_view message);
  static std::string ArrivingIn(const std::string& folder) { return folder + "/arriving"; }
  // What a process that ended meanwhile has left.
  static void Tidy(const std::string& folder);

  // One at a time: the next when this one is `got`.
  void Want(GroupId group, MemberId from);
  void Receive(GroupId group, MemberId from, std::string message);
  // Asks again, and gives up those that are gone. Cheap.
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
    // None since the last piece came: it waits for the next Tick.
    std::optional<Instant> asked{};
    Instant came{};
  };
  struct Leaving {
    std::unique_ptr<store::FolderPieces> files{};
    // The next one, and the message with the last.
    uint64_t piece = 0;
    std::string last{};
    Instant asked{};
  };

  void Begin(GroupId group, MemberId from);
  void Ask();
  // If it may now. If not, Tick tries again.
  void AskIfAllowed();
  void TakePiece(GroupId group, std::string_view message);
  Status Write(std::string_view name, std::string_view bytes);
  Status Finish();
  void GiveUp(const Status& why);
  void Answer(GroupId group, MemberId to, std::string_view message);
  Leaving* Find(GroupId group, uint64_t copy, uint64_t piece);
  void CheckTimeouts();

  const Options options_;
  // Tick has something to look at.
  std::atomic<bool> busy_{false};
  // Of the worker.
  std::optional<Arriving> arriving_;
  // The last Tick: copies rest before the next one.
  Instant ticked_{};
  // Bytes that had come by then before the rate allowed them.
  double ahead_ = 0;
  Instant covered_{};
  std::map<uint64_t, Leaving> leaving_;
};

}  // namespace belfry::replicas
