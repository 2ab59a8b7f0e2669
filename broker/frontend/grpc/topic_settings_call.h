// SPDX-License-Identifier: Apache-2.0
//
// Admin.SetTopic, Admin.DeleteTopic, Admin.ChangeNodes and Admin.RecoverTopics, which change topics
// of all nodes: from the request to those who do it, and the answer back on the call's reactor.
//
// Threads: Confined to the call's reactor; the catalog answers on a thread of its own. Errors: as
// proto/belfry/v1/admin.proto says.
#pragma once

#include "belfry/v1/admin.pb.h"
#include "broker/frontend/grpc/service_context.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {

void SetTopic(const ServiceContext& context, const v1::SetTopicRequest& request,
              const rpc::Responder<v1::TopicSettings>& responder);
void EnsureTopics(const ServiceContext& context, v1::SetTopicRequest request,
                  const rpc::Responder<v1::TopicSettings>& responder);

void DeleteTopic(const ServiceContext& context, const v1::DeleteTopicRequest& request,
                 const rpc::Responder<v1::DeleteTopicResponse>& responder);

void ChangeNodes(const ServiceContext& context, const v1::ChangeNodesRequest& request,
                 const rpc::Responder<v1::ChangeNodesResponse>& responder);
void RecoverTopics(const ServiceContext& context, const v1::RecoverTopicsRequest& request,
                   const rpc::Responder<v1::RecoverTopicsResponse>& responder);

}  // namespace belfry::frontend::grpc
