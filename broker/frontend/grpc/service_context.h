// SPDX-License-Identifier: Apache-2.0
//
// What the services of the gRPC listener share: all that operators may ask, and what sessions need.
// Filled by the application before the server listens.
//
// Threads: Immutable once serving; the functions are Thread-safe. Ownership: everything pointed at
// belongs to the application and outlives the server.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "belfry/v1/admin.pb.h"
#include "broker/api/caller.h"
#include "broker/frontend/admin/node_sources.h"
#include "broker/frontend/admin/overview_board.h"
#include "broker/frontend/grpc/repeated_breaks.h"
#include "broker/store/backup/backup.h"
#include "common/clock.h"
#include "common/error_code.h"
#include "common/status.h"
#include "common/workers.h"
#include "net/reactor/reactor.h"

namespace belfry::frontend::grpc {

// What a call of Admin.Backup sends.
struct NodeBackup {
  v1::BackupShare share;
  std::unique_ptr<store::Backup> files;
};

struct ServiceContext : admin::NodeSources {
  explicit ServiceContext(const api::Context& context) : shared(context) {}

  const api::Context& shared;
  Duration heartbeat = std::chrono::seconds(5);
  Duration hello_timeout = std::chrono::seconds(10);
  size_t frame_bytes_max = 4 << 20;
  mutable RepeatedBreaks session_breaks{shared.log, shared.clock};
  // Takes the node out of service, its clients being asked to leave over drain_window, or back.
  // False: it does not serve clients yet. None: it cannot be drained (tests).
  std::function<bool(bool drained)> set_drained;
  Duration drain_window = Duration(0);
  // None: it is not served (tests).
  admin::OverviewBoard* overview = nullptr;
  // Of the whole cluster. None: as above.
  admin::OverviewBoard* cluster_overview = nullptr;
  // `make` may take seconds, and is called on the thread of `run`. None: there are no backups
  // (tests).
  struct {
    store::Executor run;
    std::function<StatusOr<NodeBackup>(const v1::BackupRequest& request)> make;
  } backups;

  core::Broker& broker(const reactor::Reactor& reactor) const { return shared.broker(reactor); }
  // After the login gate.
  api::Caller CallerOf(rpc::Call& call) const {
    return {shared, broker(call.reactor()), call.peer(), call.peer().login};
  }
};

}  // namespace belfry::frontend::grpc
