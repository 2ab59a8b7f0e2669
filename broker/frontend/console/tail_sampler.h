// SPDX-License-Identifier: Apache-2.0
//
// The responses of Broker.Subscribe as a live tail. It passes on as many messages as a person can
// follow, and counts the rest without parsing them. So the subscription keeps up with any rate: it
// is never a slow subscriber, and its queue drops nothing.
//
// Threads: Confined to the listener's reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/frontend/console/row_writer.h"

namespace belfry::frontend::console {

class TailSampler final : public RowWriter {
 public:
  // A burst is shown whole, up to the page's number of rows.
  static constexpr double kBurst = 200;
  static constexpr double kPerSecond = 20;

  explicit TailSampler(size_t payload_bytes_max) : payload_bytes_max_(payload_bytes_max) {}

  void Add(std::string_view message, Instant now, std::string& lines) override;
  void Tick(std::string& lines) override { ReportSkipped(lines); }
  void End(std::string& lines) override { ReportSkipped(lines); }
  void SetBehind(bool is_behind) override { is_behind_ = is_behind; }

 private:
  void ReportSkipped(std::string& lines);

  const size_t payload_bytes_max_;
  // A token bucket: the messages that may be shown, as of `filled_at_`.
  double tokens_ = kBurst;
  Instant filled_at_{};
  uint64_t skipped_ = 0;
  bool is_behind_ = false;
};

}  // namespace belfry::frontend::console
