// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/mercure/publication.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/core/message/message_id.h"
#include "broker/core/node/node.h"
#include "broker/core/replay/replay_catalog.h"
#include "broker/frontend/admin/permission.h"
#include "broker/frontend/web/mercure/update.h"
#include "broker/frontend/web/publishing.h"

namespace belfry::frontend::web::mercure {
namespace {

// The rights of clients that do not log in.
std::shared_ptr<const rights::Access> AnonymousAccess(const Asker& asker) {
  if (asker.login() == nullptr) return rights::Access::Everything("");
  return asker.login()->users().Get()->Of({});
}

Status CheckPrivate(const Asker& asker, const Update& update) {
  const auto anonymous = AnonymousAccess(asker);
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
  explicit UpdatePublishing(Asker& asker) : Publishing(asker) {}

 private:
  void Answer(std::span<const core::PublishOutcome> outcomes) override {
    for (const core::PublishOutcome& outcome : outcomes) {
      if (!outcome.ok()) return asker().Answer(Response::Of(outcome.error, TextOf(outcome.error)));
    }
    const core::Position& position = outcomes.front().position;
    asker().Answer({.body = position.epoch != 0 ? IdOf(position) : NewUpdateId()});
  }
};

}  // namespace

std::unique_ptr<Exchange> PublishUpdate(Asker& asker, const Request& request) {
  if (!request.HasType(kFormType)) {
    return Refuse(asker, 415, "send the update as application/x-www-form-urlencoded");
  }
  const auto form = Query::Parse(request.body);
  if (!form.ok()) return Refuse(asker, form.status());
  core::Broker& broker = asker.broker();
  auto update = Update::Read(*form, broker.limits().topic_bytes_max);
  if (!update.ok()) return Refuse(asker, update.status());
  // All or nothing.
  admin::Permission permission(asker.login());
  for (const std::string& topic : update->topics) {
    const Status permitted = permission.Ask(Right::kPublish, {FilterKind::kLiteral, topic});
    if (!permitted.ok()) return Refuse(asker, 403, MessageOf(permitted));
  }
  if (const Status status = CheckPrivate(asker, *update); !status.ok()) {
    return Refuse(asker, 409, MessageOf(status));
  }
  // The core would say so too, but only after the update was copied for each topic.
  if (update->data.size() > broker.limits().payload_bytes_max) {
    return Refuse(asker, ErrorCode::kPayloadTooLarge);
  }
  if (update->type.size() + update->retry.size() + update->id.size() >
      broker.limits().attributes_bytes_max) {
    return Refuse(asker, ErrorCode::kBadHeader);
  }
  // A page that reconnects gets the update by a topic that has stored it.
  const core::ReplayCatalog* const replay = broker.node().replay;
  std::stable_partition(update->topics.begin(), update->topics.end(), [replay](const auto& topic) {
    return replay != nullptr && replay->OnlyReplay({FilterKind::kLiteral, topic});
  });
  auto publishing = std::make_unique<UpdatePublishing>(asker);
  if (publishing->Take(update->Messages())) return nullptr;
  return publishing;
}

}  // namespace belfry::frontend::web::mercure
