// SPDX-License-Identifier: Apache-2.0
//
// Admin.ListTopicRules: the rules in force on this node when the call begins, in steps.
//
// Threads: Confined to the call's reactor. Ownership: by the connection, as every CallHandler.
#pragma once

#include <memory>
#include <string>

#include "broker/frontend/admin/permission.h"
#include "broker/frontend/grpc/service_context.h"
#include "broker/store/topic_rules.h"
#include "net/rpc/call.h"

namespace belfry::frontend::grpc {

class RuleList final : public rpc::CallHandler {
 public:
  RuleList(const ServiceContext& context, rpc::Call& call);

  void OnMessage(std::string_view /*message*/) override {}
  void OnHalfClose() override {}
  void OnWritable() override;
  void OnClosed(const Status& /*how*/) override { ended_ = true; }

 private:
  void Step();
  void Write(FilterView filter, store::SettingsSource source, const store::PartialSettings& set);

  const ServiceContext& context_;
  rpc::Call& call_;
  admin::Permission permission_;
  const std::shared_ptr<const store::TopicRules> rules_;
  // The last topic that was listed; then how many filters and tables were.
  std::string after_;
  size_t filters_ = 0;
  // For the reader to take what is written.
  bool waiting_ = false;
  bool ended_ = false;
  // A step that is due when this is gone finds out by it.
  const std::shared_ptr<RuleList*> self_ = std::make_shared<RuleList*>(this);
};

}  // namespace belfry::frontend::grpc
