// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/console/console_api.h"

#include <fmt/format.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <string>
#include <string_view>

#include "belfry/v1/admin.pb.h"
#include "belfry/v1/broker.pb.h"
#include "broker/frontend/console/console_call.h"
#include "broker/frontend/console/tail_sampler.h"
#include "broker/observability/escape.h"
#include "common/client_names.h"
#include "net/http/query.h"

namespace belfry::frontend::console {
namespace {

using belfry::http::Query;
using google::protobuf::Message;

constexpr char kJsonLines[] = "application/x-ndjson";
constexpr uint64_t kRowsMax = 10'000;
constexpr uint64_t kUsualPayloadBytes = 4096;

enum class Kind : uint8_t {
  // Returns names and statistics, as /status.json does.
  kLook,
  kPayloads,
  kTail,
  kAction,
};

struct Method {
  std::string_view service;
  std::string_view name;
  Kind kind;
};

constexpr std::array<Method, 17> kMethods = {{
    {"Admin", "ListTopics", Kind::kLook},
    {"Admin", "ListTopicRules", Kind::kLook},
    {"Admin", "ListSessions", Kind::kLook},
    {"Admin", "ListSubscriptions", Kind::kLook},
    {"Admin", "ListPublishers", Kind::kLook},
    {"Admin", "FindHolders", Kind::kLook},
    {"Admin", "ExplainDelivery", Kind::kLook},
    {"Admin", "GetGroup", Kind::kLook},
    {"Admin", "GetDiskUse", Kind::kLook},
    {"Admin", "ListDeadLetters", Kind::kPayloads},
    {"Admin", "ListPendingMessages", Kind::kPayloads},
    {"Broker", "Fetch", Kind::kPayloads},
    {"Broker", "Subscribe", Kind::kTail},
    {"Broker", "Publish", Kind::kAction},
    {"Admin", "SetTopic", Kind::kAction},
    {"Admin", "DeleteTopic", Kind::kAction},
    {"Admin", "ChangeGroup", Kind::kAction},
}};

const Message& PrototypeOf(const google::protobuf::Descriptor* type) {
  return *google::protobuf::MessageFactory::generated_factory()->GetPrototype(type);
}

const google::protobuf::MethodDescriptor& DescriptorOf(const Method& method) {
  const google::protobuf::FileDescriptor& file =
      *(method.service == "Admin" ? v1::TopicStatus::descriptor() : v1::Message::descriptor())
           ->file();
  return *file.FindServiceByName(std::string(method.service))
              ->FindMethodByName(std::string(method.name));
}

StatusOr<uint64_t> NumberOf(const Query& query, std::string_view name, uint64_t usual,
                            uint64_t most) {
  const auto text = query.Find(name);
  if (!text) return usual;
  uint64_t number = 0;
  const char* const end = text->data() + text->size();
  const auto [parsed_to, error] = std::from_chars(text->data(), end, number);
  if (error == std::errc() && parsed_to == end && number <= most) return number;
  return InvalidArgument(fmt::format("{} must be a number up to {}", name, most));
}

StatusOr<std::unique_ptr<RowWriter>> WriterFor(const Method& method, std::string_view parameters) {
  const StatusOr<Query> query = Query::Parse(parameters);
  if (!query.ok()) return query.status();
  const Status known =
      method.name == "ListTopics"     ? query->Check(method.name, {}, {"limit", "sort", "depth"})
      : method.name == "ListSessions" ? query->Check(method.name, {}, {"limit", "sort", "match"})
                                      : query->Check(method.name, {}, {"limit", "payload_bytes"});
  const auto limit = NumberOf(*query, "limit", kRowsMax, kRowsMax);
  const auto depth = NumberOf(*query, "depth", 0, UINT8_MAX);
  const auto bytes = NumberOf(*query, "payload_bytes", kUsualPayloadBytes, UINT32_MAX);
  for (const Status& status : {known, limit.status(), depth.status(), bytes.status()}) {
    if (!status.ok()) return status;
  }
  if (method.kind == Kind::kTail) return std::make_unique<TailSampler>(*bytes);
  if (!query->Has("sort") && !query->Has("match") && *depth == 0) {
    return MakeListWriter(PrototypeOf(DescriptorOf(method).output_type()), *limit, *bytes);
  }
  const std::string order(query->Find("sort").value_or("name"));
  const auto name_of = [](const auto& named) { return named.first; };
  if (method.name == "ListSessions") {
    const auto* const sort = std::ranges::find(kSessionSorts, order, name_of);
    if (sort == kSessionSorts.end()) return InvalidArgument("sessions have no such order");
    return MakeSessionOrderWriter(sort->second, std::string(query->Find("match").value_or("")),
                                  *limit);
  }
  const auto* const sort = std::ranges::find(kTopicSorts, order, name_of);
  if (sort == kTopicSorts.end()) return InvalidArgument("topics have no such order");
  return MakeTopicOrderWriter({sort->second, static_cast<uint32_t>(*depth), *limit});
}

// For the log, which must not show what was published.
std::string SummaryOf(const Message& request) {
  if (request.GetDescriptor() != v1::PublishRequest::descriptor())
    return request.ShortDebugString();
  v1::PublishRequest publishes;
  publishes.CopyFrom(request);
  std::string summary;
  for (const v1::Publish& publish : publishes.messages()) {
    summary += fmt::format("{}{} bytes to {}", summary.empty() ? "" : ", ",
                           publish.payload().size(), publish.topic());
  }
  return summary;
}

// Null: all places are taken.
std::shared_ptr<void> TakePlace(std::atomic<int>& taken, int most) {
  const bool is_free = taken.fetch_add(1) < most;
  std::shared_ptr<void> place(&taken, [&taken](void* /*unused*/) { taken.fetch_sub(1); });
  return is_free ? place : nullptr;
}

std::string UserOf(const http::Caller& caller) {
  return caller == nullptr ? std::string() : caller->Current()->user();
}

}  // namespace

http::HttpListener::Reply ConsoleApi::Answer(const belfry::http::Request& request,
                                             const http::Caller& caller) {
  if (request.path() == "/api/Access") {
    return {{.type = kJsonLines,
             .body = fmt::format("{{\"item\":{{\"user\":{},\"logged_in\":{},\"has_users\":{},"
                                 "\"full\":{}}}}}\n{{\"end\":{{\"more\":false}}}}\n",
                                 observability::JsonField(UserOf(caller)), http::HasLogin(caller),
                                 http::HasUsers(caller), HasFullAccess(caller))}};
  }
  StatusOr<http::HttpListener::Reply> reply = Prepare(request, caller);
  if (reply.ok()) return *std::move(reply);
  return {{.status = http::HttpStatusOf(reply.status()),
           .type = kJsonLines,
           .body = ErrorLine(reply.status())}};
}

StatusOr<http::HttpListener::Reply> ConsoleApi::Prepare(const belfry::http::Request& request,
                                                        const http::Caller& caller) {
  const auto* const method =
      std::ranges::find(kMethods, request.path().substr(sizeof("/api/") - 1), &Method::name);
  if (method == kMethods.end()) return NotFound("the console has no such method");
  if (method->kind != Kind::kLook && !HasFullAccess(caller)) {
    return MakeStatus(StatusCode::kPermissionDenied,
                      "payloads and changes need a login, or console.allow_anonymous = true");
  }
  ConsoleCall::Plan plan;
  plan.is_action = method->kind == Kind::kAction;
  plan.is_tail = method->kind == Kind::kTail;
  if (plan.is_action && refuses_actions_) return Unavailable("the node is shutting down");

  const std::unique_ptr<Message> message(PrototypeOf(DescriptorOf(*method).input_type()).New());
  if (const auto parsed = google::protobuf::util::JsonStringToMessage(request.body, message.get());
      !parsed.ok()) {
    return InvalidArgument(fmt::format("the request is not a {}: {}",
                                       std::string(message->GetTypeName()), parsed.ToString()));
  }
  auto rows = WriterFor(*method, request.parameters());
  if (!rows.ok()) return rows.status();
  plan.rows = *std::move(rows);
  plan.place = plan.is_tail ? TakePlace(tails_, kTailsMax) : TakePlace(calls_, kCallsMax);
  if (plan.place == nullptr) {
    return ResourceExhausted(plan.is_tail
                                 ? fmt::format("this node already serves {} live tails", kTailsMax)
                                 : "this node's console is busy; try again");
  }
  plan.request = message->SerializeAsString();
  plan.target = reactors_[next_reactor_++ % reactors_.size()];
  // By reference: a handler may refer to its factory.
  plan.make_handler = std::cref(
      methods_.Find(fmt::format("/belfry.v1.{}/{}", method->service, method->name))->make_handler);
  plan.metadata.Keep("authorization", request.Header("authorization"));
  plan.metadata.Keep("user-agent", kConsoleAgent);

  http::HttpListener::Reply reply{{.type = kJsonLines}};
  std::string summary = plan.is_action ? SummaryOf(*message) : "";
  reply.make_handler = [this, name = method->name, user = UserOf(caller),
                        summary = std::move(summary),
                        forwarded_for = std::string(request.Header("x-forwarded-for")),
                        plan = std::move(plan)](stream::Connection& connection,
                                                belfry::http::Responder& responder,
                                                belfry::http::Response head) mutable {
    if (plan.is_action) {
      log_.Info("console action requested", {{"action", name},
                                             {"request", summary},
                                             {"by", user},
                                             {"by_address", connection.peer().address},
                                             {"forwarded_for", forwarded_for}});
    }
    return std::make_unique<ConsoleCall>(std::move(plan), connection, responder, std::move(head));
  };
  return reply;
}

}  // namespace belfry::frontend::console
