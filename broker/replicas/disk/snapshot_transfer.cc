// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/disk/snapshot_transfer.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "broker/store/files/file_bytes.h"
#include "broker/store/files/store_bytes.h"

namespace belfry::replicas {
namespace {

// Pieces are small, because heartbeats and live messages queue behind them.
constexpr uint64_t kPieceBytes = 256 << 10;
// The bytes that the rate limit allows for one tick may arrive in a burst.
constexpr double kTickSeconds = 0.125;
// The longest wait for the rate limit, however much arrived before the limit was lowered.
constexpr double kDebtSeconds = 2;
// The part of each tick in which pieces are requested.
constexpr Duration kWork = std::chrono::milliseconds(100);
constexpr char kQuestion = 1;
constexpr char kPiece = 2;
constexpr std::string_view kLeaving = "leaving-";

std::string Head(char kind, uint64_t copy, uint64_t piece) {
  std::string message(1, kind);
  store::PutNumber(message, copy);
  store::PutNumber(message, piece);
  return message;
}

// Accepts only plain file names: a RocksDB directory has no subdirectories.
bool IsName(std::string_view name) {
  return name.find('/') == std::string_view::npos && name != "." && name != "..";
}

}  // namespace

bool SnapshotTransfer::IsPart(std::string_view message) {
  return !message.empty() && (message.front() == kQuestion || message.front() == kPiece);
}

void SnapshotTransfer::Tidy(const std::string& folder) {
  std::error_code ignored;
  store::RemoveAll(IncomingIn(folder));
  for (const auto& entry : std::filesystem::directory_iterator(folder, ignored)) {
    if (entry.path().filename().string().starts_with(kLeaving)) {
      store::RemoveAll(entry.path());
    }
  }
}

void SnapshotTransfer::Want(GroupId group, MemberId from) {
  options_.worker([this, group, from] { Begin(group, from); });
}

void SnapshotTransfer::Receive(GroupId group, MemberId from, std::string message) {
  options_.worker([this, group, from, message = std::move(message)] {
    if (message.front() == kPiece) {
      TakePiece(group, message);
    } else {
      Answer(group, from, message);
    }
  });
}

void SnapshotTransfer::Tick() {
  if (busy_) options_.worker([this] { CheckTimeouts(); });
}

void SnapshotTransfer::CheckTimeouts() {
  const Instant now = options_.clock.Now();
  ticked_ = now;
  if (arriving_ && now - arriving_->came > kGiveUp) {
    GiveUp(Unavailable("the other node does not respond"));
  } else if (arriving_ && !arriving_->asked) {
    AskIfAllowed();
  } else if (arriving_ && now - *arriving_->asked > kAskAgain) {
    Ask();
  }
  std::erase_if(leaving_, [now](const auto& copy) { return now - copy.second.asked > kGiveUp; });
  busy_ = arriving_ || !leaving_.empty();
}

// ---- the receiver

void SnapshotTransfer::Begin(GroupId group, MemberId from) {
  const std::string folder = IncomingIn(options_.owner.FolderOf(group));
  store::RemoveAll(folder);
  arriving_ = Arriving{.group = group,
                       .from = from,
                       .copy = options_.random(),
                       .asked = {},
                       .came = options_.clock.Now()};
  if (Status made = store::MakeFolder(folder); !made.ok()) return GiveUp(made);
  if (!busy_.exchange(true)) ticked_ = options_.clock.Now();
  Ask();
}

void SnapshotTransfer::Ask() {
  arriving_->asked = options_.clock.Now();
  options_.owner.Send(arriving_->group, arriving_->from,
                      Head(kQuestion, arriving_->copy, arriving_->piece));
}

void SnapshotTransfer::AskIfAllowed() {
  const Instant now = options_.clock.Now();
  const auto rate = static_cast<double>(options_.owner.copy_rate());
  const std::chrono::duration<double> passed = now - covered_;
  covered_ = now;
  ahead_ = std::clamp(ahead_ - rate * passed.count(), 0.0, rate * kDebtSeconds);
  if (now - ticked_ < kWork && ahead_ <= rate * kTickSeconds) Ask();
}

void SnapshotTransfer::TakePiece(GroupId group, std::string_view message) {
  store::BytesReader piece(message.substr(1));
  const auto copy = piece.Take<uint64_t>();
  const auto number = piece.Take<uint64_t>();
  const std::string_view name = piece.TakeBytes(piece.Take<uint16_t>());
  if (!piece.good() || !IsName(name) || !arriving_ || arriving_->group != group ||
      arriving_->copy != copy || arriving_->piece != number) {
    return;
  }
  arriving_->came = options_.clock.Now();
  ++arriving_->piece;
  arriving_->bytes += piece.rest().size();
  arriving_->asked.reset();
  ahead_ += static_cast<double>(piece.rest().size());
  const bool whole = name.empty();
  // Request the next piece first, so that it travels while this one is written.
  if (!whole) AskIfAllowed();
  if (Status done = whole ? Finish() : Write(name, piece.rest()); !done.ok()) return GiveUp(done);
  if (!whole) return;
  const Arriving here = *std::exchange(arriving_, std::nullopt);
  options_.log.Info("received a shard snapshot from another node",
                    {{"group", here.group}, {"bytes", here.bytes}});
  options_.owner.OnSnapshot(here.group, here.from, true);
}

Status SnapshotTransfer::Write(std::string_view name, std::string_view bytes) {
  options_.space.Look();
  if (options_.space.full()) return Unavailable("the disk has no space for it; free some space");
  return store::AppendToFile(
      fmt::format("{}/{}", IncomingIn(options_.owner.FolderOf(arriving_->group)), name), bytes);
}

Status SnapshotTransfer::Finish() {
  const std::string folder = IncomingIn(options_.owner.FolderOf(arriving_->group));
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(folder, error)) {
    if (Status synced = store::SyncFile(entry.path()); !synced.ok()) return synced;
  }
  return error ? Unavailable(fmt::format("cannot read {}: {}", folder, error.message()))
               : store::SyncFolder(folder);
}

void SnapshotTransfer::GiveUp(const Status& why) {
  const Arriving gone = *std::exchange(arriving_, std::nullopt);
  store::RemoveAll(IncomingIn(options_.owner.FolderOf(gone.group)));
  options_.log.Warn("a shard snapshot did not arrive; it will be requested again",
                    {{"group", gone.group}, {"bytes", gone.bytes}, {"why", MessageOf(why)}});
  options_.owner.OnSnapshot(gone.group, gone.from, false);
}

// ---- the sender

void SnapshotTransfer::Answer(GroupId group, MemberId to, std::string_view message) {
  store::BytesReader question(message.substr(1));
  const auto copy = question.Take<uint64_t>();
  const auto number = question.Take<uint64_t>();
  Leaving* const leaving = question.complete() ? Find(group, copy, number) : nullptr;
  if (leaving == nullptr) return;
  leaving->asked = options_.clock.Now();
  if (number == leaving->piece) {
    const StatusOr<std::optional<store::DirectoryReader::Piece>> next =
        leaving->files->Next(kPieceBytes);
    if (!next.ok()) {
      options_.log.Warn("cannot read a shard snapshot for another node",
                        {{"group", group}, {"why", MessageOf(next.status())}});
      leaving_.erase(copy);
      return;
    }
    leaving->last = Head(kPiece, copy, number);
    const std::string_view name = *next ? std::string_view((*next)->file) : std::string_view();
    store::PutNumber(leaving->last, static_cast<uint16_t>(name.size()));
    leaving->last += name;
    if (*next) leaving->last += (*next)->bytes;
    ++leaving->piece;
  }
  options_.owner.Send(group, to, leaving->last);
}

SnapshotTransfer::Leaving* SnapshotTransfer::Find(GroupId group, uint64_t copy, uint64_t piece) {
  const auto found = leaving_.find(copy);
  if (found != leaving_.end()) {
    // Only the next piece or a repeat of the last one can be served.
    const bool has = piece == found->second.piece || piece + 1 == found->second.piece;
    return has ? &found->second : nullptr;
  }
  if (piece != 0) return nullptr;
  Leaving made;
  made.files = std::make_unique<store::DirectoryReader>(
      fmt::format("{}/{}{:x}", options_.owner.FolderOf(group), kLeaving, copy));
  Status copied = options_.owner.CopyTo(group, made.files->folder());
  if (copied.ok()) copied = made.files->List();
  if (!copied.ok()) {
    options_.log.Warn("cannot create a shard snapshot for another node",
                      {{"group", group}, {"why", MessageOf(copied)}});
    return nullptr;
  }
  busy_ = true;
  return &leaving_.emplace(copy, std::move(made)).first->second;
}

}  // namespace belfry::replicas
