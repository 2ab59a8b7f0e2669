// SPDX-License-Identifier: Apache-2.0
//
// Sends this node's peer::v1::Service to the other nodes. Each component fills its own fields of
// that message (FillService), and asks for an announcement when they change.
//
// Threads: Confined to reactor 0.
#pragma once

namespace belfry::replicas {

class ServiceAnnouncer {
 public:
  virtual void AnnounceService() = 0;

 protected:
  ~ServiceAnnouncer() = default;
};

}  // namespace belfry::replicas
