// SPDX-License-Identifier: Apache-2.0
//
// Reads a consumer group's filter from its stored definition, on any node. GroupHost needs the
// filter to authorize a request that does not name it.
//
// Threads: Confined to the broker's reactor. Ownership: `done` must not destroy the StoredFilter.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "broker/core/history.h"

namespace belfry::groups {

class StoredFilter final : private core::History::Reader {
 public:
  // Receives kNone and the filter, kNoGroup, or the reason why the definition cannot be read now.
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
