// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/publishing.h"

#include <utility>

#include "broker/frontend/admin/permission.h"
#include "broker/rights/guard.h"
#include "common/wire/message_view.h"

namespace belfry::frontend::web {

bool Publishing::Take(std::vector<v1::Publish> messages,
                      const std::function<void(v1::Publish&)>& complete) {
  rights::Guard guard(asker_.login());
  for (v1::Publish& each : messages) {
    v1::Publish message = std::move(each);
    if (complete) complete(message);
    const std::string bytes = message.SerializeAsString();
    wire::PublishView view;
    wire::PublishView::Parse(bytes, &view);
    const ErrorCode error = batch_.Add(view, {asker_.user(), &guard});
    if (error == ErrorCode::kPermissionDenied && denied_.empty()) {
      denied_ = admin::DeniedText(asker_.user(), Right::kPublish, message.topic());
    }
  }
  const bool answered = !batch_.busy();
  batch_.Send([this](auto outcomes) { Answer(outcomes); });
  return answered;
}

std::string_view Publishing::TextOf(ErrorCode error) const {
  return error == ErrorCode::kPermissionDenied ? std::string_view(denied_) : ErrorCodeText(error);
}

}  // namespace belfry::frontend::web
