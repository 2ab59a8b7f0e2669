// SPDX-License-Identifier: Apache-2.0
#include "broker/replicas/stale_disk_detector.h"

#include <fmt/format.h>

#include <sstream>

namespace belfry::replicas {

void StaleDiskDetector::Load(const std::string& text) {
  std::istringstream rest(text);
  uint64_t member = 0;
  Mark mark;
  while (rest >> member >> mark.life >> mark.mark) marks_[member] = mark;
}

std::string StaleDiskDetector::text() const {
  std::string text;
  for (const auto& [member, mark] : marks_) {
    text += fmt::format("{} {} {}\n", member, mark.life, mark.mark);
  }
  return text;
}

bool StaleDiskDetector::Meet(const cluster::Member& node) {
  const peer::v1::Service& service = node.service;
  // A node without replicas announces no mark.
  if (service.replica_began() == 0) return true;
  Mark& last = marks_[service.replica_id()];
  if (last.life != node.incarnation && service.replica_began() <= last.mark) {
    if (forgetful_.insert(service.replica_id()).second) {
      log_.Warn("a node has rejoined with an outdated disk and is excluded from replicated topics",
                {{"node", node.node_id}});
    }
    return false;
  }
  const Mark now{node.incarnation, service.replica_mark()};
  changed_ = std::exchange(last, now) != now || changed_;
  return true;
}

void StaleDiskDetector::FillService(peer::v1::Service& service) const {
  for (const uint64_t member : forgetful_) {
    peer::v1::ReplicaMark& remembers = *service.add_remembers();
    remembers.set_replica_id(member);
    remembers.set_mark(marks_.at(member).mark);
  }
}

}  // namespace belfry::replicas
