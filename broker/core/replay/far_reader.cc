// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/far_reader.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace belfry::core {

struct FarReader::Range {
  Ref<const ReplayTopic> topic;
  Offset from = 0;
  Offset to = 0;
  // Set for a range that is read ahead.
  std::shared_ptr<void> room{};
  // The answer and the callback that takes it may arrive in either order.
  std::optional<ReadAnswer> answer{};
  std::function<void(ReadAnswer)> take{};
  // The end offset and the average message size of the answer's chunk.
  Offset end = 0;
  size_t message_bytes = 0;

  void PassOn() {
    if (!answer || !take) return;
    if (const Ref<const RecordBatch>& chunk = answer->chunk) {
      end = chunk->end();
      message_bytes = chunk->bytes().size() / chunk->count() + 1;
    }
    room.reset();
    std::exchange(take, nullptr)(*std::exchange(answer, std::nullopt));
  }
};

void FarReader::Read(const ReadRequest& request, std::function<void(ReadAnswer)> done) {
  const Offset stride = StrideFor(request);
  const Offset end = std::min(request.to, request.topic->head());
  const auto is_of_topic = [&] {
    return !ahead_.empty() && ahead_.front()->topic.get() == request.topic.get();
  };
  while (is_of_topic() && ahead_.front()->from < request.from) ahead_.pop_front();
  if (stride != 0 && !is_of_topic()) ahead_.clear();

  if (is_of_topic() && ahead_.front()->from == request.from) {
    current_ = std::move(ahead_.front());
    ahead_.pop_front();
    current_->take = [&gate = gate_, request, done = std::move(done)](ReadAnswer answer) {
      const bool is_plain =
          answer.error == ErrorCode::kNone && answer.chunk && answer.chunk->base() == request.from;
      is_plain ? done(std::move(answer)) : gate.Read(request, done);
    };
  } else {
    Offset to = request.to;
    if (is_of_topic()) {
      to = std::min(to, ahead_.front()->from);
    } else if (stride != 0 && request.from + stride < end && gate_.HasRoomAhead()) {
      to = request.from + stride;
    }
    current_ = Start(request, request.from, to);
    current_->take = std::move(done);
  }

  Offset from = ahead_.empty() ? current_->to : ahead_.back()->to;
  while (stride != 0 && from < end && ahead_.size() < kAheadMax && gate_.HasRoomAhead()) {
    const Offset to = std::min(from + stride, end);
    ahead_.push_back(Start(request, std::exchange(from, to), to));
    ahead_.back()->room = gate_.TakeRoomAhead();
  }
  current_->PassOn();
}

Offset FarReader::StrideFor(const ReadRequest& request) const {
  const bool follows = current_ != nullptr && current_->message_bytes != 0 &&
                       current_->topic.get() == request.topic.get() &&
                       current_->end == request.from;
  // A range that overflows its chunk costs another round trip.
  return follows ? std::max<Offset>(request.bytes_max / 8 * 7 / current_->message_bytes, 1) : 0;
}

std::shared_ptr<FarReader::Range> FarReader::Start(const ReadRequest& request, Offset from,
                                                   Offset to) {
  auto range = std::make_shared<Range>(Range{.topic = request.topic, .from = from, .to = to});
  ReadRequest part = request;
  part.from = from;
  part.to = to;
  gate_.ReadToReactor(std::move(part), [range](ReadAnswer answer) {
    range->answer = std::move(answer);
    range->PassOn();
  });
  return range;
}

}  // namespace belfry::core
