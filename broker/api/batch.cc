// SPDX-License-Identifier: Apache-2.0
#include "broker/api/batch.h"

#include "broker/api/trace_log.h"

namespace belfry::api {

void Batch::Add(const wire::PublishView& publish) {
  const core::PublishOutcome& outcome = publisher_.Add(publish, caller_.publisher());
  if (outcome.error == ErrorCode::kPermissionDenied) denied_[outcome.sequence] = publish.topic;
  if (!publish.headers.empty()) LogTrace(caller_.context(), publish, caller_.address(), outcome);
}

std::string Batch::TextOf(const core::PublishOutcome& outcome) const {
  const auto topic = denied_.find(outcome.sequence);
  return topic == denied_.end()
             ? std::string(ErrorCodeText(outcome.error))
             : rights::DeniedText(caller_.user(), Right::kPublish, topic->second);
}

}  // namespace belfry::api
