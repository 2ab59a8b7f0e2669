// SPDX-License-Identifier: Apache-2.0
//
// What comes from the transport. Frames are decoded without the lock; the machine learns what
// concerns the session, the fan-out table what concerns subscriptions, in the order of the wire.
#include <optional>
#include <utility>
#include <vector>

#include "client-lib/src/client_core.h"
#include "client-lib/src/gap_convert.h"
#include "client-lib/src/make_error.h"
#include "client-lib/src/verdict_convert.h"

namespace belfry::client {

void ClientCore::OnReached(std::string address) {
  MutexLock lock(mutex_);
  machine_.OnReached(std::move(address));
}

void ClientCore::OnFrame(FrameBytes frame) {
  const size_t size = frame.bytes.size();
  ServerFrameHead head;
  bool sense = ReadServerFrameHead(frame.bytes, &head);
  if (sense && head.kind == ServerFrameKind::kDeliver) {
    if (OnDeliver(std::move(frame), head.body)) return;
    sense = false;
  }
  bool numbered = false;
  if (sense) {
    numbered = head.numbered();
    {
      MutexLock lock(mutex_);
      machine_.OnHeard(clock_->Now());
      // Numbered frames belong to a session, and there is none before Welcome.
      sense = !numbered || machine_.in_session();
    }
  }
  if (sense) {
    switch (head.kind) {
      case ServerFrameKind::kPublished:
        sense = OnPublished(head.body);
        break;
      case ServerFrameKind::kSubscribed:
        sense = OnSubscribed(head.body);
        break;
      case ServerFrameKind::kGap:
        sense = OnGap(head.body);
        break;
      case ServerFrameKind::kAttached:
        sense = OnAttached(head.body);
        break;
      case ServerFrameKind::kWelcome:
        sense = OnWelcome(head.body);
        break;
      default:
        sense = OnControl(head);
        break;
    }
  }
  if (sense) {
    CountReceived(size, numbered);
    return;
  }
  Work work;
  {
    MutexLock lock(mutex_);
    machine_.OnNonsense("the broker sent a frame that this client cannot read", &work.effects);
    Collect(&work);
  }
  Perform(work);
}

bool ClientCore::OnDeliver(FrameBytes frame, std::string_view body) {
  const size_t size = frame.bytes.size();
  const auto batch = ParseDeliver(std::move(frame), body);
  bool owes_ack = false;
  {
    const MutexLock lock(mutex_);
    machine_.OnHeard(clock_->Now());
    if (batch == nullptr || !machine_.in_session()) return false;
    traffic_.messages_received += batch->records.size();
    owes_ack = NoteReceived(size, /*numbered=*/true);
  }
  if (const auto full = fanout_.Deliver(batch)) GiveUpLane(full);
  if (owes_ack) SendWhatIsDue();
  return true;
}

bool ClientCore::NoteReceived(size_t bytes, bool numbered) {
  ++traffic_.frames_received;
  traffic_.bytes_received += bytes;
  return numbered && machine_.OnNumbered(bytes);
}

void ClientCore::CountReceived(size_t bytes, bool numbered) {
  {
    const MutexLock lock(mutex_);
    if (!NoteReceived(bytes, numbered) && numbered) return;
  }
  SendWhatIsDue();
}

void ClientCore::SendWhatIsDue() {
  Work work;
  {
    MutexLock lock(mutex_);
    Collect(&work);
  }
  Perform(work);
}

bool ClientCore::OnWelcome(std::string_view body) {
  v1::Welcome welcome;
  if (!ParseBody(body, &welcome)) return false;
  Work work;
  std::optional<bool> resumed;
  {
    MutexLock lock(mutex_);
    resumed = machine_.OnWelcome(welcome, clock_->Now(), &work.effects);
    if (resumed) {
      user_ = welcome.user();
      for (Alarms::Task& task : std::exchange(after_welcome_, {})) {
        alarms_.Set(clock_->Now(), std::move(task));
      }
    }
    Collect(&work);
  }
  // A second one would make the fan-out table wait for results that never come.
  if (resumed) {
    // Results of what Collect has just sent come through this same thread, after this.
    fanout_.OnSession(*resumed);
  }
  Perform(work);
  return resumed.has_value();
}

bool ClientCore::OnSubscribed(std::string_view body) {
  v1::SubscribeResults results;
  if (!ParseBody(body, &results)) return false;
  std::vector<const v1::SubscribeResult*> news;
  Work work;
  {
    MutexLock lock(mutex_);
    const Instant now = clock_->Now();
    for (const v1::SubscribeResult& result : results.results()) {
      if (machine_.OnSubscribeResult(result, now, &work.effects)) news.push_back(&result);
    }
    Collect(&work);
  }
  for (const v1::SubscribeResult* result : news) fanout_.OnResult(*result);
  Perform(work);
  return true;
}

bool ClientCore::OnGap(std::string_view body) {
  v1::Gap gap;
  if (!ParseBody(body, &gap)) return false;
  fanout_.OnGap(gap.lane(), GapFromWire(gap),
                {gap.subscriptions().begin(), gap.subscriptions().end()});
  return true;
}

bool ClientCore::OnAttached(std::string_view body) {
  v1::TopicAttached wire;
  if (!ParseBody(body, &wire)) return false;
  if (wire.caught_up() || wire.has_checkpoint()) {
    fanout_.OnLaneNews(wire);
    return true;
  }
  TopicAttached attached;
  attached.topic = wire.topic();
  attached.verdict = VerdictFromWire(wire.verdict());
  attached.next = Position{wire.next().epoch(), wire.next().offset()};
  attached.floor = wire.floor();
  attached.head = wire.head();
  if (wire.passed() && !wire.values_sent()) {
    fanout_.OnPassed(wire.lane(), attached.topic, attached.next);
    return true;
  }
  if (!wire.passed()) {
    if (const auto full = fanout_.OnAttached(wire.lane(), attached)) GiveUpLane(full);
  }
  if (wire.values_sent()) fanout_.OnValuesSent(wire.lane(), std::move(attached));
  return true;
}

bool ClientCore::OnPublished(std::string_view body) {
  if (!ParseBody(body, &published_)) return false;
  Work work;
  {
    MutexLock lock(mutex_);
    machine_.OnPublished(published_, &work.effects);
    Collect(&work);
  }
  constexpr int kKeptOutcomes = 4;
  if (published_.outcomes_size() > kKeptOutcomes) v1::PublishResults().Swap(&published_);
  Perform(work);
  return true;
}

bool ClientCore::OnControl(const ServerFrameHead& head) {
  v1::GoAway go_away;
  v1::Notice notice;
  v1::Heartbeat heartbeat;
  Work work;
  switch (head.kind) {
    case ServerFrameKind::kHeartbeat: {
      if (!ParseBody(head.body, &heartbeat)) return false;
      MutexLock lock(mutex_);
      machine_.OnHeartbeat(heartbeat, clock_->Now());
      return true;
    }
    case ServerFrameKind::kGoAway: {
      if (!ParseBody(head.body, &go_away)) return false;
      MutexLock lock(mutex_);
      machine_.OnGoAway(go_away, clock_->Now());
      Collect(&work);
      break;
    }
    case ServerFrameKind::kNotice: {
      if (!ParseBody(head.body, &notice)) return false;
      MutexLock lock(mutex_);
      machine_.OnNotice(notice, &work.effects);
      Collect(&work);
      break;
    }
    default:
      // What a newer broker says beside is not for us.
      return true;
  }
  Perform(work);
  return true;
}

void ClientCore::OnWriteDone(const Transport* here) {
  Work work;
  {
    MutexLock lock(mutex_);
    if (here != nullptr && here != transport_.get()) return;
    machine_.OnWriteDone(&work.effects);
    busy_at_ = clock_->Now();
    Collect(&work);
  }
  Perform(work);
}

void ClientCore::OnTransportClosed(Error reason) {
  fanout_.OnBreak();
  // The lane of kDisconnect was full, and that is what its subscriptions asked for.
  std::vector<uint32_t> ended;
  if (reason.code == Error::kSlowSubscriber) {
    ended = fanout_.RefuseAll(OverflowPolicy::kDisconnect, reason);
  }
  Work work;
  {
    MutexLock lock(mutex_);
    for (const uint32_t id : ended) machine_.subscriptions().Remove(id);
    transport_ = nullptr;
    machine_.OnClosed(std::move(reason), clock_->Now(), &work.effects);
    Collect(&work);
    changed_.notify_all();
  }
  Perform(work);
}

}  // namespace belfry::client
