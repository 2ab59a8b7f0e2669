// SPDX-License-Identifier: Apache-2.0
#include "cli/top_feed.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/check.h"

namespace belfry::cli {
namespace {

// A broker that does not answer in this time counts as away.
constexpr Duration kPatience = std::chrono::seconds(2);

std::string ProblemOf(const Status& status) {
  if (status.ok()) return "";
  const bool silent =
      status.code() == StatusCode::kUnavailable || status.code() == StatusCode::kDeadlineExceeded;
  return silent ? fmt::format("no response ({})", MessageOf(status)) : MessageOf(status);
}

}  // namespace

TopFeed::TopFeed(std::unique_ptr<Admin> admin, Duration interval)
    : admin_(std::move(admin)), interval_(interval) {}

TopFeed::~TopFeed() {
  {
    const MutexLock lock(mutex_);
    stopped_ = true;
    changed_.notify_one();
  }
  admin_->Cancel();
  if (thread_.joinable()) thread_.join();
}

void TopFeed::Start(Duration first_patience, std::function<void()> on_look) {
  on_look_ = std::move(on_look);
  thread_ = std::thread([this, first_patience] { Run(first_patience); });
}

TopFeed::Seen TopFeed::Take() {
  const MutexLock lock(mutex_);
  BELFRY_CHECK(seen_);
  changed_.notify_one();
  return *std::exchange(seen_, std::nullopt);
}

bool TopFeed::Rest(Instant due) {
  MutexLock lock(mutex_);
  while (!stopped_ && seen_) changed_.wait(lock);
  while (!stopped_ && clock_.Now() < due) changed_.wait_until(lock, due);
  return !stopped_;
}

void TopFeed::Run(Duration first_patience) {
  Instant due = clock_.Now();
  Duration patience = first_patience;
  do {
    due = std::max(due + interval_, clock_.Now());
    const Status status = Look(patience, view_);
    view_.problem = ProblemOf(status);
    {
      const MutexLock lock(mutex_);
      seen_ = {status, view_};
    }
    on_look_();
    patience = kPatience;
  } while (Rest(due));
}

Status TopFeed::Look(Duration patience, TopView& view) {
  view.time_unix_us = clock_.WallUnixMicros();
  NodeLook look;
  look.asked = clock_.Now();
  auto overview = admin_->GetOverview(patience, &look.server);
  if (!overview.ok()) return overview.status();
  look.answered = clock_.Now();
  look.node = overview->node();
  view.lost_per_s = last_ ? LostPerSecond(*last_, look) : std::nullopt;
  view.cpu_percent = last_ ? CpuPercent(*last_, look) : std::nullopt;
  view.server = look.server;
  view.overview = *std::move(overview);
  last_ = std::move(look);
  return Status();
}

}  // namespace belfry::cli
