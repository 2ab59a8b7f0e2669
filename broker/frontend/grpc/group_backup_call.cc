// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/group_backup_call.h"

#include <utility>

#include "belfry/v1/admin.pb.h"
#include "broker/store/backup/group_state_file.h"
#include "common/topic/group_topics.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {

GroupBackupCall::GroupBackupCall(core::Broker& broker, rpc::Call& call)
    : broker_(broker), call_(call) {
  const auto on_listing = [&node = broker.node(), home = broker.self(),
                           weak = std::weak_ptr(self_)](core::ReplayCatalog::Listing listing) {
    node.control(home, [weak, listing = std::move(listing)](core::Broker&) {
      if (const auto self = weak.lock()) (*self)->OnListing(listing);
    });
  };
  const core::ReplayCatalog* const catalog = broker.node().replay;
  const Filter topics(FilterKind::kWildcard, GroupStateTopic(">"));
  if (catalog == nullptr) {
    on_listing({});
  } else {
    catalog->List(topics, core::ReplayCatalog::Want::kLogs, on_listing);
  }
}

void GroupBackupCall::OnListing(const core::ReplayCatalog::Listing& listing) {
  if (!listing.complete()) return call_.Finish(Unavailable(ErrorCodeText(listing.error)));
  // A restore deletes the groups that are not listed.
  if (broker_.node().lacks_settings) {
    return call_.Finish(Unavailable("this node does not have the cluster's latest settings"));
  }
  for (const auto& log : listing.topics) unread_.push_back(log->name());
  Send(std::string(store::kGroupStateMagic));
  ReadNextTopic();
}

void GroupBackupCall::ReadNextTopic() {
  if (unread_.empty()) {
    std::string end;
    store::AddGroupStateEntry("", end);
    Send(std::move(end));
    return call_.Finish(Status());
  }
  core::History::Reader& reader = *this;
  history_ = std::make_unique<core::History>(
      broker_, reader,
      core::History::Request{.topic = std::move(unread_.back()),
                             .start = {.at = core::ReplayStart::At::kState}});
  unread_.pop_back();
  history_->Begin();
}

void GroupBackupCall::OnRecords(std::span<const core::Parcel> records) {
  std::string bytes;
  core::ForEachRecord(records, [&bytes](const core::Record& record) {
    store::AddGroupStateEntry(record.bytes(), bytes);
  });
  Send(std::move(bytes));
}

void GroupBackupCall::OnEnd(ErrorCode error) {
  // A topic without keys is no group's.
  if (error != ErrorCode::kNone && error != ErrorCode::kNoKeys) {
    return call_.Finish(Unavailable(ErrorCodeText(error)));
  }
  // The history must not be destroyed within its own call.
  broker_.node().control(broker_.self(), [weak = std::weak_ptr(self_)](core::Broker&) {
    if (const auto self = weak.lock()) (*self)->ReadNextTopic();
  });
}

void GroupBackupCall::Send(std::string bytes) {
  v1::BackupPiece piece;
  piece.set_file(std::string(store::kGroupStateFile));
  piece.set_bytes(std::move(bytes));
  rpc::WriteMessage(call_, piece);
}

void GroupBackupCall::OnWritable() {
  if (history_ != nullptr) history_->ReadOn();
}

void GroupBackupCall::OnClosed(const Status& /*how*/) {
  self_.reset();
  history_.reset();
}

}  // namespace belfry::frontend::grpc
