// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/mercure/publication.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/core/message/message_id.h"
#include "broker/core/node/node.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/frontend/web/mercure/update.h"
#include "broker/frontend/web/publishing.h"
#include "broker/frontend/web/stream_id.h"

namespace belfry::frontend::web::mercure {
namespace {

Status CheckPrivate(Requester& requester, const Update& update) {
  // The permissions of clients that do not log in.
  const auto anonymous = requester.caller().login()->users().Get()->Of({});
  if (!update.is_private || anonymous == nullptr) return {};
  if (anonymous->everything()) {
    return InvalidArgument(
        "private updates need a node with authentication; add [[issuers]] "
        "(docs/connect/mercure.md)");
  }
  for (const std::string& topic : update.topics) {
    for (const Right right : {Right::kSubscribe, Right::kRead}) {
      const rights::Decision decision = anonymous->Decide(right, {FilterKind::kLiteral, topic});
      if (!decision.allowed) continue;
      return InvalidArgument(
          fmt::format("{} is not private: the user {} may {} {}; add it to its deny_{}", topic,
                      anonymous->user(), NameOf(right), decision.pattern, NameOf(right)));
    }
  }
  return {};
}

class UpdatePublishing final : public Publishing {
 public:
  UpdatePublishing(Requester& requester, std::string id)
      : Publishing(requester), id_(std::move(id)) {}

 private:
  void Answer(std::span<const core::PublishOutcome> outcomes) override {
    for (const core::PublishOutcome& outcome : outcomes) {
      if (!outcome.ok()) return requester().Answer(ResponseOf(outcome.error, TextOf(outcome)));
    }
    const core::Position& position = outcomes.front().position;
    requester().Answer({.body = position.epoch != 0 ? IdOf(position) : id_});
  }

  // Of an update that is not stored.
  const std::string id_;
};

}  // namespace

std::unique_ptr<Exchange> PublishUpdate(Requester& requester, const Request& request) {
  if (!request.HasType(belfry::http::kFormType)) {
    return Refuse(requester, 415, "send the update as application/x-www-form-urlencoded");
  }
  const auto key = api::RequestKey::OfHeaders(request.headers);
  if (!key.ok()) return Refuse(requester, key.status());
  const auto form = ReadForm(request.body, requester.admission());
  if (!form.ok()) return Refuse(requester, form.status());
  core::Broker& broker = requester.broker();
  auto update = Update::Read(*form, broker.limits().topic_bytes_max);
  if (!update.ok()) return Refuse(requester, update.status());
  const auto note_refusal = [&](std::string_view topic, ErrorCode error) {
    requester.caller().publisher().tally->NoteRefusal(topic, error, broker.now());
  };
  // All or nothing.
  for (const std::string& topic : update->topics) {
    const Status permitted =
        rights::Ask(requester.caller().guard(), Right::kPublish, {FilterKind::kLiteral, topic});
    if (permitted.ok()) continue;
    note_refusal(topic, ErrorCode::kPermissionDenied);
    return Refuse(requester, permitted);
  }
  if (const Status status = CheckPrivate(requester, *update); !status.ok()) {
    return Refuse(requester, 409, MessageOf(status));
  }
  // The core would say so too, but only after the update was copied for each topic.
  if (update->data.size() > broker.limits().payload_bytes_max) {
    note_refusal(update->topics.front(), ErrorCode::kPayloadTooLarge);
    return Refuse(requester, ErrorCode::kPayloadTooLarge);
  }
  if (update->type.size() + update->retry.size() + update->id.size() >
      broker.limits().attributes_bytes_max) {
    note_refusal(update->topics.front(), ErrorCode::kBadHeader);
    return Refuse(requester, ErrorCode::kBadHeader);
  }
  if (const Status status = requester.admission().Add(update->bytes()); !status.ok()) {
    return Refuse(requester, status);
  }
  // A page that reconnects gets the update by a topic that has stored it.
  const core::ReplayCatalog* const replay = broker.node().replay;
  std::stable_partition(update->topics.begin(), update->topics.end(), [replay](const auto& topic) {
    return replay != nullptr && replay->OnlyReplay({FilterKind::kLiteral, topic});
  });
  auto publishing = std::make_unique<UpdatePublishing>(
      requester, update->id.empty() ? IdOfTime(broker.WallUnixMicros()) : update->id);
  if (publishing->Take(update->Messages(), *key)) return nullptr;
  return publishing;
}

}  // namespace belfry::frontend::web::mercure
