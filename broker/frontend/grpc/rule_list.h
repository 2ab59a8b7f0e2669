// SPDX-License-Identifier: Apache-2.0
//
// Admin.ListTopicRules: streams the rules that this node has when the call begins, in short steps.
//
// Threads: Confined to the call's reactor. Ownership: owned by the connection, as every
// CallHandler.
#pragma once

#include <memory>
#include <string>

#include "broker/frontend/admin/permission.h"
#include "broker/frontend/grpc/service_context.h"
#include "broker/store/settings/topic_rules.h"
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
  // The last topic that was listed, and the number of filters and tables listed after the topics.
  std::string after_;
  size_t filters_ = 0;
  // Whether the call waits for the reader to drain the output.
  bool waiting_ = false;
  bool ended_ = false;
  // Lets a queued step detect that this object has been destroyed.
  const std::shared_ptr<RuleList*> self_ = std::make_shared<RuleList*>(this);
};

}  // namespace belfry::frontend::grpc
