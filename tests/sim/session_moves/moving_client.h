// SPDX-License-Identifier: Apache-2.0
//
// A client process with a library, and its connection. After GoAway it says Goodbye,
// dials the first target, sends its token and frame count, and subscribes again; it drops the
// messages of subscriptions that are not confirmed. At the broker's end, the connection does what
// frontend/grpc/session_stream.cc does.
//
// Frames travel only when the simulation says so.
//
// Threads: Confined.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/prng.h"
#include "tests/sim/session_moves/live_truth.h"
#include "tests/support/hand_driven_cluster.h"

namespace belfry::sim {

class MovingClient final : private core::SessionSink {
 public:
  MovingClient(test::HandDrivenCluster& cluster, LiveTruth& truth, Prng& random, std::string name)
      : cluster_(cluster), truth_(truth), random_(random), name_(std::move(name)) {}

  const std::string& name() const { return name_; }
  // Empty: it has no connection.
  const std::string& node_id() const { return node_id_; }
  // It is connected, all its subscriptions are confirmed, and no frame is under way.
  bool is_idle() const;

  // ---- the application

  uint32_t Subscribe(Filter filter, core::OverflowPolicy policy);
  void Unsubscribe(uint32_t id);
  // Does nothing unless the client is connected and stays.
  void Publish(const std::string& topic);
  void CheckEnd();

  // ---- the network

  // The node of the next connection, unless a GoAway names another.
  void Prefer(std::string node_id) { preferred_ = std::move(node_id); }
  // The next GoAway's target is not dialled, or the next GoAway is ignored.
  void MissTarget() { misses_target_ = true; }
  void IgnoreGoAway() { ignores_go_away_ = true; }
  // The connection breaks when the next GoAway is sent, and the client happens to dial its target.
  void LoseLastFrames() { loses_last_frames_ = true; }
  // False: once away, the client stays away.
  void set_dials(bool dials) { dials_ = dials; }
  // Each passes one frame, or dials. False: there was nothing to do.
  bool StepUp();
  bool StepDown();
  // The connection ends, and the frames under way are lost. `parks`: the session may wait.
  void Break(bool parks);

 private:
  struct Wanted {
    LiveTruth::Reader reader;
    core::OverflowPolicy policy;
    // In this session.
    bool is_confirmed = false;
    // The number of the session that has confirmed it first.
    uint64_t since = 0;
    bool is_owed_gap = false;
  };
  enum class Phase : uint8_t { kAway, kOpening, kLive, kLeaving };
  // Frames are what their receiver does with them.
  using Frame = std::function<void()>;

  // The library's end.
  bool Dial();
  void OnWelcome(bool is_resumed, std::string token);
  void SendSubscribe(uint32_t id);
  void OnSubscribed(uint32_t id);
  void OnMessage(uint32_t lane, const LiveTruth::Message& message);
  void OnGap(uint32_t lane, const core::Gap& gap);
  void OnGoAway(const std::string& address);
  void PreferAddress(const std::string& address);
  void OnEnd();

  // The broker's end.
  void OnHello(const std::string& token, uint64_t frames);
  void SendNumbered(Frame frame);
  bool writable() const override { return down_.size() < kWindow; }
  void SendSubscribeResults(std::span<const core::SubscribeResult> results) override;
  void SendPublishResults(const core::PublishResults&) override {
    SendNumbered([] {});
  }
  void SendDeliver(uint32_t lane, std::span<const core::Parcel> parcels) override;
  void SendChunk(uint32_t, const Ref<const core::RecordBatch>&) override {
    SendNumbered([] {});
  }
  void SendAttached(uint32_t, const core::TopicAttached&) override {
    SendNumbered([] {});
  }
  void SendGap(uint32_t lane, const core::Gap& gap) override;
  void SendHeartbeat() override {}
  void SendGoAway(ErrorCode reason, uint32_t) override { SendAwayTo(reason, ""); }
  void SendAwayTo(ErrorCode reason, const std::string& address) override;
  void SendNotice(ErrorCode, uint32_t) override {}
  void Close(ErrorCode) override;

  static constexpr size_t kWindow = 3;

  test::HandDrivenCluster& cluster_;
  LiveTruth& truth_;
  Prng& random_;
  const std::string name_;

  Phase phase_ = Phase::kAway;
  std::map<uint32_t, Wanted> wanted_;
  uint32_t last_id_ = 0;
  std::string token_;
  uint64_t frames_ = 0;
  uint64_t sessions_ = 0;
  uint64_t sequence_ = 0;
  std::string preferred_;
  bool misses_target_ = false;
  bool ignores_go_away_ = false;
  bool loses_last_frames_ = false;
  bool dials_ = true;

  std::string node_id_;
  std::deque<Frame> up_;
  std::deque<Frame> down_;

  core::Broker* broker_ = nullptr;
  uint64_t tokens_ = 0;
  std::shared_ptr<std::function<void()>> on_release_;
  std::unique_ptr<core::Session> session_;
};

}  // namespace belfry::sim
