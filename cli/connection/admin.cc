// SPDX-License-Identifier: Apache-2.0
#include "cli/connection/admin.h"

#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "cli/connection/admin_problem.h"
#include "cli/connection/channel.h"
#include "cli/connection/client_setup.h"
#include "cli/terminal/question.h"
#include "cli/text/advice.h"
#include "common/authorization.h"
#include "common/client_names.h"
#include "common/unix_address.h"
#include "net/reactor/host_port.h"
#include "net/rpc/tls_context.h"

namespace belfry::cli {

struct Admin::Servers {
  SystemClock clock;
  reactor::Reactor reactor{0, clock};
  // Never changes, so that Cancel may use it.
  std::vector<std::unique_ptr<Channel>> channels;
  // Those to ask, in order.
  std::vector<Channel*> all;
  // Empty: we are nobody.
  Login login;
};

namespace {

using Servers = Admin::Servers;
using Proto = google::protobuf::MessageLite;

// While another server is left to ask, one that does not answer a connection for so long is passed
// over.
constexpr Duration kAnswerPatience = std::chrono::seconds(1);

// Nobody was there to answer, or the server cannot serve the call now. Another server may.
bool IsUnserved(const Status& status) {
  return status.code() == StatusCode::kUnavailable ||
         status.code() == StatusCode::kDeadlineExceeded;
}

// A token file is read for each call: `top` may run for days.
Status SayWhoWeAre(const Login& login, rpc::CallOptions& options) {
  if (!login) return Status();
  const Credentials credentials = login();
  const auto check = [](const std::string& wrong) {
    return InvalidArgument(wrong + "; check --token-file");
  };
  if (credentials.error) return check(credentials.error.text);
  const StatusOr<std::string> authorization =
      credentials.token.empty() ? PasswordAuthorization(credentials.user, credentials.password)
                                : TokenAuthorization(credentials.token);
  if (!authorization.ok()) return check(MessageOf(authorization.status()));
  options.metadata.emplace_back(kAuthorizationKey, *authorization);
  return Status();
}

// A process that stands still takes connections and never answers.
void PutSilentLast(Servers& servers) {
  for (size_t others = servers.all.size(); others > 1; --others) {
    if (servers.all[0]->Connect(kAnswerPatience).code() != StatusCode::kDeadlineExceeded) return;
    std::rotate(servers.all.begin(), servers.all.begin() + 1, servers.all.end());
  }
}

// One after the other, until one answers with OK. What a server answered tells more than that
// another one is silent.
Status AskEach(Servers& servers, const std::function<Status(Channel&)>& ask) {
  std::optional<Status> told;
  PutSilentLast(servers);
  for (Channel* const server : servers.all) {
    Status status = ask(*server);
    if (status.ok()) return status;
    if (!told || IsNoResponse(*told) || (IsUnserved(*told) && !IsNoResponse(status))) {
      told = std::move(status);
    }
  }
  return told.value_or(Unavailable("no server specified"));
}

// Each answer is left in `response`. `take`: for a list, which it ends by returning false.
Status AskOne(Servers& servers, Channel& server, std::string_view method, const Proto& request,
              Duration patience, Proto& response, const std::function<bool()>& take = nullptr) {
  rpc::CallOptions options;
  if (Status wrong = SayWhoWeAre(servers.login, options); !wrong.ok()) return wrong;
  bool has_response = false;
  bool is_malformed = false;
  Status status = server.Call(fmt::format("/belfry.v1.Admin/{}", method), options,
                              request.SerializeAsString(), patience, [&](std::string_view bytes) {
                                has_response = true;
                                is_malformed = !response.ParseFromArray(
                                    bytes.data(), static_cast<int>(bytes.size()));
                                return !is_malformed && (!take || take());
                              });
  if (is_malformed || (status.ok() && !take && !has_response)) {
    status = Internal("the response is not one of Belfry's Admin service");
  }
  if (status.ok()) return status;
  const std::string text = MessageOf(status);
  if (IsAnswer(status)) {
    return AsAnswer(MakeStatus(status.code(), fmt::format("{}: {}", server.address(), text)));
  }
  const bool names_server = IsUnserved(status) && text.find(server.address()) != std::string::npos;
  return MakeStatus(status.code(),
                    names_server ? text : fmt::format("{}: {}", server.address(), text));
}

// `address` gets that of the one that answered.
template <class Response>
StatusOr<Response> AskOnce(Servers& servers, std::string_view method, const Proto& request,
                           Duration patience, std::string* address = nullptr) {
  Response response;
  const Status status = AskEach(servers, [&](Channel& server) {
    Status answered = AskOne(servers, server, method, request, patience, response);
    if (answered.ok() && address != nullptr) *address = server.address();
    return answered;
  });
  if (!status.ok()) return status;
  return response;
}

// The first that says anything is the only one from now on.
StatusOr<v1::NodeStatus> ChooseServer(Servers& servers, Duration patience) {
  Status silence = Unavailable("no server specified");
  PutSilentLast(servers);
  for (Channel* const server : servers.all) {
    v1::NodeStatus node;
    silence = AskOne(servers, *server, "GetNode", v1::GetNodeRequest(), patience, node);
    if (IsUnserved(silence)) continue;
    servers.all = {server};
    return node;
  }
  return silence;
}

// On the first server that is there, and later on no other. It is asked once: what breaks on the
// way may have been done.
template <class Response>
StatusOr<Response> ChangeOnce(
    Servers& servers, std::string_view method, const Proto& request, Duration patience,
    std::optional<Duration> to_answer = {},
    std::string_view advice = "the change may have been applied: check with belfry topic show") {
  if (Status chosen = ChooseServer(servers, patience).status(); !chosen.ok()) return chosen;
  Response response;
  const Status status =
      AskOne(servers, *servers.all[0], method, request, to_answer.value_or(patience), response);
  if (status.ok()) return response;
  if (!IsUnserved(status)) return status;
  std::string problem = MessageOf(status);
  if (problem.ends_with(kNoDataInTime)) problem += fmt::format(" ({})", kLateCause);
  return MakeStatus(StatusCode::kUnknown, fmt::format("{}; {}", problem, advice));
}

// The next server is asked only as long as none has sent anything: a list is of one node.
template <class Response>
Status AskList(Servers& servers, std::string_view method, const Proto& request, Duration patience,
               const std::function<bool(const Response&)>& take) {
  std::optional<Status> broken;
  bool any = false;
  const Status status = AskEach(servers, [&](Channel& server) {
    if (broken) return *broken;
    Response item;
    Status ended = AskOne(servers, server, method, request, patience, item, [&] {
      any = true;
      return take(item);
    });
    if (any && !ended.ok()) broken = ended;
    return ended;
  });
  return broken.value_or(status);
}

// Of a list as it stands in the configuration: ["a", "b"]. No name has a quote in it.
std::vector<std::string> NamesIn(std::string_view list) {
  std::vector<std::string> names;
  while (true) {
    const size_t begin = list.find('"');
    const size_t end = begin == std::string_view::npos ? begin : list.find('"', begin + 1);
    if (end == std::string_view::npos) return names;
    names.emplace_back(list.substr(begin + 1, end - begin - 1));
    list.remove_prefix(end + 1);
  }
}

}  // namespace

Admin::Admin(std::unique_ptr<Servers> servers) : servers_(std::move(servers)) {}
Admin::~Admin() = default;

StatusOr<std::unique_ptr<Admin>> Admin::Create(const GlobalOptions& global) {
  std::unique_ptr<Servers> servers;
  try {
    servers = std::make_unique<Servers>();
  } catch (const std::system_error& error) {
    return Internal("cannot start an event loop: " + error.code().message());
  }
  servers->login = LoginFor(global);
  rpc::ClientOptions options;
  if (!global.tls_ca.empty()) {
    auto context = rpc::LoadClientTls({.cert = global.tls_cert,
                                       .key = global.tls_key,
                                       .client_ca = global.tls_ca,
                                       .table = "",
                                       .cert_key = "--tls-cert",
                                       .key_key = "--tls-key",
                                       .ca_key = "--tls-ca"});
    if (!context.ok()) {
      return InvalidArgument(WithAdvice(std::string(MessageOf(context.status())),
                                        "check the path and its permissions"));
    }
    options.tls_context = *std::move(context);
    for (const std::string& server : global.named_servers) {
      if (!IsUnixAddress(server)) options.tls_other_names.emplace_back(reactor::HostOf(server));
    }
  }
  // Signals are for the command's own threads; a new thread has the mask of its maker.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  servers->reactor.Start();
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  for (const std::string& address : global.servers) {
    options.address = address;
    servers->channels.push_back(std::make_unique<Channel>(servers->reactor, options));
    servers->all.push_back(servers->channels.back().get());
  }
  return std::unique_ptr<Admin>(new Admin(std::move(servers)));
}

StatusOr<v1::NodeStatus> Admin::GetNode(Duration patience, std::string* server) {
  return AskOnce<v1::NodeStatus>(*servers_, "GetNode", v1::GetNodeRequest(), patience, server);
}

StatusOr<v1::Overview> Admin::GetOverview(Duration patience, std::string* server) {
  return AskOnce<v1::Overview>(*servers_, "GetOverview", v1::GetOverviewRequest(), patience,
                               server);
}

StatusOr<v1::ListNodesResponse> Admin::ListNodes(Duration patience, std::string* server) {
  auto cluster = AskOnce<v1::ListNodesResponse>(*servers_, "ListNodes", v1::ListNodesRequest(),
                                                patience, server);
  if (cluster.ok() && cluster->nodes().empty()) {
    return Internal("the broker reported no nodes; check its log");
  }
  return cluster;
}

StatusOr<std::vector<std::string>> Admin::ListLogKeepers(Duration patience) {
  const auto answer = AskOnce<v1::GetSettingsResponse>(*servers_, "GetSettings",
                                                       v1::GetSettingsRequest(), patience);
  if (!answer.ok()) return answer.status();
  for (const v1::Setting& setting : answer->settings()) {
    if (setting.key() == "cluster.nodes") return NamesIn(setting.value());
  }
  return std::vector<std::string>();
}

StatusOr<v1::ChangeNodesResponse> Admin::ChangeNodes(const v1::ChangeNodesRequest& request,
                                                     Duration patience) {
  return AskOnce<v1::ChangeNodesResponse>(*servers_, "ChangeNodes", request, patience);
}

StatusOr<v1::RecoverTopicsResponse> Admin::RecoverTopics(const v1::RecoverTopicsRequest& request,
                                                         Duration patience) {
  return AskOnce<v1::RecoverTopicsResponse>(*servers_, "RecoverTopics", request, patience);
}

StatusOr<Duration> Admin::DrainNode(const std::string& node_id, bool undrain, Duration patience) {
  v1::DrainNodeRequest request;
  request.set_node_id(node_id);
  request.set_undrain(undrain);
  const auto answer = AskOnce<v1::DrainNodeResponse>(*servers_, "DrainNode", request, patience);
  if (!answer.ok()) return answer.status();
  return std::chrono::milliseconds(answer->window_ms());
}

StatusOr<v1::TopicStatus> Admin::GetTopic(const std::string& topic, bool cluster,
                                          Duration patience) {
  v1::GetTopicRequest request;
  request.set_topic(topic);
  request.set_cluster(cluster);
  return AskOnce<v1::TopicStatus>(*servers_, "GetTopic", request, patience);
}

StatusOr<v1::TopicSettings> Admin::SetTopic(const TopicSetCommand& command, Duration patience) {
  v1::SetTopicRequest request;
  *(command.glob ? request.mutable_glob() : request.mutable_topic()) = command.topic;
  request.set_wildcard(command.wildcard);
  request.set_reset(command.reset);
  request.set_delete_messages(command.yes);
  request.set_protect_messages(command.protect);
  v1::TopicSettings& settings = *request.mutable_settings();
  if (command.replay) settings.set_replay(std::string(ReplayKindName(*command.replay)));
  if (command.durability) settings.set_durability(std::string(DurabilityName(*command.durability)));
  if (command.retain_age) {
    settings.set_retain_age_ms(static_cast<uint64_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(*command.retain_age).count()));
  }
  if (command.retain_bytes) settings.set_retain_bytes(*command.retain_bytes);
  if (command.retain_messages) settings.set_retain_messages(*command.retain_messages);
  if (command.replicas) settings.set_replicas(static_cast<uint32_t>(*command.replicas));
  if (command.keys) settings.set_keys(*command.keys);
  constexpr Duration kCopying = std::chrono::hours(24);
  // Nodes may have to copy messages, or to get ready for it.
  const bool may_move = command.replicas || command.replay || command.reset;
  if (!may_move) {
    return ChangeOnce<v1::TopicSettings>(*servers_, "SetTopic", request, patience);
  }
  return ChangeOnce<v1::TopicSettings>(
      *servers_, "SetTopic", request, patience, command.at_most.value_or(kCopying),
      "the nodes may still be working on it; run the command again to wait for them");
}

StatusOr<v1::Overview> Admin::GetClusterOverview(Duration patience, std::string* server) {
  v1::GetOverviewRequest request;
  request.set_cluster(true);
  return AskOnce<v1::Overview>(*servers_, "GetOverview", request, patience, server);
}

StatusOr<v1::GroupStatus> Admin::GetGroup(const std::string& group, Duration patience) {
  v1::GetGroupRequest request;
  request.set_group(group);
  return AskOnce<v1::GroupStatus>(*servers_, "GetGroup", request, patience);
}

StatusOr<v1::GroupStatus> Admin::ChangeGroup(const v1::ChangeGroupRequest& request,
                                             Duration patience) {
  return ChangeOnce<v1::GroupStatus>(
      *servers_, "ChangeGroup", request, patience, {},
      "the change may have been applied: check with belfry group show");
}

StatusOr<v1::DeleteTopicResponse> Admin::DeleteTopic(const std::string& topic, Duration patience) {
  v1::DeleteTopicRequest request;
  request.set_topic(topic);
  return ChangeOnce<v1::DeleteTopicResponse>(*servers_, "DeleteTopic", request, patience);
}

StatusOr<v1::PendingMessages> Admin::ListPendingMessages(
    const v1::ListPendingMessagesRequest& request, Duration patience) {
  return AskOnce<v1::PendingMessages>(*servers_, "ListPendingMessages", request, patience);
}

StatusOr<v1::ListPublishersResponse> Admin::ListPublishers(const PublishersCommand& command,
                                                           Duration patience) {
  v1::ListPublishersRequest request;
  request.set_topic(command.topic);
  request.set_client(command.client);
  return AskOnce<v1::ListPublishersResponse>(*servers_, "ListPublishers", request, patience);
}

StatusOr<v1::WhoAmIResponse> Admin::WhoAmI(Duration patience) {
  return AskOnce<v1::WhoAmIResponse>(*servers_, "WhoAmI", v1::WhoAmIRequest(), patience);
}

StatusOr<v1::CheckRightResponse> Admin::CheckRight(const CanCommand& command, Duration patience) {
  v1::CheckRightRequest request;
  request.set_user(command.user);
  request.set_right(command.right);
  request.set_topic(command.topic);
  return AskOnce<v1::CheckRightResponse>(*servers_, "CheckRight", request, patience);
}

StatusOr<v1::SessionStatus> Admin::GetSession(const std::string& session_id, Duration patience) {
  v1::GetSessionRequest request;
  request.set_session_id(session_id);
  request.set_cluster(true);
  return AskOnce<v1::SessionStatus>(*servers_, "GetSession", request, patience);
}

Status Admin::KickSession(const std::string& session_id, Duration patience) {
  v1::KickSessionRequest request;
  request.set_session_id(session_id);
  return AskOnce<v1::KickSessionResponse>(*servers_, "KickSession", request, patience).status();
}

StatusOr<v1::FindHoldersResponse> Admin::FindHolders(const v1::FindHoldersRequest& request,
                                                     Duration patience) {
  return AskOnce<v1::FindHoldersResponse>(*servers_, "FindHolders", request, patience);
}

StatusOr<v1::DeliveryExplanation> Admin::ExplainDelivery(const WhyCommand& command,
                                                         Duration patience) {
  v1::ExplainDeliveryRequest request;
  request.set_client(command.client);
  request.set_topic(command.topic);
  return AskOnce<v1::DeliveryExplanation>(*servers_, "ExplainDelivery", request, patience);
}

StatusOr<v1::DiskUse> Admin::GetDiskUse(Duration patience) {
  return AskOnce<v1::DiskUse>(*servers_, "GetDiskUse", v1::GetDiskUseRequest(), patience);
}

v1::ListTopicsRequest TopicsMatching(const std::string& filter, bool is_glob) {
  v1::ListTopicsRequest request;
  *(is_glob ? request.mutable_glob() : request.mutable_filter()) = filter;
  request.set_cluster(true);
  return request;
}

// Commands delete and kick what these two list, and a broker ignores a field that it does not know.
// So the selection is checked here, too.
Status Admin::ListTopics(const v1::ListTopicsRequest& request, Duration patience,
                         const Take<v1::TopicStatus>& take) {
  return AskList<v1::TopicStatus>(
      *servers_, "ListTopics", request, patience, [&](const v1::TopicStatus& topic) {
        const bool is_wanted =
            topic.topic() > request.after() &&
            (request.glob().empty() || Matches({FilterKind::kGlob, request.glob()}, topic.topic()));
        return (!is_wanted && topic.missing_nodes().empty()) || take(topic);
      });
}

Status Admin::ListSessions(const v1::ListSessionsRequest& request, Duration patience,
                           const Take<v1::SessionStatus>& take) {
  return AskList<v1::SessionStatus>(
      *servers_, "ListSessions", request, patience, [&](const v1::SessionStatus& session) {
        const bool is_wanted = IsSessionOf(request.client(), session);
        return (!is_wanted && session.missing_nodes().empty()) || take(session);
      });
}

Status Admin::ListSubscriptions(const std::string& topic, const std::string& client,
                                Duration patience, const Take<v1::SubscriptionStatus>& take) {
  v1::ListSubscriptionsRequest request;
  request.set_topic(topic);
  request.set_client(client);
  return AskList(*servers_, "ListSubscriptions", request, patience, take);
}

Status Admin::ListTopicRules(Duration patience, const Take<v1::TopicRuleStatus>& take) {
  return AskList(*servers_, "ListTopicRules", v1::ListTopicRulesRequest(), patience, take);
}

Status Admin::ListDeadLetters(const v1::ListDeadLettersRequest& request, Duration patience,
                              const Take<v1::DeadLetter>& take) {
  return AskList(*servers_, "ListDeadLetters", request, patience, take);
}

Status Admin::Backup(const v1::BackupRequest& request, Duration patience, std::string* node_id,
                     const std::function<bool(const v1::BackupPiece&)>& take) {
  const auto node = ChooseServer(*servers_, patience);
  if (!node.ok()) return node.status();
  *node_id = node->node_id();
  // A busy node may need longer to copy its stores than to answer.
  constexpr Duration kCopying = std::chrono::minutes(2);
  return AskList(*servers_, "Backup", request, std::max(patience, kCopying), take);
}

StatusOr<v1::BackupPiece> Admin::BackupGroups(Duration patience) {
  v1::BackupPiece whole;
  const Status read = AskList<v1::BackupPiece>(*servers_, "BackupGroups", v1::BackupGroupsRequest(),
                                               patience, [&whole](const v1::BackupPiece& piece) {
                                                 whole.set_file(piece.file());
                                                 whole.mutable_bytes()->append(piece.bytes());
                                                 return true;
                                               });
  if (!read.ok()) return read;
  return whole;
}

void Admin::Cancel() {
  for (const auto& channel : servers_->channels) channel->Cancel();
}

}  // namespace belfry::cli
