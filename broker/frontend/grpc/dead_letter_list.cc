// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/dead_letter_list.h"

#include <fmt/format.h>

#include <utility>

#include "broker/api/messages.h"
#include "broker/frontend/grpc/convert.h"
#include "broker/frontend/grpc/group_calls.h"
#include "broker/groups/dead_letter.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {

DeadLetterList::DeadLetterList(const ServiceContext& context,
                               const v1::ListDeadLettersRequest& request, rpc::Call& call)
    : call_(call), caller_(context.CallerOf(call)), next_(request.from_offset()) {
  v1::GroupRequest show;
  show.set_kind(v1::GroupRequest::KIND_SHOW);
  show.set_group(request.group());
  show.set_list_letters(true);
  group_call_.emplace(caller_, std::move(show), Duration(0),
                      [this](const v1::GroupReply& reply) { OnReply(reply); });
}

void DeadLetterList::OnWritable() {
  if (history_ != nullptr) history_->ReadOn();
}

void DeadLetterList::OnClosed(const Status& /*how*/) {
  self_.reset();
  group_call_.reset();
  history_.reset();
}

void DeadLetterList::OnReply(const v1::GroupReply& reply) {
  if (const Status status = StatusOfReply(reply); !status.ok()) {
    return call_.Finish(status);
  }
  group_ = reply.status();
  if (!reply.has_waiting_letters()) {
    return call_.Finish(FailedPrecondition(
        fmt::format("{} cannot be read now; see belfry cluster", group_.settings().dead_letter())));
  }
  epoch_ = reply.waiting_letters().epoch();
  waiting_ = groups::OffsetRanges::Decode(reply.waiting_letters().ranges());
  waiting_.Remove(0, next_);
  ReadOn();
}

void DeadLetterList::ReadOn() {
  // To read past so many letters is cheaper than to begin again.
  constexpr core::Offset kSkippedMax = 256;
  auto range = waiting_.ranges().lower_bound(next_);
  if (range == waiting_.ranges().end()) return call_.Finish(Status());
  const core::Offset from = range->first;
  for (next_ = from; range != waiting_.ranges().end() && range->first - next_ <= kSkippedMax;) {
    next_ = (range++)->second;
  }
  auto history = caller_.Read(
      {.topic = group_.settings().dead_letter(),
       .start = {.at = core::ReplayStart::At::kOffset, .value = from, .skip_damaged = true},
       .to = next_},
      *this);
  if (!history.ok()) return call_.Finish(history.status());
  history_ = *std::move(history);
  history_->Begin();
}

void DeadLetterList::OnChunk(const Ref<const core::RecordBatch>& chunk) {
  // The topic may have been deleted since.
  if (chunk->topic().epoch() != epoch_ && !chunk->topic().EndOf(epoch_)) return;
  api::ForEachMessage(*chunk, [this](const wire::MessageView& letter, const core::Position& at) {
    if (at.offset < next_ && waiting_.Contains(at.offset) &&
        groups::IsDeadLetterOf(letter, group_.group(), group_.filter())) {
      rpc::WriteMessage(call_, groups::DescribeDeadLetter(letter, at));
    }
  });
}

void DeadLetterList::OnEnd(ErrorCode error) {
  if (error != ErrorCode::kNone) return call_.Finish(ToStatus(error));
  core::Broker& home = caller_.broker();
  // Not within the history that it replaces.
  home.node().control(home.self(), [weak = std::weak_ptr(self_)](core::Broker&) {
    if (const auto self = weak.lock()) (*self)->ReadOn();
  });
}

}  // namespace belfry::frontend::grpc
