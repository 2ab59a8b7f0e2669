// SPDX-License-Identifier: Apache-2.0
//
// Admin.Backup: streams a copy of this node's stores, piece by piece, at the reader's pace.
//
//     make the copy ─▶ read a piece ─▶ write it ─▶ (reader has room) ─▶ read a piece … ─▶ end
//       └───── context.backups' thread ─────┘  └──── the call's reactor ────┘
//
// Threads: Confined to the call's reactor. Ownership: owned by the connection, as every
// CallHandler; when the call ends, the copy is deleted on the backup thread.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "belfry/v1/admin.pb.h"
#include "broker/frontend/grpc/service_context.h"
#include "common/status.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

class BackupCall final : public rpc::CallHandler {
 public:
  // `place` is the call's backup slot, and is released once the copy is deleted.
  BackupCall(const ServiceContext& context, const v1::BackupRequest& request, rpc::Call& call,
             std::shared_ptr<void> place);
  ~BackupCall() override;

  // rpc::CallHandler
  void OnMessage(std::string_view) override {}
  void OnHalfClose() override {}
  void OnWritable() override;
  void OnClosed(const Status& how) override;

 private:
  // The state that the reactor and the backup thread share.
  struct Shared {
    v1::BackupRequest request;
    std::shared_ptr<void> place;
    std::unique_ptr<store::Backup> files;
    // Used only on the reactor. Null once the call is destroyed.
    BackupCall* call = nullptr;
  };
  // Nullopt marks the end of the backup.
  using Piece = StatusOr<std::optional<v1::BackupPiece>>;

  // Runs on the backup thread.
  static Piece Next(const ServiceContext& context, Shared& shared);
  void ReadNext();
  void OnPiece(const Piece& piece);

  const ServiceContext& context_;
  rpc::Call& call_;
  const std::shared_ptr<Shared> shared_;
  // Whether the call waits for the reader to drain the output.
  bool waiting_ = false;
  bool ended_ = false;
};

}  // namespace belfry::frontend::grpc
