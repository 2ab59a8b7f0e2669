// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/admin/overview_board.h"

#include <algorithm>
#include <utility>

#include "broker/frontend/admin/cluster_status.h"
#include "broker/frontend/admin/node_status.h"
#include "common/duration.h"

namespace belfry::frontend::admin {
namespace {

constexpr Duration kPeriod = std::chrono::seconds(1);
// Beyond so many topics a gathering takes milliseconds.
constexpr uint64_t kManyTopics = 2000;
// Lists that have been due for longer were not made for somebody who keeps looking.
constexpr Duration kOverdueMax = std::chrono::seconds(5);

}  // namespace

v1::Overview OverviewBoard::Look() {
  Refresh();
  {
    MutexLock lock(mutex_);
    while (gathering_ && waiting_clock_.Now() < patient_until_) {
      const Instant until = patient_until_;  // the wait reads it after it has unlocked
      gathered_.wait_until(lock, until);
    }
  }
  return Compose();
}

void OverviewBoard::Ask(Answer answer) {
  Refresh();
  {
    MutexLock lock(mutex_);
    if (gathering_ && waiting_clock_.Now() < patient_until_) {
      return waiting_.push_back(std::move(answer));
    }
  }
  answer(Compose());
}

v1::Overview OverviewBoard::Compose() {
  std::shared_ptr<const v1::Overview> lists;
  Instant made;
  {
    MutexLock lock(mutex_);
    lists = lists_;
    made = lists_made_;
  }
  v1::Overview overview;
  if (lists != nullptr) {
    overview = *lists;
    overview.set_lists_age_ms(ToMilliseconds(sources_.clock->Now() - made));
  }
  if (!sources_.brokers.empty() && sources_.node().partitioned)
    overview.set_replay_incomplete(true);
  overview.set_time_unix_ms(sources_.clock->WallUnixMicros() / 1000);
  *overview.mutable_node() = NodeStatusOf(sources_);
  overview.mutable_nodes()->Swap(NodesOf(sources_).mutable_nodes());
  if (sources_.history != nullptr) {
    *overview.mutable_history() = sources_.history->Report(sources_.started_at);
  }
  return overview;
}

void OverviewBoard::Stop() {
  MutexLock lock(mutex_);
  stopped_ = true;
  while (gathering_) gathered_.wait(lock);
}

void OverviewBoard::Refresh() {
  {
    MutexLock lock(mutex_);
    const Instant now = sources_.clock->Now();
    if (stopped_ || gathering_ || now < due_) return;
    gathering_ = true;
    began_ = now;
    const bool is_long = lists_ != nullptr && now < due_ + kOverdueMax &&
                         lists_->topics_total() + lists_->replay_topics_total() > kManyTopics;
    patient_until_ = is_long ? Instant::min() : waiting_clock_.Now() + patience_;
  }
  gather_(sources_, [this](v1::Overview lists) { OnGathered(std::move(lists)); });
}

void OverviewBoard::OnGathered(v1::Overview lists) {
  auto shared = std::make_shared<const v1::Overview>(std::move(lists));
  const Instant now = sources_.clock->Now();
  std::vector<Answer> waiting;
  {
    MutexLock lock(mutex_);
    lists_ = std::move(shared);
    lists_made_ = now;
    due_ = began_ + std::max(kPeriod, (now - began_) * share_);
    // From now on nobody waits any more.
    patient_until_ = Instant::min();
    waiting.swap(waiting_);
  }
  for (const Answer& answer : waiting) answer(Compose());
  // Last, see Stop.
  MutexLock lock(mutex_);
  gathering_ = false;
  gathered_.notify_all();
}

}  // namespace belfry::frontend::admin
