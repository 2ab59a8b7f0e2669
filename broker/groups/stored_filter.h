// SPDX-License-Identifier: Apache-2.0
//
// Reads the filter of a group from its stored definition, wherever the group runs.
//
// Threads: Confined to the broker's reactor. Ownership: `done` may not destroy it.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "broker/core/history.h"

namespace belfry::groups {

class StoredFilter final : private core::History::Reader {
 public:
  // kNone, with the filter; kNoGroup; or why the definition cannot be read now.
  using Done = std::function<void(ErrorCode, const std::string& filter)>;

  StoredFilter(core::Broker& broker, const std::string& group, Done done);
  void Begin() { history_.Begin(); }

 private:
  bool writable() const override { return true; }
  void OnChunk(const Ref<const core::RecordBatch>& /*chunk*/) override {}
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnRecords(std::span<const core::Parcel> records) override;
  void OnNoLog() override { OnEnd(ErrorCode::kNone); }
  void OnEnd(ErrorCode error) override;

  const Done done_;
  core::History history_;
  std::string filter_;
};

}  // namespace belfry::groups
