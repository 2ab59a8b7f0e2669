// SPDX-License-Identifier: Apache-2.0
#include "broker/core/replay/last_messages.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/wire/message_view.h"

namespace belfry::core {
namespace {

// Window sizes, in messages. The search keeps the offsets of one window's matches.
constexpr Offset kFirstWindow = 64;
constexpr Offset kWindowMax = 1 << 16;
constexpr size_t kReadsPerProgress = 64;

class BackwardSearch : public std::enable_shared_from_this<BackwardSearch> {
 public:
  BackwardSearch(LastMessages wanted, std::function<void(ErrorCode, Offset)> done)
      : wanted_(std::move(wanted)),
        done_(std::move(done)),
        size_(std::clamp(wanted_.count, kFirstWindow, kWindowMax)),
        begin_(wanted_.before),
        oldest_(wanted_.before) {}

  void ReadWindow() {
    end_ = begin_;
    begin_ -= std::min(begin_, size_);
    size_ = std::min(2 * size_, kWindowMax);
    matches_.clear();
    Read(begin_);
  }

 private:
  void Read(Offset from) {
    if (wanted_.asker.expired()) return;
    ReadLog(
        {.topic = wanted_.topic, .from = from, .to = end_, .skip_damaged = wanted_.skip_damaged},
        [self = shared_from_this(), from](const ReadAnswer& answer) { self->Take(from, answer); });
  }

  void Take(Offset from, const ReadAnswer& answer) {
    if (answer.error != ErrorCode::kNone) return done_(answer.error, 0);
    if (++reads_ % kReadsPerProgress == 0 && wanted_.on_progress) wanted_.on_progress();
    Offset next = answer.damaged_to > from ? answer.damaged_to : end_;
    if (answer.chunk) {
      next = answer.chunk->base();
      ForEachFramedRecord(answer.chunk->bytes(), [&](std::string_view record) {
        wire::MessageView message;
        if (wire::MessageView::Parse(record, &message) && wanted_.keys.contains(message.key)) {
          matches_.push_back(next);
        }
        return ++next < end_;
      });
    }
    if (next < end_) return Read(next);
    if (matches_.size() >= wanted_.count) {
      return done_(ErrorCode::kNone, matches_[matches_.size() - wanted_.count]);
    }
    wanted_.count -= matches_.size();
    if (!matches_.empty()) oldest_ = matches_.front();
    if (begin_ <= answer.floor) return done_(ErrorCode::kNone, oldest_);
    ReadWindow();
  }

  LastMessages wanted_;
  const std::function<void(ErrorCode, Offset)> done_;
  // The size of the next window, and the bounds of the current one.
  Offset size_;
  Offset begin_;
  Offset end_ = 0;
  std::vector<Offset> matches_;
  // The oldest match in the windows searched so far.
  Offset oldest_;
  size_t reads_ = 0;
};

}  // namespace

void FindLast(LastMessages wanted, std::function<void(ErrorCode, Offset)> done) {
  std::make_shared<BackwardSearch>(std::move(wanted), std::move(done))->ReadWindow();
}

}  // namespace belfry::core
