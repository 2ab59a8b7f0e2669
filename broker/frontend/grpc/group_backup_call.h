// SPDX-License-Identifier: Apache-2.0
//
// Admin.BackupGroups: lists the state topics of all consumer groups, and streams their key-value
// entries from their leaders, at the caller's pace (store/backup/group_state_file.h).
//
// Threads: Confined to the call's reactor. Ownership: owned by the connection, as every
// CallHandler.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/core/history.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

class GroupBackupCall final : public rpc::CallHandler, private core::History::Reader {
 public:
  GroupBackupCall(core::Broker& broker, rpc::Call& call);

  void OnMessage(std::string_view /*message*/) override {}
  void OnHalfClose() override {}
  void OnWritable() override;
  void OnClosed(const Status& how) override;

 private:
  bool writable() const override { return call_.writable(); }
  void OnChunk(const Ref<const core::RecordBatch>& /*chunk*/) override {}
  void OnRecords(std::span<const core::Parcel> records) override;
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnNoLog() override { OnEnd(ErrorCode::kNone); }
  void OnEnd(ErrorCode error) override;

  void OnListing(const core::ReplayCatalog::Listing& listing);
  void ReadNextTopic();
  void Send(std::string bytes);

  core::Broker& broker_;
  rpc::Call& call_;
  std::vector<std::string> unread_;
  std::unique_ptr<core::History> history_;
  // Null once the call is closed.
  std::shared_ptr<GroupBackupCall*> self_ = std::make_shared<GroupBackupCall*>(this);
};

}  // namespace belfry::frontend::grpc
