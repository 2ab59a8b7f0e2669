// SPDX-License-Identifier: Apache-2.0
//
// The consumer group of resuming_reader.h. GroupWorker stands in for groups::Group, which needs a
// reactor, and for the group's one worker.
#include <deque>
#include <optional>
#include <string>

#include "broker/groups/gap_encoding.h"
#include "broker/groups/group_reader.h"
#include "broker/groups/group_store.h"
#include "broker/groups/settings.h"
#include "common/check.h"
#include "tests/sim/resume/resuming_reader.h"

namespace belfry::sim {
namespace {

using groups::GroupStore;

class GroupWorker final : public ResumingReader,
                          private groups::Mailboxes,
                          private groups::GroupReader::Owner,
                          private GroupStore::Owner {
 public:
  using ResumingReader::ResumingReader;
  ~GroupWorker() override { Leave(); }

  void Step(size_t items) override {
    if (store_->state() == GroupStore::State::kLoading) return;
    if (store_->state() == GroupStore::State::kFailed) return Leave();
    if (!reader_) Run();
    if (reader_->state() == groups::GroupReader::State::kRefused) return Leave();
    if (reader_->state() == groups::GroupReader::State::kReading) {
      // A reader that starts from the earliest message during a change of leaders knows no commits.
      if (store_->group().as_of().empty() && !reader_->as_of().empty()) {
        store_->SetAsOf(reader_->as_of(), broker()->WallUnixMicros());
      }
      has_begun_ = has_begun_ || !store_->changed();
    }
    if (has_begun_) Work(items);
    if (items != 0 && store_->changed() && !store_->writing()) store_->Save(/*tenure=*/0);
  }
  bool is_settled() const override {
    return has_begun_ && reader_->Behind(1) == 0 && dispatcher_->messages() == 0 &&
           !store_->changed() && !store_->writing();
  }

 private:
  void Begin() override {
    store_.emplace(*broker(), static_cast<GroupStore::Owner&>(*this), ledger_.reader().name);
    store_->Load();
  }
  void End() override {
    if (store_->changed() || store_->writing()) ledger_.OnOffsetsDropped();
    has_begun_ = false;
    deliveries_.clear();
    reader_.reset();
    dispatcher_.reset();
    store_.reset();
  }
  void Run() {
    const LossLedger::Reader& reader = ledger_.reader();
    if (store_->state() == GroupStore::State::kEmpty) {
      store_->Change().set_filter(reader.filter.text);
      *store_->Change().mutable_settings() = groups::DefaultSettings(reader.name);
      v1::GroupStart start;
      if (!reader.from_earliest) start.set_now(true);
      store_->BeginAt(start);
    }
    dispatcher_.emplace(static_cast<groups::Mailboxes&>(*this), store_->progress(),
                        store_->group().settings(), totals_, /*first_id=*/1 << 20);
    reader_.emplace(*broker(), static_cast<groups::GroupReader::Owner&>(*this), reader.name,
                    *store_, *dispatcher_);
  }
  // A worker that has never asked leaves the group without workers.
  void Work(size_t items) {
    ledger_.OnConfirmed();
    if (items == 0) return;
    v1::GroupRequest request;
    request.set_kind(v1::GroupRequest::KIND_WORK);
    request.set_mailbox("worker");
    request.set_window(4);
    for (; items > 0 && !deliveries_.empty(); --items, deliveries_.pop_front()) {
      wire::MessageView message;
      BELFRY_CHECK(wire::MessageView::Parse(deliveries_.front().message(), &message));
      ledger_.OnMessage(message.payload);
      request.add_done(deliveries_.front().id());
    }
    request.set_held(static_cast<uint32_t>(deliveries_.size()));
    dispatcher_->OnRequest(request, broker()->now());
    reader_->ReadOn();
    dispatcher_->Dispatch(broker()->now(), /*more_coming=*/false);
  }

  bool IsConnected(const std::string& /*mailbox*/) override { return true; }
  void Send(const std::string& /*mailbox*/, std::string_view bytes) override {
    v1::GroupReply reply;
    BELFRY_CHECK(reply.ParseFromString(std::string(bytes)));
    for (const std::string& encoded : reply.gaps()) {
      const std::optional<core::Gap> gap = groups::DecodeGap(encoded);
      BELFRY_CHECK(gap.has_value());
      if (gap->cause != core::GapCause::kPeerLink) ledger_.OnGap(*gap);
    }
    deliveries_.insert(deliveries_.end(), reply.deliveries().begin(), reply.deliveries().end());
  }
  void OnReaderEvent() override {}
  void OnStoreEvent() override {}

  v1::GroupStatus totals_;
  // The group's start is stored, and its reader is in force.
  bool has_begun_ = false;
  std::deque<v1::GroupDelivery> deliveries_;
  std::optional<GroupStore> store_;
  std::optional<groups::Dispatcher> dispatcher_;
  std::optional<groups::GroupReader> reader_;
};

}  // namespace

std::unique_ptr<ResumingReader> MakeGroupReader(PublishHistory& history,
                                                LossLedger::Reader reader) {
  return std::make_unique<GroupWorker>(history, std::move(reader));
}

}  // namespace belfry::sim
