// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/api_request.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/api/admission.h"
#include "broker/api/batch.h"
#include "broker/api/request_key.h"
#include "broker/frontend/pusher/channel_facts.h"
#include "broker/frontend/pusher/json.h"
#include "broker/frontend/pusher/occupancy.h"
#include "broker/frontend/pusher/request_signature.h"
#include "broker/frontend/pusher/trigger.h"
#include "common/wire/header_block.h"

namespace belfry::frontend::pusher {
namespace {

constexpr std::string_view kTerminateEnd = "/terminate_connections";

using belfry::http::Query;
using belfry::http::Response;
using Questions = std::vector<ChannelFacts::Question>;

// None: the text is not of this form.
std::optional<std::string_view> Between(std::string_view prefix, std::string_view text,
                                        std::string_view suffix) {
  const size_t around = prefix.size() + suffix.size();
  if (text.size() <= around || !text.starts_with(prefix) || !text.ends_with(suffix)) {
    return std::nullopt;
  }
  return text.substr(prefix.size(), text.size() - around);
}

class ApiRequest final : public belfry::http::Handler {
 public:
  ApiRequest(const api::Context& context, const Apps& apps, const AskCounts& ask_counts,
             IncomingRequest arrival)
      : context_(context), apps_(apps), ask_counts_(ask_counts), arrival_(std::move(arrival)) {}

  void Begin() override {
    const belfry::http::Request& request = arrival_.request;
    if (arrival_.closed != ErrorCode::kNone) return Fail(arrival_.closed);
    const std::string_view path = request.path().substr(request.path().find(kApiPath));
    const std::string_view of_app = path.substr(kApiPath.size());
    const std::string_view id = of_app.substr(0, of_app.find('/'));
    app_ = apps_.Find(&App::id, id);
    if (app_ == nullptr) return Refuse(404, "there is no app with this id in [[pusher]]");
    const StatusOr<Query> query = Query::Parse(request.parameters());
    if (!query.ok()) return Refuse(query.status());
    const rpc::PeerInfo& peer = arrival_.connection.peer();
    const std::string_view problem =
        SignatureProblem(*app_, request, path, *query, context_.clock.WallUnixMicros() / 1'000'000);
    if (!problem.empty()) {
      context_.refused_logins.Warn(
          "Pusher API request refused",
          {{"app", app_->id}, {"address", peer.address}, {"why", problem}});
      return Refuse(401, problem);
    }
    caller_.emplace(context_, context_.broker(reactor()), peer, app_->login);
    caller_->Name("pusher-api");
    Route(DecodedPath(of_app.substr(id.size())), *query);
    arrival_.request.DropBody();
  }
  void OnRoom() override {}
  void GoAway() override {}
  void OnInputEnd() override {}
  size_t held_bytes() const override { return arrival_.request.held_bytes(); }

 private:
  // How the answers about channels stand in the response.
  enum class Form : uint8_t { kOne, kByName, kBatch };

  reactor::Reactor& reactor() const { return arrival_.connection.reactor(); }
  // Runs `work` on the reactor, unless this request is gone by then. Callable on any thread.
  std::function<void()> AtHome(std::function<void()> work) {
    return [&reactor = reactor(), alive = std::weak_ptr(alive_), work = std::move(work)] {
      reactor.Post([alive, work] {
        if (!alive.expired()) work();
      });
    };
  }

  void Route(std::string_view path, const Query& query) {
    if (arrival_.request.method == "POST") {
      arrival_.join_intake();
      if (path == "/events" || path == "/batch_events") return Publish(path != "/events");
      if (const auto user = Between("/users/", path, kTerminateEnd)) {
        return Terminate(*user);
      }
    } else if (arrival_.request.method == "GET") {
      const auto wanted = ChannelFacts::Wanted::Parse(query.Find("info").value_or(""));
      if (!wanted.ok()) return Refuse(wanted.status());
      // It would list the channels of its own side alone.
      if (caller_->broker().node().partitioned) return Fail(ErrorCode::kOwnerAway);
      if (path == "/connections") return AfterCounts([this] { CountConnections(); });
      if (path == "/channels") return List(query.Find("filter_by_prefix").value_or(""), *wanted);
      if (const auto name = Between("/channels/", path, "/users")) {
        return Show(*name, {.users = true});
      }
      if (const auto name = Between("/channels/", path, "")) {
        ChannelFacts::Wanted with_occupied = *wanted;
        with_occupied.occupied = true;
        return Show(*name, with_occupied);
      }
    }
    Refuse(404,
           "this API serves POST events, batch_events and users/ID/terminate_connections, and GET "
           "connections, channels, channels/NAME and channels/NAME/users");
  }

  // ---- publishing

  void Publish(bool is_batch) {
    if (const Status status = admission_.emplace(*caller_).Add(arrival_.request.body.size());
        !status.ok()) {
      return Refuse(status);
    }
    const auto triggers = ReadTriggers(arrival_.request.body, is_batch);
    if (!triggers.ok()) return Refuse(triggers.status());
    auto key = api::RequestKey::OfHeaders(arrival_.request.headers);
    if (!key.ok()) return Refuse(key.status());
    key->SetSeries(is_batch);
    Questions questions;
    for (const Trigger& trigger : *triggers) {
      for (const std::string& channel : trigger.channels) {
        if (trigger.data.size() > caller_->broker().limits().payload_bytes_max) {
          NoteRefusal(channel, ErrorCode::kPayloadTooLarge);
          return Fail(ErrorCode::kPayloadTooLarge);
        }
        const Status admitted =
            admission_->Add(trigger.data.size() + api::Admission::kMessageOverheadBytes);
        if (!admitted.ok()) return Refuse(admitted);
        questions.push_back({channel, trigger.info});
        if (Lacks(questions.back(), /*caches=*/true)) {
          return NoteRefusal(channel, ErrorCode::kNoReplay);
        }
      }
    }
    batch_.emplace(*caller_);
    for (const Trigger& trigger : *triggers) {
      wire::HeaderBlock headers;
      headers.Add(kEventHeader, trigger.name);
      if (!trigger.except.empty()) headers.Add(kExceptHeader, trigger.except);
      for (const std::string& channel : trigger.channels) {
        const std::string topic = EventTopicOf(app_->id, channel, *ChannelType::Of(channel));
        wire::PublishView event = {
            .topic = topic, .payload = trigger.data, .key = {}, .headers = headers.view()};
        key->Apply(event);
        batch_->Add(event);
      }
    }
    if (std::ranges::any_of(questions, [](const auto& each) { return each.wanted.any(); })) {
      questions_ = std::move(questions);
      form_ = is_batch ? Form::kBatch : Form::kByName;
    }
    batch_->Send([this](auto outcomes) {
      admission_->Release();
      app_->state->events += std::ranges::count_if(outcomes, &core::PublishOutcome::ok);
      OnPublished(outcomes);
    });
  }

  // Records for operators a refusal that the core does not see.
  void NoteRefusal(const std::string& channel, ErrorCode error) {
    caller_->publisher().tally->NoteRefusal(
        EventTopicOf(app_->id, channel, *ChannelType::Of(channel)), error, caller_->broker().now());
  }

  void Terminate(std::string_view user_id) {
    if (!IsUserId(user_id)) return Refuse(400, "a user's id has 1 to 200 characters");
    const auto terminate = [this](std::string_view id) {
      const std::string topic = fmt::format("{}{}", kTerminatePrefix, id);
      batch_->Add({.topic = TopicOf(app_->id, Area::kControl, topic),
                   .payload = {},
                   .key = {},
                   .headers = {}});
    };
    batch_.emplace(*caller_);
    terminate(user_id);
    // Pusher's libraries put the ID into the path without escaping a percent sign in it.
    const std::string_view path = arrival_.request.path();
    const auto spelled =
        Between("/users/", path.substr(std::min(path.find("/users/"), path.size())), kTerminateEnd);
    if (spelled && *spelled != user_id && IsUserId(*spelled)) terminate(*spelled);
    batch_->Send([this](auto outcomes) { OnPublished(outcomes); });
  }

  void OnPublished(std::span<const core::PublishOutcome> outcomes) {
    const auto failed = std::ranges::find_if_not(outcomes, &core::PublishOutcome::ok);
    if (failed == outcomes.end()) return questions_.empty() ? Answer("{}") : Count();
    const bool is_in_doubt = std::ranges::any_of(
        outcomes, [](const auto& outcome) { return outcome.ok() || outcome.unknown; });
    if (!is_in_doubt) return Fail(failed->error);
    Refuse(500, fmt::format("{}: {}; some events may have been published",
                            ErrorCodeName(failed->error), ErrorCodeText(failed->error)));
  }

  // ---- channels

  // Refuses the request if the channel's topics lack settings that the question needs.
  bool Lacks(const ChannelFacts::Question& question, bool caches) {
    const ChannelType type = *ChannelType::Of(question.channel);
    const auto missing = [&](Area area) {
      return MissingSetting(caller_->broker(), app_->id, area, question.channel);
    };
    std::string why = type.caches && (caches || question.wanted.cache) ? missing(Area::kCache) : "";
    if (why.empty() && type.kind == ChannelType::Kind::kPresence &&
        (question.wanted.user_count || question.wanted.users)) {
      why = missing(Area::kMembers);
    }
    if (!why.empty()) Refuse(400, why);
    return !why.empty();
  }

  void Show(std::string_view channel, const ChannelFacts::Wanted& wanted) {
    const std::optional<ChannelType> type = ChannelType::Of(channel);
    if (!type) return Refuse(400, kChannelNameRule);
    if ((wanted.users || wanted.user_count) && type->kind != ChannelType::Kind::kPresence) {
      return Refuse(400, "only presence channels have users");
    }
    questions_.push_back({std::string(channel), wanted});
    if (!Lacks(questions_.back(), /*caches=*/false)) Count();
  }

  void List(std::string_view prefix, const ChannelFacts::Wanted& wanted) {
    if (wanted.user_count && !prefix.starts_with("presence-")) {
      return Refuse(400, "user_count needs filter_by_prefix=presence-");
    }
    form_ = Form::kByName;
    AfterCounts([this, prefix = std::string(prefix), wanted] { ListPart(0, prefix, wanted); });
  }
  // One part in a turn.
  void ListPart(size_t part, const std::string& prefix, const ChannelFacts::Wanted& wanted) {
    if (part == core::InterestTable::kParts) {
      std::ranges::sort(questions_, {}, &ChannelFacts::Question::channel);
      return Ask();
    }
    for (std::string& name : OccupiedChannels(caller_->broker().node().interest, part, *app_)) {
      if (name.starts_with(prefix)) questions_.push_back({std::move(name), wanted});
    }
    AtHome([=, this] { ListPart(part + 1, prefix, wanted); })();
  }

  void CountConnections() {
    const uint32_t sockets = SocketsOf(caller_->broker().node().interest, *app_, "");
    Answer(fmt::format(R"({{"connections":{}}})", sockets));
  }

  void AfterCounts(const std::function<void()>& work) {
    if (!ask_counts_ || !ask_counts_(AtHome(work))) work();
  }
  void Count() {
    AfterCounts([this] { Ask(); });
  }
  void Ask() {
    facts_.emplace(*caller_, reactor(), app_, questions_,
                   [this](ErrorCode error, const auto& answers) { OnFacts(error, answers); });
  }
  void OnFacts(ErrorCode error, const std::vector<std::string>& answers) {
    // The events are published, and a retry would repeat them.
    if (error != ErrorCode::kNone) return batch_ ? Answer("{}") : Fail(error);
    if (form_ == Form::kOne) return Answer(answers.front());
    std::string list;
    for (size_t i = 0; i < answers.size(); ++i) {
      if (i != 0) list += ',';
      if (form_ == Form::kByName) list += Quote(questions_[i].channel) + ':';
      list += answers[i];
    }
    Answer(form_ == Form::kBatch ? R"({"batch":[)" + list + "]}"
                                 : R"({"channels":{)" + list + "}}");
  }

  // ---- answers

  void Answer(std::string json) {
    arrival_.responder.Answer({.type = "application/json", .body = std::move(json)});
  }
  void Refuse(int status, std::string_view why) {
    if (app_ != nullptr) ++app_->state->refused;
    arrival_.responder.Answer(Response::Refusal(status, why));
  }
  void Refuse(const Status& why) {
    const int status = why.code() == StatusCode::kOutOfRange    ? 413
                       : why.code() == StatusCode::kUnavailable ? 503
                                                                : 400;
    Refuse(status, MessageOf(why));
  }
  void Fail(ErrorCode error) {
    const int status = error == ErrorCode::kPayloadTooLarge        ? 413
                       : error == ErrorCode::kIdempotencyKeyReused ? 422
                       : IsRetryable(error)                        ? 503
                                                                   : 400;
    Refuse(status, fmt::format("{}: {}", ErrorCodeName(error), ErrorCodeText(error)));
  }

  const api::Context& context_;
  const Apps& apps_;
  const AskCounts& ask_counts_;
  IncomingRequest arrival_;
  std::shared_ptr<const App> app_;
  // Once the signature is checked.
  std::optional<api::Caller> caller_;
  std::optional<api::Admission> admission_;
  std::optional<api::Batch> batch_;
  Questions questions_;
  Form form_ = Form::kOne;
  std::optional<ChannelFacts> facts_;
  // Expires with this object.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace

std::unique_ptr<belfry::http::Handler> HandleApiRequest(const api::Context& context,
                                                        const Apps& apps,
                                                        const AskCounts& ask_counts,
                                                        IncomingRequest arrival) {
  return std::make_unique<ApiRequest>(context, apps, ask_counts, std::move(arrival));
}

}  // namespace belfry::frontend::pusher
