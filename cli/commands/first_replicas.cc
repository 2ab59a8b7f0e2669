// SPDX-License-Identifier: Apache-2.0
#include "cli/commands/first_replicas.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

#include "cli/connection/admin_problem.h"
#include "cli/terminal/printer.h"
#include "cli/text/amount_text.h"
#include "cli/text/text.h"

namespace belfry::cli {
namespace {

// Each node may get a replica of every topic, and keeps its own topics until they have moved.
Status CheckDisks(const std::vector<std::string>& storage_nodes, const v1::DiskUse& disks) {
  uint64_t stored = 0;
  for (const v1::NodeDiskUse& disk : disks.nodes()) stored += disk.table_bytes() + disk.log_bytes();
  // A message is written twice: to the Raft log, which is bounded, and to the topic's log.
  constexpr uint64_t kRaftLogsBytes = uint64_t{1} << 30;
  const uint64_t needed = stored + std::min(stored, kRaftLogsBytes);
  for (const std::string& node_id : storage_nodes) {
    const auto disk = std::ranges::find(disks.nodes(), node_id, &v1::NodeDiskUse::node_id);
    if (disk == disks.nodes().end()) {
      return Unavailable(
          fmt::format("node {} did not report its free space", TerminalText(node_id)));
    }
    const uint64_t room = disk->free_bytes() - std::min(disk->free_bytes(), disk->free_min_bytes());
    if (room >= needed) continue;
    return ResourceExhausted(fmt::format("the disk of node {} has room for {}, and needs {}",
                                         TerminalText(node_id), BytesText(room),
                                         BytesText(needed)));
  }
  return {};
}

}  // namespace

Status ReplicateOnto(const std::vector<std::string>& storage_nodes, Admin& admin,
                     Duration patience) {
  const auto failure = [](const std::string& why) {
    return FailedPrecondition(fmt::format(
        "the nodes were added, but the topics are not replicated yet: {}; once that is fixed, run "
        "belfry cluster replicas 3",
        why));
  };
  const StatusOr<v1::DiskUse> disks = admin.GetDiskUse(patience);
  if (!disks.ok()) return failure(AdminProblem(disks.status()));
  if (const Status room = CheckDisks(storage_nodes, *disks); !room.ok()) {
    return failure(MessageOf(room));
  }
  Remark("# the cluster has three storage nodes now, so its persistent topics get three replicas");
  v1::ChangeNodesRequest request;
  request.set_copies(3);
  const auto changed = admin.ChangeNodes(request, std::max(patience, kMovePatience));
  if (!changed.ok()) return failure(AdminProblem(changed.status()));
  if (!changed->pinned_replicas().empty()) {
    Remark("warning: " + TerminalText(changed->pinned_replicas()));
  }
  return {};
}

}  // namespace belfry::cli
