// SPDX-License-Identifier: Apache-2.0
//
// The readers of resuming_reader.h that have a session: client libraries and pages.
#include <fmt/format.h>

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/frontend/web/stream_position.h"
#include "broker/groups/internal_sink.h"
#include "common/check.h"
#include "tests/sim/resume/resuming_reader.h"

namespace belfry::sim {
namespace {

using At = core::ReplayStart::At;

// One subscription, and the frames that are on their way to the client.
class SessionReader : public ResumingReader, private groups::InternalSink {
 public:
  SessionReader(PublishHistory& history, LossLedger::Reader reader, Prng& random)
      : ResumingReader(history, std::move(reader)), random_(random) {}

  void Step(size_t items) override {
    is_between_topics_ = false;
    for (; items > 0 && !frames_.empty() && !is_between_topics_; --items, frames_.pop_front()) {
      frames_.front()();
    }
    if (is_refused_) return Leave();
    if (random_.OneIn(50)) session_->ShedHalf();
    session_->Touch();
  }
  bool is_settled() const override { return caught_up_ && frames_.empty(); }
  bool is_between_topics() const override { return is_between_topics_; }

 protected:
  core::ReplayStart FirstStart() const {
    return {.at = ledger_.reader().from_earliest ? At::kEarliest : At::kNow};
  }
  core::Session& session() { return *session_; }

  virtual core::ReplayStart NextStart() = 0;
  virtual void OnResult(const core::SubscribeResult& result) = 0;
  virtual void OnAttached(uint32_t lane, const core::TopicAttached& attached) = 0;
  virtual void OnMessage(uint32_t lane, const std::string& topic, const core::Position& at) = 0;
  virtual void OnGap(uint32_t lane, const core::Gap& gap) = 0;

 private:
  void Begin() override {
    caught_up_ = is_refused_ = false;
    session_ = broker()->OpenInternal(*this, {.client_id = ledger_.reader().name});
    core::ReplayStart start = NextStart();
    start.wants_caught_up = true;
    session_->SubscribeReplay(0, ledger_.reader().filter, core::OverflowPolicy::kDropOldest, start);
  }
  void End() override {
    session_.reset();
    frames_.clear();
  }
  void Take(uint32_t lane, std::string_view record, const core::Position& at) {
    wire::MessageView message;
    BELFRY_CHECK(wire::MessageView::Parse(record, &message));
    frames_.emplace_back([this, lane, at, topic = std::string(message.topic),
                          payload = std::string(message.payload)] {
      ledger_.OnMessage(payload);
      OnMessage(lane, topic, at);
    });
  }

  bool writable() const override { return frames_.size() < 3; }
  void OnRecord(Ref<const core::Record> /*record*/) override {}
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override {
    frames_.emplace_back([this, result = results.back()] {
      is_refused_ = result.error != ErrorCode::kNone;
      if (result.error == ErrorCode::kBadPosition) {
        history_.Fail(fmt::format("L3: the position of {} is refused", ledger_.reader().name));
      }
      if (is_refused_) return;
      ledger_.OnConfirmed();
      OnResult(result);
    });
  }
  void SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) override {
    core::ForEachRecord(parcels, [&](const core::Record& record) {
      Take(lane, record.bytes(), record.position());
    });
  }
  void SendChunk(uint32_t lane, const Ref<const core::RecordBatch>& chunk) override {
    core::Position at = {chunk->topic().epoch(), chunk->base()};
    core::ForEachFramedRecord(chunk->bytes(), [&](std::string_view record) {
      Take(lane, record, at);
      ++at.offset;
      return true;
    });
  }
  void SendAttached(uint32_t lane, const core::TopicAttached& attached) override {
    frames_.emplace_back([this, lane, attached] {
      if (attached.checkpoint != nullptr) {
        history_.Note(fmt::format("{} gets a checkpoint that drops {} topics",
                                  ledger_.reader().name, attached.checkpoint->forgotten.size()));
        is_between_topics_ = attached.checkpoint->below != 0;
        if (attached.checkpoint->advances) ledger_.OnCheckpoint();
      } else if (attached.verdict == core::Verdict::kReset && attached.next.epoch == 0) {
        ledger_.OnPositionReset();
      }
      if (attached.checkpoint != nullptr && attached.checkpoint->below == 0 &&
          !attached.checkpoint->advances) {
        ledger_.OnOffsetsDropped();
      }
      caught_up_ = caught_up_ || attached.caught_up;
      if (!attached.caught_up) OnAttached(lane, attached);
    });
  }
  void SendGap(uint32_t lane, const core::Gap& gap) override {
    // Those of live lanes concern topics without replay.
    if (lane < core::kLiveLanes) return;
    frames_.emplace_back([this, lane, gap] {
      ledger_.OnGap(gap);
      OnGap(lane, gap);
    });
  }

  Prng& random_;
  std::deque<std::function<void()>> frames_;
  bool caught_up_ = false;
  bool is_refused_ = false;
  bool is_between_topics_ = false;
  std::unique_ptr<core::Session> session_;
};

class LibraryReader final : public SessionReader {
 public:
  using SessionReader::SessionReader;

 private:
  core::ReplayStart NextStart() override {
    core::ReplayStart start = FirstStart();
    if (as_of_) {
      start = {.at = At::kResume,
               .others_from_earliest = ledger_.reader().from_earliest,
               .others_after = *as_of_};
      for (const auto& [topic, next] : topics_) start.topics.push_back({topic, next});
    }
    start.checkpoints = ledger_.reader().takes_checkpoints;
    return start;
  }
  void OnResult(const core::SubscribeResult& result) override { as_of_ = result.as_of; }
  void OnAttached(uint32_t /*lane*/, const core::TopicAttached& attached) override {
    if (const auto& checkpoint = attached.checkpoint) {
      as_of_ = checkpoint->as_of;
      for (const std::string& topic : checkpoint->forgotten) topics_.erase(topic);
    } else if (attached.next.epoch == 0) {
      topics_.erase(attached.topic);
    } else {
      topics_[attached.topic] = attached.next;
    }
  }
  void OnMessage(uint32_t /*lane*/, const std::string& topic, const core::Position& at) override {
    if (std::exchange(topics_[topic], {at.epoch, at.offset + 1}) == at) return;
    history_.Fail(fmt::format("L1: {} gets offset {} of {} out of turn", ledger_.reader().name,
                              at.offset, topic));
  }
  void OnGap(uint32_t /*lane*/, const core::Gap& gap) override {
    for (const core::TopicGap& lost : gap.topics) {
      const auto known = topics_.find(lost.topic);
      if (known == topics_.end() || known->second.epoch != lost.epoch) continue;
      known->second.offset = std::max(known->second.offset, lost.to);
    }
  }

  // None: no subscription has been confirmed yet.
  std::optional<std::vector<core::StorePosition>> as_of_;
  std::map<std::string, core::Position> topics_;
};

class PageReader final : public SessionReader {
 public:
  PageReader(PublishHistory& history, LossLedger::Reader reader, Prng& random)
      : SessionReader(history, std::move(reader), random),
        // The short ID has room for the stores of one node, and for about two topics. Those of
        // a cluster do not fit.
        id_bytes_max_(random.OneIn(2) ? frontend::web::kIdBytesMax : 150) {}

 private:
  core::ReplayStart NextStart() override {
    const std::vector<Filter> filters = {ledger_.reader().filter};
    std::optional<core::ReplayStart> start = FirstStart();
    if (!id_.empty()) {
      const auto resume = frontend::web::ParseStreamId(id_, filters);
      BELFRY_CHECK(resume && !resume->has_hole && resume->starts.front());
      start = resume->starts.front();
      if (start->at == At::kTime) ledger_.OnResumesByTime();
    }
    frontend::web::AskForCheckpoints(filters.front(), *start);
    position_.emplace(filters, id_bytes_max_);
    position_->OnStart(0, start, broker()->WallUnixMicros());
    return *start;
  }
  void OnResult(const core::SubscribeResult& result) override {
    position_->OnResult(result);
    TakeId();
  }
  void OnAttached(uint32_t lane, const core::TopicAttached& attached) override {
    position_->OnAttached(lane, attached);
    TakeId();
  }
  void OnMessage(uint32_t lane, const std::string& topic, const core::Position& at) override {
    position_->OnMessage(lane, topic, at);
    TakeId();
  }
  void OnGap(uint32_t lane, const core::Gap& gap) override { position_->OnGap(lane, gap); }
  void TakeId() {
    id_ = position_->Id();
    if (!position_->TakeWishForCheckpoint()) return;
    ledger_.OnOffsetsDropped();
    session().HurryCheckpoints();
  }

  const size_t id_bytes_max_;
  std::optional<frontend::web::StreamPosition> position_;
  std::string id_;
};

}  // namespace

std::unique_ptr<ResumingReader> MakeLibraryReader(PublishHistory& history,
                                                  LossLedger::Reader reader, Prng& random) {
  return std::make_unique<LibraryReader>(history, std::move(reader), random);
}

std::unique_ptr<ResumingReader> MakePageReader(PublishHistory& history, LossLedger::Reader reader,
                                               Prng& random) {
  return std::make_unique<PageReader>(history, std::move(reader), random);
}

}  // namespace belfry::sim
