// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/publish.h"

#include <string>
#include <utility>

#include "belfry/v1/broker.pb.h"
#include "broker/core/message/message_id.h"
#include "broker/frontend/web/json.h"
#include "broker/frontend/web/json_messages.h"
#include "broker/frontend/web/message_fields.h"
#include "broker/frontend/web/publishing.h"

namespace belfry::frontend::web {
namespace {

using Json = nlohmann::json;

Status SetFields(const Query& fields, v1::Publish& message) {
  for (const auto& [name, text] : fields.parameters()) {
    if (Status status = SetMessageField(name, text, message); !status.ok()) return status;
  }
  return {};
}

StatusOr<Messages> FromForm(std::string_view body, api::Admission& admission) {
  const auto form = ReadForm(body, admission);
  if (!form.ok()) return form.status();
  if (!form->Has("topic")) {
    return InvalidArgument("specify the topic: /publish?topic=..., or topic=... in the form");
  }
  Messages messages;
  Status status = form->Check(
      "a form", {}, {"topic", "payload", "key", "if", "add", "ttl", "ack", "idempotency_key"});
  if (status.ok()) status = SetFields(*form, messages.all.emplace_back());
  if (!status.ok()) return status;
  return messages;
}

// Without the fields in the URL, which count for every message.
StatusOr<Messages> Read(const Request& request, const Query& query, size_t headers_bytes_max,
                        api::Admission& admission) {
  Status status =
      query.Check("publish", {"topic"}, {"ack", "key", "if", "add", "ttl", "idempotency_key"});
  if (status.ok() && query.All("topic").size() > 1) {
    status = InvalidArgument("publish takes one topic in the URL; send a list as JSON");
  }
  v1::Publish message;
  if (status.ok()) status = SetFields(query, message);
  if (!status.ok()) return status;
  if (query.Has("topic")) {
    message.set_payload(request.body);
    Messages messages;
    messages.all.push_back(std::move(message));
    return messages;
  }
  if (request.HasType("multipart/form-data")) {
    return MakeStatus(StatusCode::kUnimplemented,
                      "multipart forms are not supported; send the form as "
                      "application/x-www-form-urlencoded (URLSearchParams, curl -d), or send JSON");
  }
  const bool is_form =
      request.HasType(belfry::http::kFormType) && request.body.find_first_of("{[") != 0;
  if (is_form) return FromForm(request.body, admission);
  const size_t shared_bytes = request.parameters().size() + api::Admission::kMessageOverheadBytes;
  return ReadJsonMessages(request.body, headers_bytes_max,
                          [&](size_t bytes) { return admission.Add(bytes + shared_bytes); });
}

class JsonPublishing final : public Publishing {
 public:
  JsonPublishing(Requester& requester, bool is_list, bool has_key)
      : Publishing(requester), is_list_(is_list), has_key_(has_key) {}

 private:
  // The keys are in alphabetical order in both forms.
  void Append(const core::PublishOutcome& outcome, std::string& json) const {
    if (!outcome.ok()) {
      Json error = {{"error", ErrorCodeName(outcome.error)}, {"text", TextOf(outcome)}};
      if (outcome.unknown) error["published"] = "unknown";
      if (outcome.position.epoch != 0) error["id"] = IdOf(outcome.position);
      json += ToText(error);
      return;
    }
    json.append(R"({"ack":")").append(kAcks[outcome.replicated ? 3 : outcome.stored ? 2 : 1]);
    json += '"';
    const bool is_idempotent = outcome.idempotency != core::Idempotency::kNone;
    const bool tells_key = has_key_ || is_idempotent;
    if (tells_key) {
      const bool is_duplicate = outcome.idempotency == core::Idempotency::kDuplicate;
      json.append(is_duplicate ? R"(,"duplicate":true)" : R"(,"duplicate":false)");
    }
    if (outcome.position.epoch != 0) {
      json.append(R"(,"id":")").append(IdOf(outcome.position)) += '"';
    }
    if (tells_key) json.append(is_idempotent ? R"(,"idempotent":true)" : R"(,"idempotent":false)");
    json.append(R"(,"nodes":)").append(std::to_string(outcome.nodes));
    json.append(R"(,"subscribers":)").append(std::to_string(outcome.subscribers));
    if (outcome.sum) json.append(R"(,"sum":)").append(std::to_string(*outcome.sum));
    json += '}';
  }
  void Answer(std::span<const core::PublishOutcome> outcomes) override {
    constexpr size_t kOutcomeBytes = 96;
    ErrorCode error = ErrorCode::kNone;
    std::string body;
    body.reserve(outcomes.size() * kOutcomeBytes);
    for (const core::PublishOutcome& outcome : outcomes) {
      if (error == ErrorCode::kNone) error = outcome.error;
      if (!body.empty()) body += ',';
      Append(outcome, body);
    }
    // With a failed condition comes the id of the value.
    const bool is_text = error != ErrorCode::kNone && error != ErrorCode::kConditionFailed;
    if (!is_list_ && is_text) {
      return requester().Answer(ResponseOf(error, TextOf(outcomes.front())));
    }
    if (is_list_) body = '[' + body + ']';
    body += '\n';
    requester().Answer(
        {.status = StatusOf(error), .type = "application/json", .body = std::move(body)});
  }

  const bool is_list_;
  // The request has an Idempotency-Key header, which a topic may ignore.
  const bool has_key_;
};

}  // namespace

std::unique_ptr<Exchange> Publish(Requester& requester, const Request& request,
                                  const Query& query) {
  const auto header_key = api::RequestKey::OfHeaders(request.headers);
  if (!header_key.ok()) return Refuse(requester, header_key.status());
  if (query.parameters().size() == 1 && query.Has("topic")) {
    auto publishing =
        std::make_unique<JsonPublishing>(requester, /*is_list=*/false, !header_key->empty());
    const bool is_answered = publishing->Take({.topic = query.parameters().front().second,
                                               .payload = request.body,
                                               .key = {},
                                               .headers = {},
                                               .ack = v1::ACK_LEVEL_ACCEPTED},
                                              *header_key);
    return is_answered ? nullptr : std::move(publishing);
  }
  const size_t attributes_bytes_max = requester.broker().limits().attributes_bytes_max;
  // The core would say so too, but only after the key was copied into each message of a list.
  if (query.Find("key").value_or("").size() > attributes_bytes_max) {
    return Refuse(requester, ErrorCode::kBadHeader);
  }
  auto messages = Read(request, query, attributes_bytes_max, requester.admission());
  if (!messages.ok()) return Refuse(requester, messages.status());
  auto publishing =
      std::make_unique<JsonPublishing>(requester, messages->is_list, !header_key->empty());
  const auto complete = [&query](v1::Publish& message) {
    for (const auto& [name, text] : query.parameters()) {
      // Read has checked them.
      if (name != "idempotency_key") SetMessageField(name, text, message).IgnoreError();
    }
    if (!query.Has("ack") && message.ack() == v1::ACK_LEVEL_NONE) {
      message.set_ack(v1::ACK_LEVEL_ACCEPTED);
    }
  };
  const auto url_key = query.Find("idempotency_key");
  api::RequestKey key = url_key ? api::RequestKey(*url_key, /*is_optional=*/false) : *header_key;
  key.SetSeries(messages->is_list);
  if (publishing->Take(std::move(messages->all), std::move(key), complete)) return nullptr;
  return publishing;
}

}  // namespace belfry::frontend::web
