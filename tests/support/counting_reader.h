// SPDX-License-Identifier: Apache-2.0
//
// A reader of history that counts its messages and records how the read ended.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "broker/core/history.h"

namespace belfry::test {

struct CountingReader final : core::History::Reader {
  bool writable() const override { return true; }
  void OnChunk(const Ref<const core::RecordBatch>& chunk) override { messages += chunk->count(); }
  void OnRecords(std::span<const core::Parcel> /*records*/) override {}
  void OnRemoved(const core::ReplayTopic& /*topic*/, core::Offset /*through*/,
                 const std::optional<core::Gap>& /*gap*/) override {}
  void OnNoLog() override {}
  void OnEnd(ErrorCode error) override { end = error; }

  uint64_t messages = 0;
  std::optional<ErrorCode> end;
};

}  // namespace belfry::test
