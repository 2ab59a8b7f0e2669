// SPDX-License-Identifier: Apache-2.0
//
// A reader of a replay run: one subscription with a start, its client's memory of positions, and
// the frames on their way to it. It checks each frame against what it has had before.
//
// Threads: Confined to its run. Ownership: of its session, while attended.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/core/broker.h"
#include "broker/core/session/session.h"
#include "broker/core/session/session_sink.h"
#include "tests/sim/replay_mirror.h"
#include "tests/sim/replay_truth.h"

namespace belfry::sim {

class ReplayReader final : public core::SessionSink {
 public:
  struct LogState {
    core::Epoch epoch = 0;
    core::Offset floor = 0;
    core::Offset head = 0;
  };
  // What the log has of a topic now; epoch 0: nothing.
  using LookUp = std::function<LogState(const std::string&)>;

  ReplayReader(size_t number, ReplayTruth& truth, LookUp look_up, std::vector<std::string> topics,
               FilterView filter, core::ReplayStart::At at, uint64_t value, size_t pipe_frames,
               std::string key = "");
  ~ReplayReader() override;

  // For a reader that begins with the state, before it opens.
  void KeepMirror(const ReplayValues& values) { mirror_.emplace(truth_, values); }
  // A new session here; for the first time with its start, then from its positions.
  void Open(core::Broker& broker);
  // The connection breaks: what is on its way is lost.
  void Break();
  bool attended() const { return session_ != nullptr; }
  // Comes back to its parked session. False: it cannot be resumed.
  bool Resume();
  // Takes so many frames of those that are there.
  void Take(size_t frames);
  void set_stalled(bool stalled);
  void Shed() {
    if (session_ != nullptr) session_->ShedHalf();
  }
  // The log of this topic is about to be replaced.
  void OnReplacing(const std::string& topic) {
    if (!confirmed_once_) replaced_early_.emplace(topic, look_up_(topic).epoch);
  }
  // At the end, when everything has come: nothing is missing.
  void CheckComplete();

  uint64_t delivered() const { return delivered_; }
  uint64_t chunks() const { return chunks_; }
  uint64_t gaps() const { return gaps_; }
  uint64_t resets() const { return resets_; }
  uint64_t comparisons() const { return mirror_ ? mirror_->comparisons() : 0; }

  // core::SessionSink
  bool writable() const override { return !stalled_ && frames_.size() < pipe_frames_; }
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override;
  void SendPublishResults(const core::PublishResults&) override {}
  void SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) override;
  void SendChunk(uint32_t lane, const Ref<const core::RecordBatch>& chunk) override;
  void SendAttached(uint32_t lane, const core::TopicAttached& attached) override;
  void SendGap(uint32_t lane, const core::Gap& gap) override;
  void SendHeartbeat() override {}
  void SendGoAway(ErrorCode, uint32_t) override {}
  void SendNotice(ErrorCode code, uint32_t) override;
  void Close(ErrorCode) override {}

 private:
  struct Topic {
    core::Epoch epoch = 0;
    core::Offset expected = 0;
    // In this session.
    bool attached = false;
    bool reset_told = false;
    // Where it began, and what it had of this log.
    core::Offset begin = 0;
    // The values before this offset are still coming. 0: all have come.
    core::Offset values_end = 0;
    std::set<core::Offset> had{};
    std::map<std::string, core::Offset> latest{};
  };

  void OnAttached(const core::TopicAttached& attached);
  void OnMessage(std::string_view bytes, const core::Position& at);
  void OnGap(const core::Gap& gap);
  // It does not get all messages of a log.
  bool selects() const { return !key_.empty() || at_ == core::ReplayStart::At::kState; }
  // Whether a gap in this log may begin at `from`.
  bool Follows(const Topic& topic, core::Epoch epoch, core::Offset from) const {
    return epoch == topic.epoch && (from == topic.expected || (selects() && from > topic.expected));
  }
  void CheckSelected(const std::string& name, const Topic& topic, const LogState& now);
  void Fail(const std::string& what);
  void CheckBeginning(const core::TopicAttached& attached);
  // The first offset of this log of which the subscription owes a message or a gap; none: its start
  // says so by a number.
  std::optional<core::Offset> Promised(const std::string& topic, core::Epoch epoch) const;
  std::map<std::string, LogState> LogsNow() const;

  const size_t number_;
  ReplayTruth& truth_;
  const LookUp look_up_;
  // All of the run.
  const std::vector<std::string> names_;
  const FilterView filter_;
  const core::ReplayStart::At at_;
  const uint64_t value_;
  const size_t pipe_frames_;
  // The one that it wants; empty: all.
  const std::string key_;
  const std::string token_;

  core::Broker* broker_ = nullptr;
  std::unique_ptr<core::Session> session_;
  core::SessionId session_id_ = 0;
  std::deque<std::function<void()>> frames_;
  uint64_t taken_ = 0;
  bool stalled_ = false;

  bool confirmed_once_ = false;
  // The subscription was made again, from its positions.
  bool resumed_ = false;
  bool confirmed_ = false;
  std::vector<core::StorePosition> as_of_;
  std::map<std::string, Topic> topics_;
  // When it subscribed with its start, and when that was confirmed; and topics of which it was told
  // that something may have been removed before they began.
  std::map<std::string, LogState> at_open_;
  std::map<std::string, LogState> at_result_;
  // Logs that were gone before it was confirmed.
  std::set<std::pair<std::string, core::Epoch>> replaced_early_;
  std::set<std::string> unknown_gaps_;
  std::optional<ReplayMirror> mirror_;
  uint64_t delivered_ = 0;
  uint64_t chunks_ = 0;
  uint64_t gaps_ = 0;
  uint64_t resets_ = 0;
};

}  // namespace belfry::sim
