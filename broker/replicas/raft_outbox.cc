// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/raft_outbox.h"

#include <utility>

#include "belfry/peer/v1/peer.pb.h"
#include "common/wire/wire_writer.h"

namespace belfry::replicas {

bool RaftOutbox::Add(const std::string& node_id, GroupId group, MemberId from,
                     std::string_view message) {
  constexpr size_t kQueueBytesMax = 32 << 20;
  // Encode by hand, so that a message of several megabytes is copied only once.
  using Field = peer::v1::ReplicaMessage;
  std::string bytes(wire::VarintFieldSize(Field::kGroupFieldNumber, group) +
                        wire::Fixed64FieldSize(Field::kFromFieldNumber) +
                        wire::BytesFieldSize(Field::kMessageFieldNumber, message.size()),
                    '\0');
  wire::WireWriter out(bytes.data());
  out.VarintField(Field::kGroupFieldNumber, group);
  out.Fixed64Field(Field::kFromFieldNumber, from);
  out.BytesField(Field::kMessageFieldNumber, message);

  MutexLock lock(mutex_);
  Queue& queue = queues_[node_id];
  if (queue.bytes > kQueueBytesMax) return false;
  queue.bytes += bytes.size();
  queue.messages.push_back(std::move(bytes));
  return queue.messages.size() == 1;
}

void RaftOutbox::Flush(cluster::Mesh& mesh) {
  MutexLock lock(mutex_);
  for (auto& [node_id, queue] : queues_) {
    while (!queue.messages.empty() && mesh.TellReplica(node_id, queue.messages.front())) {
      queue.bytes -= queue.messages.front().size();
      queue.messages.pop_front();
    }
  }
}

}  // namespace belfry::replicas
