// SPDX-License-Identifier: Apache-2.0
//
// The receiving side of session moves. Answers the steps of another node's MoveSender: opens and
// releases standbys for its sessions, and takes part in its cuts.
//
// Threads: Confined to the mesh, which owns it.
#pragma once

#include "belfry/peer/v1/peer.pb.h"
#include "broker/cluster/mesh.h"
#include "common/status.h"

namespace belfry::cluster {

class MoveReceiver {
 public:
  explicit MoveReceiver(Mesh& mesh) : mesh_(mesh) {}

  // Fails, without a reply, if the question is malformed.
  Status Answer(const peer::v1::LookMove& question, Mesh::Reply reply);

 private:
  Status Prepare(const peer::v1::LookMove& question, Mesh::Reply reply);
  void Release(const peer::v1::LookMove& question, Mesh::Reply reply);

  Mesh& mesh_;
};

}  // namespace belfry::cluster
