// SPDX-License-Identifier: Apache-2.0
#include "cli/top/top_feed.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "cli/connection/admin_problem.h"
#include "common/check.h"

namespace belfry::cli {
namespace {

// A broker that does not answer in this time counts as away.
constexpr Duration kPatience = std::chrono::seconds(2);

std::string ProblemOf(const Status& status) {
  if (status.ok()) return "";
  if (!IsNoResponse(status)) return MessageOf(status);
  return fmt::format("no response ({})", MessageOf(status));
}

}  // namespace

TopFeed::TopFeed(std::unique_ptr<Admin> admin, Duration interval, bool cluster)
    : admin_(std::move(admin)), interval_(interval) {
  view_.cluster = cluster;
}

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
  auto overview = view.cluster ? admin_->GetClusterOverview(patience, &look.server)
                               : admin_->GetOverview(patience, &look.server);
  if (!overview.ok()) return overview.status();
  look.answered = clock_.Now();
  view.lost_per_s = view.cpu_percent = std::nullopt;
  const auto add = [](std::optional<double>& sum, std::optional<double> rate) {
    if (rate) sum = sum.value_or(0) + *rate;
  };
  std::map<std::string, NodeLook> looks;
  for (const v1::NodeStatus& node : NodesOf(*overview, view.cluster)) {
    NodeLook& now = looks[node.node_id()] = look;
    now.node = node;
    // Other nodes have told their figures a moment ago, so their own clocks count.
    if (view.cluster)
      now.asked = now.answered = Instant(std::chrono::milliseconds(node.uptime_ms()));
    const auto before = last_.find(node.node_id());
    if (before == last_.end()) continue;
    add(view.lost_per_s, LostPerSecond(before->second, now));
    add(view.cpu_percent, CpuPercent(before->second, now));
  }
  view.server = look.server;
  view.overview = *std::move(overview);
  last_ = std::move(looks);
  return Status();
}

}  // namespace belfry::cli
