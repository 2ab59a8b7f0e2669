// SPDX-License-Identifier: Apache-2.0
#include "cli/bench/broker_cpu.h"

#include <chrono>
#include <utility>

namespace belfry::cli {
namespace {

constexpr Duration kAdminPatience = std::chrono::seconds(2);

}  // namespace

std::optional<double> BrokerCpu::Seconds() {
  NodeLook look;
  look.asked = clock_.Now();
  auto node = admin_.GetNode(kAdminPatience, &look.server);
  if (!node.ok()) return std::nullopt;
  look.answered = clock_.Now();
  look.node = *std::move(node);
  other_ = other_ ||
           (last_ && (!SameProcess(*last_, look) || look.node.cpu_us() < last_->node.cpu_us()));
  last_ = std::move(look);
  if (other_) return std::nullopt;
  return static_cast<double>(last_->node.cpu_us()) / 1e6;
}

}  // namespace belfry::cli
