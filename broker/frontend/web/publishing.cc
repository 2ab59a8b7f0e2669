// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/publishing.h"

#include <utility>

#include "common/wire/header_block.h"

namespace belfry::frontend::web {

StatusOr<Query> ReadForm(std::string_view body, api::Admission& admission) {
  // Its values are decoded, and then copied into the message.
  if (Status status = admission.Add(2 * body.size()); !status.ok()) return status;
  return Query::Parse(body);
}

bool Publishing::Take(std::vector<v1::Publish> messages, api::RequestKey key,
                      const std::function<void(v1::Publish&)>& complete) {
  for (v1::Publish& each : messages) {
    v1::Publish message = std::move(each);
    if (complete) complete(message);
    wire::HeaderBlock headers;
    for (const v1::Header& header : message.headers()) headers.Add(header.key(), header.value());
    wire::PublishView view = {.topic = message.topic(),
                              .payload = message.payload(),
                              .key = message.key(),
                              .headers = headers.view(),
                              .ack = static_cast<uint32_t>(message.ack()),
                              .idempotency_key = message.idempotency_key()};
    key.Apply(view);
    batch_.Add(view);
  }
  return Send();
}

bool Publishing::Take(wire::PublishView message, api::RequestKey key) {
  key.Apply(message);
  batch_.Add(message);
  return Send();
}

bool Publishing::Send() {
  const bool answered = !batch_.busy();
  batch_.Send([this](auto outcomes) { Answer(outcomes); });
  return answered;
}

}  // namespace belfry::frontend::web
