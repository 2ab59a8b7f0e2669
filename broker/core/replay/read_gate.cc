// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/read_gate.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace belfry::core {
namespace {

size_t ExpectedMaxOf(const Node& node) {
  if (node.memory.limit() == 0) return SIZE_MAX;
  // An answer is in memory twice: as it was read, and encoded for its connection.
  return std::max<size_t>(node.memory.guaranteed() / 2 / node.interest.reactors(), 1 << 20);
}

size_t AverageMessageOf(const ReplayTopic& topic) {
  const Offset floor = topic.floor();
  const Offset head = topic.head();
  return head > floor ? topic.bytes() / (head - floor) : 0;
}

}  // namespace

ReadGate::ReadGate(const BrokerContext& context)
    : context_(context), expected_max_(ExpectedMaxOf(context.node)) {}

void ReadGate::Read(ReadRequest request, std::function<void(ReadAnswer)> done) {
  if (expected_max_ == SIZE_MAX) return ReadLog(std::move(request), std::move(done));
  const size_t expected =
      std::max({request.bytes_max, AverageMessageOf(*request.topic), recent_answer_});
  expected_ += expected;
  read_since_tick_ += expected;
  ReadLog(std::move(request), [this, control = context_.node.control, reactor = context_.self,
                               expected, done = std::move(done)](ReadAnswer answer) {
    const size_t bytes = answer.chunk ? answer.chunk->bytes().size() : 0;
    done(std::move(answer));
    control(reactor, [this, expected, bytes](Broker& /*broker*/) {
      expected_ -= expected;
      recent_answer_ = std::max(bytes, recent_answer_ / 2);
    });
  });
}

void ReadGate::ReadToReactor(ReadRequest request, std::function<void(ReadAnswer)> done) {
  Read(std::move(request), [control = context_.node.control, reactor = context_.self,
                            done = std::move(done)](ReadAnswer answer) {
    control(reactor, [done, answer = std::move(answer)](Broker& /*broker*/) mutable {
      done(std::move(answer));
    });
  });
}

bool ReadGate::HasRoomAhead() const {
  const auto with_next = static_cast<size_t>(reads_ahead_.use_count());
  return is_open() && !is_throttled_ && with_next * kFarReadBytes <= context_.pools.read_ahead / 2;
}

void ReadGate::EndTurn() {
  is_waking_ = true;
  for (; !waiting_.empty() && HasRoom(); waiting_.pop_front()) waiting_.front()();
  is_waking_ = false;
}

}  // namespace belfry::core
