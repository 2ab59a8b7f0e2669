// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/grpc/admin_service.h"

#include <fmt/format.h>

#include <atomic>
#include <memory>
#include <optional>

#include "belfry/v1/admin.pb.h"
#include "broker/frontend/admin/ask_broker.h"
#include "broker/frontend/admin/cluster_status.h"
#include "broker/frontend/admin/look_up.h"
#include "broker/frontend/admin/node_status.h"
#include "broker/frontend/admin/permission.h"
#include "broker/frontend/admin/session_status.h"
#include "broker/frontend/grpc/backup_call.h"
#include "broker/frontend/grpc/group_backup_call.h"
#include "broker/frontend/grpc/group_calls.h"
#include "broker/frontend/grpc/inspection_calls.h"
#include "broker/frontend/grpc/rights_calls.h"
#include "broker/frontend/grpc/rule_list.h"
#include "broker/frontend/grpc/topic_list.h"
#include "broker/frontend/grpc/topic_settings_call.h"
#include "common/topic/filter.h"
#include "common/topic/topic.h"
#include "net/rpc/typed_method.h"

namespace belfry::frontend::grpc {
namespace {

// Lists of topics made at a time: each may hold TopicList::kBatchBytesMax.
constexpr int kTopicListsMax = 8;

// Where the session is; fails the call if it is nowhere.
template <class Response>
std::optional<core::SessionDirectory::Place> PlaceOf(core::Broker& home,
                                                     std::string_view session_id,
                                                     const rpc::Responder<Response>& responder) {
  const StatusOr<core::SessionId> id = admin::ParseSessionId(session_id);
  if (!id.ok()) {
    responder.Fail(id.status());
    return std::nullopt;
  }
  const auto place = home.node().sessions.Find(*id);
  if (!place) responder.Fail(admin::NoSession(session_id));
  return place;
}

void KickSession(const ServiceContext& context, const v1::KickSessionRequest& request,
                 const rpc::Responder<v1::KickSessionResponse>& responder) {
  core::Broker& home = context.broker(responder.call()->reactor());
  const auto place = PlaceOf(home, request.session_id(), responder);
  if (!place) return;
  const rpc::PeerInfo& peer = responder.call()->peer();
  context.shared.log.Info(
      "session kicked",
      {{"session", request.session_id()}, {"by", peer.principal}, {"by_address", peer.address}});
  admin::AskBroker(
      home.node(), place->reactor, home.self(),
      [id = place->session](core::Broker& broker) {
        return broker.EndSession(id, ErrorCode::kKicked);
      },
      [responder = responder, id = request.session_id()](bool ended) {
        if (ended) {
          responder.Answer(v1::KickSessionResponse());
        } else {
          responder.Fail(admin::NoSession(id));
        }
      });
}

template <class Request>
admin::Whose WhoseOf(const Request& request) {
  return request.cluster() ? admin::Whose::kCluster : admin::Whose::kNode;
}

// For what looks one thing up, and has found it or not.
template <class Response>
auto AnswerTo(const rpc::Responder<Response>& responder) {
  return [responder](const StatusOr<Response>& found) {
    if (found.ok()) {
      responder.Answer(*found);
    } else {
      responder.Fail(found.status());
    }
  };
}

// Sessions that the caller may not see are not there for it.
auto AnswerIfSeen(const rpc::Responder<v1::SessionStatus>& responder, const std::string& id) {
  return [responder, id, permission = admin::Permission(responder.call()->peer().login)](
             const StatusOr<v1::SessionStatus>& found) mutable {
    if (found.ok() && !permission.Sees(*found)) return responder.Fail(admin::NoSession(id));
    AnswerTo(responder)(found);
  };
}

std::unique_ptr<rpc::CallHandler> ListTopics(const ServiceContext& context,
                                             const v1::ListTopicsRequest& request, rpc::Call& call,
                                             const std::shared_ptr<std::atomic<int>>& lists) {
  Status valid;
  if (!request.glob().empty()) {
    valid = request.filter().empty() && IsPlainText(request.glob())
                ? ValidateFilter({FilterKind::kGlob, request.glob()}, kTopicBytesMax)
                : InvalidArgument("give either a filter, or a glob without control characters");
  } else if (!request.filter().empty()) {
    valid = ValidateFilter({FilterKind::kWildcard, request.filter()}, kTopicBytesMax);
  }
  if (valid.ok() && lists->fetch_add(1) >= kTopicListsMax) {
    lists->fetch_sub(1);
    valid = ResourceExhausted(
        fmt::format("{} topic listings are in progress; finish reading them, or try again later",
                    kTopicListsMax));
  }
  if (!valid.ok()) {
    call.Finish(valid);
    return nullptr;
  }
  std::shared_ptr<void> place(lists.get(), [lists](void*) { lists->fetch_sub(1); });
  return std::make_unique<TopicList>(context, request, call, std::move(place));
}

// There is room for one copy, and one is enough.
std::unique_ptr<rpc::CallHandler> Backup(const ServiceContext& context,
                                         const v1::BackupRequest& request, rpc::Call& call,
                                         const std::shared_ptr<std::atomic<bool>>& busy) {
  if (busy->exchange(true)) {
    call.Finish(ResourceExhausted("another backup of this node is in progress; try again later"));
    return nullptr;
  }
  std::shared_ptr<void> place(busy.get(), [busy](void*) { busy->store(false); });
  return std::make_unique<BackupCall>(context, request, call, std::move(place));
}

void GetOverview(const ServiceContext& context, const v1::GetOverviewRequest& request,
                 const rpc::Responder<v1::Overview>& responder) {
  core::Broker& home = context.broker(responder.call()->reactor());
  admin::OverviewBoard& board = request.cluster() && context.cluster_overview != nullptr
                                    ? *context.cluster_overview
                                    : *context.overview;
  board.Ask([&node = home.node(), home = home.self(), responder = responder,
             permission =
                 admin::Permission(responder.call()->peer().login)](v1::Overview overview) mutable {
    permission.LeaveOutHidden(overview);
    node.control(home, [responder = std::move(responder), overview = std::move(overview)](
                           core::Broker&) { responder.Answer(overview); });
  });
}

void DrainNode(const ServiceContext& context, const v1::DrainNodeRequest& request,
               const rpc::Responder<v1::DrainNodeResponse>& responder) {
  if (!request.node_id().empty() && request.node_id() != context.node_id) {
    return responder.Fail(
        NotFound(fmt::format("this is node {}, not {}", context.node_id, request.node_id())));
  }
  if (!request.undrain() && context.endpoints.Get()->others.empty()) {
    return responder.Fail(
        FailedPrecondition("no other node in the cluster serves clients, so this node's clients "
                           "have nowhere to go; to stop the node anyway, send SIGTERM"));
  }
  if (!context.set_drained(!request.undrain())) {
    return responder.Fail(
        FailedPrecondition("the node is still joining its cluster, and has no clients yet"));
  }
  v1::DrainNodeResponse response;
  response.set_window_ms(static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(context.drain_window).count()));
  responder.Answer(response);
}

void AddSessions(rpc::ServiceTable& table, const ServiceContext& context) {
  rpc::AddUnary<v1::GetSessionRequest, v1::SessionStatus>(
      table, "/belfry.v1.Admin/GetSession", {},
      [&context](const v1::GetSessionRequest& request,
                 const rpc::Responder<v1::SessionStatus>& responder) {
        admin::LookUpSession(context, context.broker(responder.call()->reactor()).self(),
                             WhoseOf(request), request.session_id(),
                             AnswerIfSeen(responder, request.session_id()));
      });
  rpc::AddUnary<v1::KickSessionRequest, v1::KickSessionResponse>(
      table, "/belfry.v1.Admin/KickSession", {},
      [&context](const v1::KickSessionRequest& request,
                 const rpc::Responder<v1::KickSessionResponse>& responder) {
        KickSession(context, request, responder);
      });
}

void AddTopics(rpc::ServiceTable& table, const ServiceContext& context) {
  rpc::AddServerStreaming<v1::ListTopicsRequest>(
      table, "/belfry.v1.Admin/ListTopics", {},
      [&context, lists = std::make_shared<std::atomic<int>>(0)](
          const v1::ListTopicsRequest& request, rpc::Call& call) {
        return ListTopics(context, request, call, lists);
      });
  rpc::AddServerStreaming<v1::ListTopicRulesRequest>(
      table, "/belfry.v1.Admin/ListTopicRules", {},
      [&context](const v1::ListTopicRulesRequest& /*request*/, rpc::Call& call) {
        return std::make_unique<RuleList>(context, call);
      });
  rpc::AddUnary<v1::GetTopicRequest, v1::TopicStatus>(
      table, "/belfry.v1.Admin/GetTopic", {},
      [&context](const v1::GetTopicRequest& request,
                 const rpc::Responder<v1::TopicStatus>& responder) {
        const Status permitted = admin::Permission(responder.call()->peer().login)
                                     .Ask(Right::kOperate, {FilterKind::kLiteral, request.topic()});
        if (!permitted.ok()) return responder.Fail(permitted);
        admin::LookUpTopic(
            context, context.broker(responder.call()->reactor()).self(), WhoseOf(request),
            request.topic(),
            [responder, permission = admin::Permission(responder.call()->peer().login)](
                StatusOr<v1::TopicStatus> found) mutable {
              if (found.ok()) permission.LeaveOutHidden(*found);
              AnswerTo(responder)(found);
            });
      });
  rpc::AddUnary<v1::SetTopicRequest, v1::TopicSettings>(
      table, "/belfry.v1.Admin/SetTopic", {},
      [&context](const v1::SetTopicRequest& request,
                 const rpc::Responder<v1::TopicSettings>& responder) {
        SetTopic(context, request, responder);
      });
  rpc::AddUnary<v1::SetTopicRequest, v1::TopicSettings>(
      table, "/belfry.v1.Admin/EnsureTopics", {},
      [&context](const v1::SetTopicRequest& request,
                 const rpc::Responder<v1::TopicSettings>& responder) {
        EnsureTopics(context, request, responder);
      });
  rpc::AddUnary<v1::DeleteTopicRequest, v1::DeleteTopicResponse>(
      table, "/belfry.v1.Admin/DeleteTopic", {},
      [&context](const v1::DeleteTopicRequest& request,
                 const rpc::Responder<v1::DeleteTopicResponse>& responder) {
        DeleteTopic(context, request, responder);
      });
}

}  // namespace

void AddAdminService(rpc::ServiceTable& table, const ServiceContext& context) {
  rpc::AddUnary<v1::GetNodeRequest, v1::NodeStatus>(
      table, "/belfry.v1.Admin/GetNode", {},
      [&context](const v1::GetNodeRequest&, const rpc::Responder<v1::NodeStatus>& responder) {
        v1::NodeStatus status = admin::NodeStatusOf(context);
        admin::Permission(responder.call()->peer().login).LeaveOutHidden(status);
        responder.Answer(status);
      });
  if (context.overview != nullptr) {
    rpc::AddUnary<v1::GetOverviewRequest, v1::Overview>(
        table, "/belfry.v1.Admin/GetOverview", {},
        [&context](const v1::GetOverviewRequest& request,
                   const rpc::Responder<v1::Overview>& responder) {
          GetOverview(context, request, responder);
        });
  }
  rpc::AddUnary<v1::ListNodesRequest, v1::ListNodesResponse>(
      table, "/belfry.v1.Admin/ListNodes", {},
      [&context](const v1::ListNodesRequest&,
                 const rpc::Responder<v1::ListNodesResponse>& responder) {
        responder.Answer(admin::NodesOf(context));
      });
  rpc::AddUnary<v1::GetSettingsRequest, v1::GetSettingsResponse>(
      table, "/belfry.v1.Admin/GetSettings", {},
      [&context](const v1::GetSettingsRequest&,
                 const rpc::Responder<v1::GetSettingsResponse>& responder) {
        responder.Answer(SettingsOf(context));
      });
  AddRightsCalls(table);
  AddSessions(table, context);
  AddInspectionCalls(table, context);
  AddTopics(table, context);
  AddGroupCalls(table, context);
  if (context.backups.run) {
    rpc::AddServerStreaming<v1::BackupRequest>(
        table, "/belfry.v1.Admin/Backup", {},
        [&context, busy = std::make_shared<std::atomic<bool>>(false)](
            const v1::BackupRequest& request, rpc::Call& call) {
          return Backup(context, request, call, busy);
        });
    rpc::AddServerStreaming<v1::BackupGroupsRequest>(
        table, "/belfry.v1.Admin/BackupGroups", {},
        [&context](const v1::BackupGroupsRequest&, rpc::Call& call) {
          return std::make_unique<GroupBackupCall>(context.broker(call.reactor()), call);
        });
  }
  rpc::AddUnary<v1::DrainNodeRequest, v1::DrainNodeResponse>(
      table, "/belfry.v1.Admin/DrainNode", {},
      [&context](const v1::DrainNodeRequest& request,
                 const rpc::Responder<v1::DrainNodeResponse>& responder) {
        DrainNode(context, request, responder);
      });
  rpc::AddUnary<v1::ChangeNodesRequest, v1::ChangeNodesResponse>(
      table, "/belfry.v1.Admin/ChangeNodes", {},
      [&context](const v1::ChangeNodesRequest& request,
                 const rpc::Responder<v1::ChangeNodesResponse>& responder) {
        ChangeNodes(context, request, responder);
      });
  rpc::AddUnary<v1::RecoverTopicsRequest, v1::RecoverTopicsResponse>(
      table, "/belfry.v1.Admin/RecoverTopics", {},
      [&context](const v1::RecoverTopicsRequest& request,
                 const rpc::Responder<v1::RecoverTopicsResponse>& responder) {
        RecoverTopics(context, request, responder);
      });
}

}  // namespace belfry::frontend::grpc
