// SPDX-License-Identifier: Apache-2.0
#include "client-lib/src/publish_encoding.h"

#include <algorithm>
#include <utility>

#include "common/wire/message_view.h"
#include "common/wire/wire_writer.h"

namespace belfry::client {
namespace {

using wire::BytesFieldSize;
using wire::VarintFieldSize;
using wire::WireWriter;

size_t HeaderSize(const std::pair<std::string, std::string>& header) {
  return BytesFieldSize(wire::kHeaderKeyField, header.first.size()) +
         BytesFieldSize(wire::kHeaderValueField, header.second.size());
}

bool WantsOutcome(const PublishOptions& options) {
  return options.want_counts || AckOf(options) > AckLevel::kAccepted;
}

void AppendHead(uint32_t field, size_t bytes, std::string* out) {
  char head[16];
  WireWriter writer(head);
  writer.BytesHead(field, bytes);
  out->append(head, writer.at() - head);
}

void AppendBytes(uint32_t field, std::string_view bytes, std::string* out) {
  AppendHead(field, bytes.size(), out);
  out->append(bytes);
}

void AppendVarint(uint32_t field, uint64_t value, std::string* out) {
  char bytes[16];
  WireWriter writer(bytes);
  writer.VarintField(field, value);
  out->append(bytes, writer.at() - bytes);
}

}  // namespace

AckLevel AckOf(const PublishOptions& options) {
  if (options.idempotency_key) return std::max(options.ack, AckLevel::kStored);
  return options.want_counts ? std::max(options.ack, AckLevel::kAccepted) : options.ack;
}

size_t PublishSize(std::string_view topic, std::string_view payload,
                   const PublishOptions& options) {
  size_t size = BytesFieldSize(wire::kTopicField, topic.size());
  if (!payload.empty()) size += BytesFieldSize(wire::kPayloadField, payload.size());
  for (const auto& header : options.headers) {
    size += BytesFieldSize(wire::kHeadersField, HeaderSize(header));
  }
  if (!options.key.empty()) size += BytesFieldSize(wire::kKeyField, options.key.size());
  if (const AckLevel ack = AckOf(options); ack != AckLevel::kNone) {
    size += VarintFieldSize(wire::kPublishAckField, static_cast<uint64_t>(ack));
  }
  if (WantsOutcome(options)) size += VarintFieldSize(wire::kPublishWantOutcomeField, 1);
  if (options.idempotency_key) {
    size += BytesFieldSize(wire::kPublishIdempotencyKeyField, options.idempotency_key->size());
  }
  if (const uint64_t occurrence = options.idempotency_occurrence; occurrence != 0) {
    size += VarintFieldSize(wire::kPublishIdempotencyOccurrenceField, occurrence);
  }
  if (const std::string& restored = options.restored_idempotency_key; !restored.empty()) {
    size += BytesFieldSize(wire::kPublishRestoredKeyField, restored.size());
  }
  return size;
}

void AppendPublish(std::string_view topic, std::string_view payload, const PublishOptions& options,
                   size_t publish_size, std::string* out) {
  AppendHead(kPublishesField, publish_size, out);
  AppendBytes(wire::kTopicField, topic, out);
  if (!payload.empty()) AppendBytes(wire::kPayloadField, payload, out);
  for (const auto& header : options.headers) {
    AppendHead(wire::kHeadersField, HeaderSize(header), out);
    AppendBytes(wire::kHeaderKeyField, header.first, out);
    AppendBytes(wire::kHeaderValueField, header.second, out);
  }
  if (!options.key.empty()) AppendBytes(wire::kKeyField, options.key, out);
  if (const AckLevel ack = AckOf(options); ack != AckLevel::kNone) {
    AppendVarint(wire::kPublishAckField, static_cast<uint64_t>(ack), out);
  }
  if (WantsOutcome(options)) AppendVarint(wire::kPublishWantOutcomeField, 1, out);
  if (options.idempotency_key) {
    AppendBytes(wire::kPublishIdempotencyKeyField, *options.idempotency_key, out);
  }
  if (const uint64_t occurrence = options.idempotency_occurrence; occurrence != 0) {
    AppendVarint(wire::kPublishIdempotencyOccurrenceField, occurrence, out);
  }
  if (const std::string& restored = options.restored_idempotency_key; !restored.empty()) {
    AppendBytes(wire::kPublishRestoredKeyField, restored, out);
  }
}

}  // namespace belfry::client
