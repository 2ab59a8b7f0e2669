// SPDX-License-Identifier: Apache-2.0
#include "broker/store/rocks/space_watch.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "broker/store/files/file_bytes.h"
#include "broker/store/files/pinned_directory.h"

namespace belfry::store {
namespace {

std::string BallastOf(const std::string& directory) { return directory + "/ballast"; }

uint64_t WatermarkOf(const struct statvfs& system, uint64_t free_min) {
  return SpaceWatch::WatermarkFor(system.f_blocks * system.f_frsize, free_min);
}

}  // namespace

void SpaceWatch::MakeRoom(const std::string& directory, uint64_t free_min) {
  struct statvfs system;
  if (statvfs(directory.c_str(), &system) != 0) return;
  const uint64_t free = system.f_bavail * system.f_frsize;
  if (free < WatermarkOf(system, free_min) / 4) RemoveAll(BallastOf(directory));
}

SpaceWatch::SpaceWatch(std::string directory, uint64_t free_min, uint64_t ballast,
                       observability::Log& log, std::function<uint64_t()> owed, MergeRoom* merges)
    : directory_(std::move(directory)),
      ballast_path_(BallastOf(directory_)),
      free_min_(free_min),
      ballast_bytes_(ballast),
      owed_(std::move(owed)),
      merges_(merges),
      log_(log) {
  if (merges_ != nullptr) merges_->Watch();
  News news;
  {
    MutexLock lock(mutex_);
    struct stat found;
    has_ballast_ = stat(ballast_path_.c_str(), &found) == 0;
    // Of another size, or cut short by a crash while it was made: made anew.
    if (has_ballast_ && (static_cast<uint64_t>(found.st_size) != ballast_bytes_)) {
      RemoveAll(ballast_path_);
      has_ballast_ = false;
    }
    news = LookNow(0);
  }
  Tell(news);
}

SpaceWatch::~SpaceWatch() {
  if (merges_ != nullptr) merges_->Unwatch();
}

void SpaceWatch::Look(uint64_t about_to_write) {
  News news;
  {
    MutexLock lock(mutex_);
    written_ += about_to_write;
    const uint64_t above = free_bytes() - std::min(free_bytes(), watermark());
    // What is written stands in the log, and later in a table besides.
    if (clock_.Now() - looked_ < kInterval && written_ * 4 < above) return;
    news = LookNow(about_to_write);
  }
  Tell(news);
}

SpaceWatch::News SpaceWatch::LookNow(uint64_t about_to_write) {
  looked_ = clock_.Now();
  written_ = 0;
  struct statvfs system;
  if (statvfs(directory_.c_str(), &system) != 0) return News::kNone;
  uint64_t free = system.f_bavail * system.f_frsize;
  const uint64_t watermark = WatermarkOf(system, free_min_);
  const uint64_t reserve = watermark / 4;
  // What waits in memory is to have its room besides, and of merges what exceeds that beneath the
  // watermark.
  const uint64_t in_memory = owed_ ? owed_() : 0;
  const uint64_t merging = merges_ != nullptr ? merges_->owed() : 0;
  const uint64_t needed = watermark + in_memory + merging - std::min(merging, watermark - reserve);
  watermark_.store(needed, std::memory_order_relaxed);
  if (has_ballast_ && free < reserve) {
    // Its blocks are given back at once.
    RemoveAll(ballast_path_);
    has_ballast_ = false;
    free += ballast_bytes_;
  } else if (!has_ballast_ && ballast_bytes_ != 0 && free > needed + 2 * ballast_bytes_ &&
             MakeBallast()) {
    has_ballast_ = true;
    free -= ballast_bytes_;
  }
  free_.store(free, std::memory_order_relaxed);
  if (merges_ != nullptr) merges_->Allow(free - std::min(free, in_memory + reserve));
  // Also full: the group that is to be written now would push through the watermark. Once full, a
  // little more has to be free: otherwise it would be full and not full in turns, and say so.
  const uint64_t slack = this->full() ? watermark / 16 : 0;
  const bool full = free < needed + std::max(about_to_write, slack);
  resumes_at_.store(needed + slack, std::memory_order_relaxed);
  const bool was_full = full_.exchange(full, std::memory_order_relaxed);
  if (!full) return was_full ? News::kRoom : News::kNone;
  if (was_full && looked_ < remind_at_) return News::kNone;
  remind_at_ = looked_ + (was_full ? kReminders : kFirstReminder);
  return was_full ? News::kStillFull : News::kFull;
}

void SpaceWatch::Tell(News news) {
  if (news == News::kFull) {
    log_.Error(
        "the store's disk is full: publishes to persistent topics are refused (STORE_FULL) until "
        "there is space again; free some space, or reduce retention",
        {{"directory", directory_}, {"free_bytes", free_bytes()}, {"free_bytes_min", watermark()}});
  } else if (news == News::kStillFull) {
    log_.Warn("publishes are still refused (STORE_FULL), because less space is free than needed",
              {{"directory", directory_},
               {"free_bytes", free_bytes()},
               {"needed_bytes", resumes_at_.load(std::memory_order_relaxed)},
               {"unflushed_bytes", owed_ ? owed_() : 0},
               {"compacting_bytes", merges_ != nullptr ? merges_->owed() : 0}});
  } else if (news == News::kRoom) {
    log_.Info("disk space recovered; accepting publishes to persistent topics",
              {{"directory", directory_}, {"free_bytes", free_bytes()}});
  }
}

bool SpaceWatch::MakeBallast() {
  CheckPaths();
  const int fd = open(ballast_path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return false;
  const bool made = posix_fallocate(fd, 0, static_cast<off_t>(ballast_bytes_)) == 0;
  close(fd);
  if (!made) RemoveAll(ballast_path_);
  return made;
}

}  // namespace belfry::store
