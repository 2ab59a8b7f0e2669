// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/console/tail_sampler.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "belfry/v1/broker.pb.h"
#include "common/wire/wire_reader.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::console {
namespace {

// Calls `visit` with each length-delimited field of this number.
template <class Visit>
void ForEachField(std::string_view message, uint32_t number, const Visit& visit) {
  wire::WireReader reader(message);
  uint32_t field = 0;
  wire::WireType type{};
  while (!reader.done() && reader.ReadTag(&field, &type)) {
    std::string_view bytes;
    const bool is_wanted = field == number && type == wire::WireType::kBytes;
    if (!(is_wanted ? reader.ReadBytes(&bytes) : reader.Skip(type))) return;
    if (is_wanted) visit(bytes);
  }
}

uint64_t CountMessages(std::string_view response) {
  uint64_t count = 0;
  ForEachField(response, v1::SubscribeResponse::kBatchFieldNumber, [&](std::string_view batch) {
    ForEachField(batch, v1::MessageBatch::kMessagesFieldNumber,
                 [&](std::string_view /*message*/) { ++count; });
  });
  return count;
}

}  // namespace

void TailSampler::Add(std::string_view message, Instant now, std::string& lines) {
  const std::chrono::duration<double> passed = now - std::exchange(filled_at_, now);
  tokens_ = std::min(kBurst, tokens_ + passed.count() * kPerSecond);
  const uint64_t count = CountMessages(message);
  const uint64_t shown = is_behind_ ? 0 : std::min(count, static_cast<uint64_t>(tokens_));
  v1::SubscribeResponse response;
  if ((count == 0 || shown != 0) && rpc::ParseMessage(message, response).ok()) {
    ReportSkipped(lines);
    if (shown < count) {
      response.mutable_batch()->mutable_messages()->DeleteSubrange(static_cast<int>(shown),
                                                                   static_cast<int>(count - shown));
    }
    AppendItem(response, payload_bytes_max_, lines);
  }
  tokens_ -= static_cast<double>(shown);
  skipped_ += count - shown;
}

void TailSampler::ReportSkipped(std::string& lines) {
  if (skipped_ != 0) lines += fmt::format("{{\"skipped\":{}}}\n", std::exchange(skipped_, 0));
}

}  // namespace belfry::frontend::console
