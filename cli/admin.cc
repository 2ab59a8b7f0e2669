// SPDX-License-Identifier: Apache-2.0
#include "cli/admin.h"

#include <fmt/format.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "belfry/v1/admin.grpc.pb.h"
#include "cli/admin_problem.h"
#include "cli/client_setup.h"
#include "cli/pem_file.h"
#include "common/authorization.h"
#include "common/mutex.h"

namespace belfry::cli {

namespace {

// While another server is left to ask, one that does not answer a connection for so long is passed
// over.
constexpr Duration kAnswerPatience = std::chrono::seconds(1);

struct Server {
  std::string address;
  std::shared_ptr<grpc::Channel> channel;
  std::unique_ptr<v1::Admin::Stub> stub;
};

}  // namespace

struct Admin::Servers {
  std::vector<Server> all;
  bool tls = false;
  // Empty: we are nobody.
  Login login;
  Mutex mutex;
  // The call under way.
  grpc::ClientContext* asking BELFRY_GUARDED_BY(mutex) = nullptr;
  bool cancelled BELFRY_GUARDED_BY(mutex) = false;
};

namespace {

StatusOr<std::shared_ptr<grpc::ChannelCredentials>> CredentialsFor(const GlobalOptions& global) {
  if (global.tls_ca.empty()) return grpc::InsecureChannelCredentials();
  grpc::SslCredentialsOptions options;
  for (const auto& [path, text] : {std::pair{&global.tls_ca, &options.pem_root_certs},
                                   std::pair{&global.tls_cert, &options.pem_cert_chain},
                                   std::pair{&global.tls_key, &options.pem_private_key}}) {
    auto pem = ReadPem(*path);
    if (!pem.ok()) return pem.status();
    *text = *std::move(pem);
  }
  return grpc::SslCredentials(options);
}

std::shared_ptr<grpc::Channel> ChannelTo(
    const std::string& address, const std::shared_ptr<grpc::ChannelCredentials>& credentials) {
  grpc::ChannelArguments arguments;
  // Whoever polls for a broker that is starting wants to see it soon, not after gRPC's first
  // second.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 50);
  // How long one attempt may take: a machine under load needs more than a second now and then.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 5000);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 200);
  // As the client library connects: straight to the broker, whatever proxy the environment names
  // for the web, and without a DNS question about gRPC's own configuration.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  // With retries gRPC 1.51 may leave a call hanging for ever that begins just as the broker stops.
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  return grpc::CreateCustomChannel(address, credentials, arguments);
}

// Codes equal gRPC's one to one.
Status FromGrpc(const grpc::Status& status, const std::string& address, bool tls) {
  const bool unavailable = status.error_code() == grpc::StatusCode::UNAVAILABLE;
  return MakeStatus(static_cast<StatusCode>(status.error_code()),
                    fmt::format("{}: {}", address,
                                unavailable ? ConnectFailure(status.error_message(), tls)
                                            : status.error_message()));
}

// Nobody was there to answer.
bool IsSilence(const Status& status) {
  return status.code() == StatusCode::kUnavailable ||
         status.code() == StatusCode::kDeadlineExceeded;
}

auto DeadlineIn(Duration patience) {
  return std::chrono::system_clock::now() + std::chrono::ceil<std::chrono::microseconds>(patience);
}

// A token file is read for each call: `top` may run for days.
Status SayWhoWeAre(const Login& login, grpc::ClientContext& context) {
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
  context.AddMetadata(std::string(kAuthorizationKey), *authorization);
  return Status();
}

// A call that Cancel can end.
template <class AllServers>
class Asking {
 public:
  explicit Asking(AllServers& servers) : servers_(servers) {
    const MutexLock lock(servers_.mutex);
    servers_.asking = &context_;
    if (servers_.cancelled) context_.TryCancel();
  }
  ~Asking() {
    const MutexLock lock(servers_.mutex);
    servers_.asking = nullptr;
  }
  grpc::ClientContext& context() { return context_; }

 private:
  AllServers& servers_;
  grpc::ClientContext context_;
};

// A process that stands still takes connections and never answers; gRPC waits for its first frame.
bool Hangs(grpc::Channel& channel) {
  const auto deadline = DeadlineIn(kAnswerPatience);
  grpc_connectivity_state state = channel.GetState(/*try_to_connect=*/true);
  while (state == GRPC_CHANNEL_IDLE || state == GRPC_CHANNEL_CONNECTING) {
    if (!channel.WaitForStateChange(state, deadline)) return true;
    state = channel.GetState(true);
  }
  return false;
}

template <class AllServers>
void PutSilentLast(AllServers& servers) {
  for (size_t others = servers.all.size(); others > 1 && Hangs(*servers.all[0].channel); --others) {
    std::rotate(servers.all.begin(), servers.all.begin() + 1, servers.all.end());
  }
}

// One after the other, until one answers with OK. What a server answered tells more than that
// another one is silent.
template <class AllServers, class Ask>
Status AskEach(AllServers& servers, const Ask& ask) {
  std::optional<Status> told;
  PutSilentLast(servers);
  for (Server& server : servers.all) {
    Status status = ask(server);
    if (status.ok()) return status;
    if (!told || IsSilence(*told)) told = std::move(status);
  }
  return told.value_or(Unavailable("no server specified"));
}

template <class Request, class Response>
using Call = grpc::Status (v1::Admin::Stub::*)(grpc::ClientContext*, const Request&, Response*);

template <class Request, class Response, class AllServers>
Status AskOne(AllServers& servers, Server& server, Call<Request, Response> call,
              const Request& request, Duration patience, Response& response) {
  Asking<AllServers> asking(servers);
  if (Status wrong = SayWhoWeAre(servers.login, asking.context()); !wrong.ok()) return wrong;
  asking.context().set_deadline(DeadlineIn(patience));
  const grpc::Status answered = (server.stub.get()->*call)(&asking.context(), request, &response);
  return answered.ok() ? Status() : FromGrpc(answered, server.address, servers.tls);
}

// `address` gets that of the one that answered.
template <class Request, class Response, class AllServers>
StatusOr<Response> AskOnce(AllServers& servers, Call<Request, Response> call,
                           const Request& request, Duration patience,
                           std::string* address = nullptr) {
  Response response;
  const Status status = AskEach(servers, [&](Server& server) {
    const Status answered = AskOne(servers, server, call, request, patience, response);
    if (answered.ok() && address != nullptr) *address = server.address;
    return answered;
  });
  if (!status.ok()) return status;
  return response;
}

// The first that says anything is the only one from now on.
template <class AllServers>
StatusOr<v1::NodeStatus> ChooseServer(AllServers& servers, Duration patience) {
  Status silence = Unavailable("no server specified");
  PutSilentLast(servers);
  for (Server& server : servers.all) {
    v1::NodeStatus node;
    silence =
        AskOne(servers, server, &v1::Admin::Stub::GetNode, v1::GetNodeRequest(), patience, node);
    if (IsSilence(silence)) continue;
    std::vector<Server> first;
    first.push_back(std::move(server));
    servers.all = std::move(first);
    return node;
  }
  return silence;
}

// On the first server that is there, and later on no other. It is asked once: what breaks on the
// way may have been done.
template <class Request, class Response, class AllServers>
StatusOr<Response> ChangeOnce(
    AllServers& servers, Call<Request, Response> call, const Request& request, Duration patience,
    std::optional<Duration> to_answer = {},
    std::string_view advice = "the change may have been applied: check with belfry topic show") {
  if (Status chosen = ChooseServer(servers, patience).status(); !chosen.ok()) return chosen;
  Response response;
  const Status status =
      AskOne(servers, servers.all[0], call, request, to_answer.value_or(patience), response);
  if (status.ok()) return response;
  if (!IsSilence(status)) return status;
  return MakeStatus(StatusCode::kUnknown, fmt::format("{}; {}", MessageOf(status), advice));
}

template <class Request, class Response>
using PrepareList = std::unique_ptr<grpc::ClientAsyncReader<Response>> (v1::Admin::Stub::*)(
    grpc::ClientContext*, const Request&, grpc::CompletionQueue*);

// One list from one server. With a completion queue, because a plain call knows only a deadline for
// the whole list, and a long one takes as long as whoever reads it.
template <class Response>
class ListReader {
 public:
  ListReader(grpc::ClientContext& context, Duration patience)
      : context_(context), patience_(patience) {}
  ~ListReader() {
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }
  grpc::CompletionQueue& queue() { return queue_; }

  template <class Take>
  grpc::Status Read(grpc::ClientAsyncReader<Response>& reader, const Take& take) {
    reader.StartCall(this);
    Response item;
    for (bool more = Await(); more;) {
      reader.Read(&item, this);
      more = Await();
      if (more && !take(item)) {
        stopped_ = true;
        context_.TryCancel();
        break;
      }
    }
    grpc::Status status;
    reader.Finish(&status, this);
    Await();
    if (timed_out_) return {grpc::DEADLINE_EXCEEDED, "timed out waiting for data"};
    return stopped_ ? grpc::Status::OK : status;
  }

 private:
  // Of the one operation under way. When patience is over the call is cancelled, and then it ends
  // soon.
  bool Await() {
    void* tag = nullptr;
    bool ok = false;
    if (queue_.AsyncNext(&tag, &ok, DeadlineIn(patience_)) == grpc::CompletionQueue::GOT_EVENT) {
      return ok;
    }
    timed_out_ = true;
    context_.TryCancel();
    queue_.Next(&tag, &ok);
    return false;
  }

  grpc::ClientContext& context_;
  const Duration patience_;
  grpc::CompletionQueue queue_;
  bool timed_out_ = false;
  bool stopped_ = false;
};

// The next server is asked only as long as none has sent anything: a list is of one node.
template <class Request, class Response, class AllServers, class Take>
Status AskList(AllServers& servers, PrepareList<Request, Response> prepare, const Request& request,
               Duration patience, const Take& take) {
  std::optional<Status> broken;
  bool any = false;
  const Status status = AskEach(servers, [&](Server& server) {
    if (broken) return *broken;
    Asking<AllServers> asking(servers);
    if (Status wrong = SayWhoWeAre(servers.login, asking.context()); !wrong.ok()) return wrong;
    ListReader<Response> list(asking.context(), patience);
    const auto reader = (server.stub.get()->*prepare)(&asking.context(), request, &list.queue());
    const grpc::Status ended = list.Read(*reader, [&](const Response& item) {
      any = true;
      return take(item);
    });
    if (ended.ok()) return Status();
    Status failed = FromGrpc(ended, server.address, servers.tls);
    if (any) broken = failed;
    return failed;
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
  auto credentials = CredentialsFor(global);
  if (!credentials.ok()) return credentials.status();
  auto servers = std::make_unique<Servers>();
  servers->tls = !global.tls_ca.empty();
  servers->login = LoginFor(global);
  for (const std::string& address : global.servers) {
    auto channel = ChannelTo(address, *credentials);
    servers->all.push_back({address, channel, v1::Admin::NewStub(channel)});
  }
  return std::unique_ptr<Admin>(new Admin(std::move(servers)));
}

StatusOr<v1::NodeStatus> Admin::GetNode(Duration patience, std::string* server) {
  return AskOnce(*servers_, &v1::Admin::Stub::GetNode, v1::GetNodeRequest(), patience, server);
}

StatusOr<v1::Overview> Admin::GetOverview(Duration patience, std::string* server) {
  return AskOnce(*servers_, &v1::Admin::Stub::GetOverview, v1::GetOverviewRequest(), patience,
                 server);
}

StatusOr<v1::ListNodesResponse> Admin::ListNodes(Duration patience, std::string* server) {
  auto cluster =
      AskOnce(*servers_, &v1::Admin::Stub::ListNodes, v1::ListNodesRequest(), patience, server);
  if (cluster.ok() && cluster->nodes().empty()) {
    return Internal("the broker reported no nodes; check its log");
  }
  return cluster;
}

StatusOr<std::vector<std::string>> Admin::ListLogKeepers(Duration patience) {
  const auto answer =
      AskOnce(*servers_, &v1::Admin::Stub::GetSettings, v1::GetSettingsRequest(), patience);
  if (!answer.ok()) return answer.status();
  for (const v1::Setting& setting : answer->settings()) {
    if (setting.key() == "cluster.nodes") return NamesIn(setting.value());
  }
  return std::vector<std::string>();
}

StatusOr<std::vector<std::string>> Admin::ChangeNodes(const v1::ChangeNodesRequest& request,
                                                      Duration patience) {
  const auto answer = AskOnce(*servers_, &v1::Admin::Stub::ChangeNodes, request, patience);
  if (!answer.ok()) return answer.status();
  return std::vector<std::string>(answer->nodes().begin(), answer->nodes().end());
}

StatusOr<v1::RecoverTopicsResponse> Admin::RecoverTopics(const v1::RecoverTopicsRequest& request,
                                                         Duration patience) {
  return AskOnce(*servers_, &v1::Admin::Stub::RecoverTopics, request, patience);
}

StatusOr<Duration> Admin::DrainNode(const std::string& node_id, bool undrain, Duration patience) {
  v1::DrainNodeRequest request;
  request.set_node_id(node_id);
  request.set_undrain(undrain);
  const auto answer = AskOnce(*servers_, &v1::Admin::Stub::DrainNode, request, patience);
  if (!answer.ok()) return answer.status();
  return std::chrono::milliseconds(answer->window_ms());
}

StatusOr<v1::TopicStatus> Admin::GetTopic(const std::string& topic, bool cluster,
                                          Duration patience) {
  v1::GetTopicRequest request;
  request.set_topic(topic);
  request.set_cluster(cluster);
  return AskOnce(*servers_, &v1::Admin::Stub::GetTopic, request, patience);
}

StatusOr<v1::TopicSettings> Admin::SetTopic(const TopicSetCommand& command, Duration patience) {
  v1::SetTopicRequest request;
  request.set_topic(command.topic);
  request.set_wildcard(command.wildcard);
  request.set_reset(command.reset);
  request.set_delete_messages(command.yes);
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
    return ChangeOnce(*servers_, &v1::Admin::Stub::SetTopic, request, patience);
  }
  return ChangeOnce(*servers_, &v1::Admin::Stub::SetTopic, request, patience,
                    command.at_most.value_or(kCopying),
                    "the nodes may still be working on it; run the command again to wait for them");
}

StatusOr<v1::Overview> Admin::GetClusterOverview(Duration patience) {
  v1::GetOverviewRequest request;
  request.set_cluster(true);
  return AskOnce(*servers_, &v1::Admin::Stub::GetOverview, request, patience);
}

StatusOr<v1::GroupStatus> Admin::GetGroup(const std::string& group, Duration patience) {
  v1::GetGroupRequest request;
  request.set_group(group);
  return AskOnce(*servers_, &v1::Admin::Stub::GetGroup, request, patience);
}

StatusOr<v1::GroupStatus> Admin::ChangeGroup(const v1::ChangeGroupRequest& request,
                                             Duration patience) {
  return ChangeOnce(*servers_, &v1::Admin::Stub::ChangeGroup, request, patience, {},
                    "the change may have been applied: check with belfry group show");
}

Status Admin::DeleteTopic(const std::string& topic, Duration patience) {
  v1::DeleteTopicRequest request;
  request.set_topic(topic);
  return ChangeOnce(*servers_, &v1::Admin::Stub::DeleteTopic, request, patience).status();
}

StatusOr<v1::WhoAmIResponse> Admin::WhoAmI(Duration patience) {
  return AskOnce(*servers_, &v1::Admin::Stub::WhoAmI, v1::WhoAmIRequest(), patience);
}

StatusOr<v1::CheckRightResponse> Admin::CheckRight(const CanCommand& command, Duration patience) {
  v1::CheckRightRequest request;
  request.set_user(command.user);
  request.set_right(command.right);
  request.set_topic(command.topic);
  return AskOnce(*servers_, &v1::Admin::Stub::CheckRight, request, patience);
}

StatusOr<v1::SessionStatus> Admin::GetSession(const std::string& session_id, Duration patience) {
  v1::GetSessionRequest request;
  request.set_session_id(session_id);
  request.set_cluster(true);
  return AskOnce(*servers_, &v1::Admin::Stub::GetSession, request, patience);
}

Status Admin::KickSession(const std::string& session_id, Duration patience) {
  v1::KickSessionRequest request;
  request.set_session_id(session_id);
  return AskOnce(*servers_, &v1::Admin::Stub::KickSession, request, patience).status();
}

Status Admin::ListTopics(const std::string& filter, bool cluster, Duration patience,
                         const std::function<bool(const v1::TopicStatus&)>& take) {
  v1::ListTopicsRequest request;
  request.set_filter(filter);
  request.set_cluster(cluster);
  const PrepareList<v1::ListTopicsRequest, v1::TopicStatus> prepare =
      &v1::Admin::Stub::PrepareAsyncListTopics;
  return AskList(*servers_, prepare, request, patience, take);
}

Status Admin::ListSessions(bool slow_only, bool cluster, Duration patience,
                           const std::function<bool(const v1::SessionStatus&)>& take) {
  v1::ListSessionsRequest request;
  request.set_slow_only(slow_only);
  request.set_cluster(cluster);
  const PrepareList<v1::ListSessionsRequest, v1::SessionStatus> prepare =
      &v1::Admin::Stub::PrepareAsyncListSessions;
  return AskList(*servers_, prepare, request, patience, take);
}

Status Admin::Backup(const v1::BackupRequest& request, Duration patience, std::string* node_id,
                     const std::function<bool(const v1::BackupPiece&)>& take) {
  const auto node = ChooseServer(*servers_, patience);
  if (!node.ok()) return node.status();
  *node_id = node->node_id();
  const PrepareList<v1::BackupRequest, v1::BackupPiece> prepare =
      &v1::Admin::Stub::PrepareAsyncBackup;
  // A busy node may need longer to copy its stores than to answer.
  constexpr Duration kCopying = std::chrono::minutes(2);
  return AskList(*servers_, prepare, request, std::max(patience, kCopying), take);
}

void Admin::Cancel() {
  const MutexLock lock(servers_->mutex);
  servers_->cancelled = true;
  if (servers_->asking != nullptr) servers_->asking->TryCancel();
}

}  // namespace belfry::cli
