// SPDX-License-Identifier: Apache-2.0
//
// The C++ client library in the hands of a transcript (proto/transcripts): carries out the calls
// that standard input brings, and prints what the library reports. One JSON object a line, both
// ways.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <future>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "belfry/belfry.h"
#include "cli/output/event_format.h"
#include "cli/text/json_writer.h"
#include "common/check.h"
#include "common/error_code.h"

namespace belfry {
namespace {

using cli::JsonObject;

constexpr std::array kOverflows = {"drop_oldest", "drop_newest", "conflate", "disconnect"};
constexpr std::array kAcks = {"none", "accepted", "stored", "replicated"};
// In the order of MemberEvent.
constexpr std::array kMemberEvents = {"joined", "updated", "left", "gone"};
constexpr std::chrono::milliseconds kPatience = std::chrono::minutes(1);

template <class Enum, size_t kCount>
Enum ByName(const std::array<const char*, kCount>& names, std::string_view name, Enum otherwise) {
  const auto found = std::find(names.begin(), names.end(), name);
  return found == names.end() ? otherwise : static_cast<Enum>(found - names.begin());
}

// An object of JSON. What it does not have is empty.
class Object {
 public:
  explicit Object(google::protobuf::Struct from) : from_(std::move(from)) {}
  static Object Parse(const std::string& line) {
    google::protobuf::Struct from;
    BELFRY_CHECK(google::protobuf::util::JsonStringToMessage(line, &from).ok());
    return Object(std::move(from));
  }

  bool Has(const char* name) const { return from_.fields().contains(name); }
  std::string Text(const char* name) const { return Value(name).string_value(); }
  uint64_t Number(const char* name) const {
    return static_cast<uint64_t>(Value(name).number_value());
  }
  std::chrono::milliseconds Time(const char* name) const {
    return std::chrono::milliseconds(static_cast<int64_t>(Number(name)));
  }
  std::vector<std::string> Texts(const char* name) const {
    std::vector<std::string> texts;
    for (const auto& value : Value(name).list_value().values()) {
      texts.push_back(value.string_value());
    }
    return texts;
  }
  Object Member(const char* name) const { return Object(Value(name).struct_value()); }
  // Of an object whose members are texts.
  std::map<std::string, std::string> Pairs() const {
    std::map<std::string, std::string> pairs;
    for (const auto& [name, value] : from_.fields()) pairs.emplace(name, value.string_value());
    return pairs;
  }

 private:
  const google::protobuf::Value& Value(const char* name) const {
    const auto found = from_.fields().find(name);
    return found == from_.fields().end() ? google::protobuf::Value::default_instance()
                                         : found->second;
  }

  google::protobuf::Struct from_;
};

// "7-3": offset 3 of epoch 7.
std::string PositionText(const Position& position) {
  return fmt::format("{:x}-{}", position.epoch, position.offset);
}
Position ParsePosition(const std::string& text) {
  const size_t dash = text.find('-');
  return {std::stoull(text.substr(0, dash), nullptr, 16), std::stoull(text.substr(dash + 1))};
}

void Print(const JsonObject& report) {
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  std::cout << report.Line() << std::endl;
}

JsonObject Report(std::string_view what, std::string_view of) {
  JsonObject report;
  report.Text("told", what);
  if (!of.empty()) report.Text("of", of);
  return report;
}

JsonObject& AddError(JsonObject& report, const Error& error) {
  if (error.ok()) return report;
  return report.Text("code", ErrorCodeName(static_cast<ErrorCode>(error.code)));
}

void PrintRefusal(const std::string& of, const Error& error) {
  JsonObject report = Report("refused", of);
  Print(AddError(report, error));
}

// Of a mirror, or of members.
void PrintChange(std::string_view what, const std::string& of, const Message& message,
                 bool removed) {
  JsonObject report = Report(what, of);
  report.Text("topic", message.topic()).Text("key", message.key());
  if (!removed) report.Text("payload", message.payload());
  Print(report);
}

void PrintReplies(const std::string& of, const Replies& replies) {
  std::vector<std::string> payloads;
  payloads.reserve(replies.messages.size());
  for (const Message& reply : replies.messages) {
    payloads.push_back(cli::JsonString(reply.payload()));
  }
  JsonObject report = Report("replies", of);
  report.Raw("payloads", fmt::format("[{}]", fmt::join(payloads, ",")));
  Print(AddError(report, replies.error));
}

void PrintMessage(const std::string& of, const Message& message) {
  JsonObject report = Report("message", of);
  report.Text("topic", message.topic()).Text("payload", message.payload());
  report.Text("key", message.key()).Text("publisher", message.publisher());
  report.Number("time", static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(
                                                  message.time().time_since_epoch())
                                                  .count()));
  if (const auto position = message.position()) {
    report.Text("position", PositionText(*position));
  }
  JsonObject headers;
  message.ForEachHeader(
      [&headers](std::string_view name, std::string_view value) { headers.Text(name, value); });
  Print(report.Raw("headers", headers.Line()));
}

void PrintGap(const std::string& of, const Gap& gap) {
  std::vector<std::string> topics;
  for (const TopicGap& topic : gap.topics) {
    topics.push_back(JsonObject()
                         .Text("topic", topic.topic)
                         .Number("count", topic.count)
                         .Number("from", topic.from_offset)
                         .Number("to", topic.to_offset)
                         .Line());
  }
  JsonObject report = Report("gap", of);
  report.Text("cause", ToString(gap.cause));
  if (gap.count) report.Number("count", *gap.count);
  Print(report.Raw("topics", fmt::format("[{}]", fmt::join(topics, ","))));
}

void PrintOutcome(const std::string& of, const PublishResult& outcome) {
  using Kind = PublishResult::Kind;
  if (outcome.kind != Kind::kOk) {
    JsonObject report = Report(outcome.kind == Kind::kFailed ? "failed" : "unknown", of);
    if (outcome.position) report.Text("current", PositionText(*outcome.position));
    return Print(AddError(report, outcome.error));
  }
  JsonObject report = Report("published", of);
  report.Text("ack", kAcks.at(static_cast<size_t>(outcome.achieved)));
  if (outcome.position) report.Text("position", PositionText(*outcome.position));
  Print(report.Number("subscribers", outcome.subscribers).Number("nodes", outcome.nodes));
}

// As StartOf reads them.
void PrintPositions(const std::string& of, const Positions& positions) {
  JsonObject topics;
  for (const auto& [topic, next] : positions.topics) topics.Text(topic, PositionText(next));
  JsonObject after;
  for (const auto& [store, sequence] : positions.others_after) {
    after.Text(fmt::format("{:x}", store), std::to_string(sequence));
  }
  Print(Report("positions", of)
            .Raw("topics", topics.Line())
            .Bool("others_from_earliest", positions.others_from_earliest)
            .Raw("others_after", after.Line()));
}

Start StartOf(const Object& start) {
  if (start.Has("earliest")) return Start::Earliest();
  if (start.Has("state")) return Start::State();
  if (start.Has("last")) return Start::Last(start.Number("last"));
  if (start.Has("offset")) return Start::AtOffset(start.Number("offset"));
  if (!start.Has("positions")) return Start::Now();
  const Object from = start.Member("positions");
  Positions positions;
  for (const auto& [topic, text] : from.Member("topics").Pairs()) {
    positions.topics[topic] = ParsePosition(text);
  }
  positions.others_from_earliest = from.Has("others_from_earliest");
  for (const auto& [store, text] : from.Member("others_after").Pairs()) {
    positions.others_after.push_back({std::stoull(store, nullptr, 16), std::stoull(text)});
  }
  return Start::Resume(positions);
}

class Driver {
 public:
  void Do(const Object& call) {
    const std::string what = call.Text("app");
    const std::string of = call.Text("of");
    if (what == "connect") Connect(call);
    if (what == "subscribe") Subscribe(call);
    if (what == "unsubscribe") Unsubscribe(of);
    if (what == "publish") Publish(call);
    if (what == "put" || what == "remove") Put(call);
    if (what == "add") Add(call);
    if (what == "mirror") Follow(call);
    if (what == "presence") FollowMembers(call);
    if (what == "loaded") AwaitMirror(of);
    if (what == "join" || what == "acquire") HoldKey(call);
    if (what == "joined" && holds_[of].WaitUntilHeld(kPatience)) Print(Report("joined", of));
    if (what == "update") holds_[of].Update(call.Text("payload"));
    if (what == "leave") holds_[of].Release();
    if (what == "request") Request(call);
    if (what == "serve") Serve(call);
    if (what == "work") Work(call);
    if (what == "stop") Stop(of);
    if (what == "release") release_.set_value();
    if (what == "close") client_->Close();
  }

 private:
  void Connect(const Object& call) {
    ClientOptions options;
    options.endpoints = call.Texts("servers");
    options.client_id = "transcript";
    options.handler_threads = 4;
    options.on_state = [](const StateChange& change) {
      JsonObject report = Report("state", "");
      Print(AddError(report.Text("state", ToString(change.state)), change.reason));
    };
    options.on_notice = [](const Error& notice) {
      JsonObject report = Report("notice", "");
      Print(AddError(report, notice));
    };
    Login login;
    if (call.Has("user")) login = PasswordLogin(call.Text("user"), call.Text("password"));
    if (call.Has("tokens")) {
      login = [tokens = call.Texts("tokens"), next = size_t{0}]() mutable {
        return Credentials{.token = tokens.at(std::min(next++, tokens.size() - 1))};
      };
    }
    client_ = Client::Create(options, login);
    BELFRY_CHECK(client_ != nullptr);
  }

  void Subscribe(const Object& call) {
    const std::string of = call.Text("of");
    TopicFilter filter = Literal(call.Text("topic"));
    if (call.Has("wildcard")) filter = Wildcard(call.Text("wildcard"));
    if (call.Has("glob")) filter = Glob(call.Text("glob"));
    SubscribeOptions options;
    options.overflow = ByName(kOverflows, call.Text("overflow"), OverflowPolicy::kDropOldest);
    options.queue_messages_max = call.Number("queue");
    options.on_confirmed = [of] { Print(Report("confirmed", of)); };
    options.on_refused = [of](const Error& error) { PrintRefusal(of, error); };
    options.on_gap = [of](const Gap& gap) { PrintGap(of, gap); };
    if (call.Has("start")) options.start = StartOf(call.Member("start"));
    options.on_verdict = [of](Verdict verdict) {
      Print(Report("started", of).Text("verdict", ToString(verdict)));
    };
    options.on_attached = [of](const TopicAttached& topic) {
      Print(Report("attached", of)
                .Text("topic", topic.topic)
                .Text("verdict", ToString(topic.verdict))
                .Text("next", PositionText(topic.next))
                .Number("floor", topic.floor)
                .Number("head", topic.head));
    };
    const auto handler = [this, of, slow = call.Has("slow")](const Message& message) {
      PrintMessage(of, message);
      if (slow) released_.wait();
    };
    subscriptions_[of] = call.Has("key") ? client_->SubscribeToKeys(filter.text, {call.Text("key")},
                                                                    handler, options)
                                         : client_->Subscribe(std::move(filter), handler, options);
  }

  void Unsubscribe(const std::string& of) {
    Subscription& subscription = subscriptions_[of];
    subscription.Unsubscribe();
    const Positions positions = subscription.positions();
    if (positions != Positions()) PrintPositions(of, positions);
  }

  void Publish(const Object& call) {
    PublishOptions options;
    options.ack = ByName(kAcks, call.Text("ack"), AckLevel::kAccepted);
    options.key = call.Text("key");
    options.want_counts = call.Has("counts");
    if (call.Has("timeout")) options.timeout = call.Time("timeout");
    for (const auto& header : call.Member("headers").Pairs()) options.headers.push_back(header);
    client_->Publish(
        call.Text("topic"), call.Text("payload"), options,
        [of = call.Text("of")](const PublishResult& outcome) { PrintOutcome(of, outcome); });
  }

  // Without a payload it is a removal.
  void Put(const Object& call) {
    PutOptions options;
    options.if_absent = call.Has("if_absent");
    if (call.Has("if_id")) options.if_value = ParsePosition(call.Text("if_id"));
    options.ttl = call.Time("ttl");
    client_->Put(
        call.Text("topic"), call.Text("key"), call.Text("payload"), options,
        [of = call.Text("of")](const PublishResult& outcome) { PrintOutcome(of, outcome); });
  }

  void Add(const Object& call) {
    const auto done = [of = call.Text("of")](const AddResult& outcome) {
      if (outcome.ok()) {
        Print(Report("added", of).Text("sum", std::to_string(outcome.sum.value_or(0))));
      } else {
        PrintOutcome(of, outcome);
      }
    };
    client_->Add(call.Text("topic"), call.Text("key"), static_cast<int64_t>(call.Number("number")),
                 PutOptions(), done);
  }

  void Follow(const Object& call) {
    const std::string of = call.Text("of");
    const auto on_change = [of](const Message& message, bool removed) {
      PrintChange(removed ? "removed" : "changed", of, message, removed);
    };
    mirrors_[of] = client_->Mirror(Wildcard(call.Text("wildcard")), on_change);
  }

  void FollowMembers(const Object& call) {
    const std::string of = call.Text("of");
    const auto on_event = [of](MemberEvent event, const Message& message) {
      const bool removed = event == MemberEvent::kLeft || event == MemberEvent::kGone;
      PrintChange(kMemberEvents.at(static_cast<size_t>(event)), of, message, removed);
    };
    mirrors_[of] = client_->Presence(Wildcard(call.Text("wildcard")), on_event);
  }

  void AwaitMirror(const std::string& of) {
    if (!mirrors_[of].WaitUntilComplete(kPatience)) return;
    Print(Report("loaded", of).Number("size", mirrors_[of].size()));
  }

  void HoldKey(const Object& call) {
    const std::string of = call.Text("of");
    HoldOptions options;
    if (call.Has("leave_after")) options.leave_after = call.Time("leave_after");
    if (call.Has("serves")) options.on_request = Answering(call);
    options.on_refused = [of](const Error& error) { PrintRefusal(of, error); };
    if (call.Text("app") == "join") {
      holds_[of] =
          client_->Join(call.Text("topic"), call.Text("key"), call.Text("payload"), options);
      return;
    }
    const auto on_held = [of](uint64_t number) {
      Print(Report("held", of).Number("number", number));
    };
    const auto on_lost = [of](const Error& why) {
      if (why.code == Error::kLeaseLost) Print(Report("lost", of));
    };
    holds_[of] = client_->Acquire(call.Text("topic"), call.Text("key"), on_held, on_lost, options);
  }

  void Request(const Object& call) {
    RequestOptions options;
    if (call.Has("all")) options.replies = 0;
    if (call.Has("key")) options.key = call.Text("key");
    if (call.Has("timeout")) options.timeout = call.Time("timeout");
    client_->Request(call.Text("topic"), call.Text("payload"), options,
                     [of = call.Text("of")](const Replies& replies) { PrintReplies(of, replies); });
  }

  void Serve(const Object& call) {
    const std::string of = call.Text("of");
    SubscribeOptions options;
    options.on_confirmed = [of] { Print(Report("confirmed", of)); };
    subscriptions_[of] = client_->Serve(Literal(call.Text("topic")), Answering(call), options);
  }

  void Work(const Object& call) {
    const std::string of = call.Text("of");
    WorkOptions options;
    if (call.Has("tries"))
      options.settings.max_attempts = static_cast<uint32_t>(call.Number("tries"));
    if (call.Has("deadline")) options.settings.deadline = call.Time("deadline");
    options.on_confirmed = [of] { Print(Report("confirmed", of)); };
    options.on_refused = [of](const Error& error) { PrintRefusal(of, error); };
    options.on_gap = [of](const Gap& gap) { PrintGap(of, gap); };
    const auto handler = [of, answer = Answering(call)](const Message& message) {
      JsonObject report = Report("job", of);
      report.Text("topic", message.topic()).Text("payload", message.payload());
      if (const auto position = message.position())
        report.Text("position", PositionText(*position));
      Print(report.Number("tries", message.attempt()));
      static_cast<void>(answer(message));
    };
    workers_[of] = client_->Work(call.Text("group"), call.Text("filter"), handler, options);
  }

  void Stop(const std::string& of) {
    workers_[of].Stop();
    Print(Report("stopped", of));
  }

  // What the handlers of requests and of workers do.
  RequestHandler Answering(const Object& call) const {
    return [released = released_, slow = call.Has("slow")](const Message& message) -> std::string {
      if (slow) released.wait();
      if (message.payload() == "fail") throw std::runtime_error("as asked");
      return "re: " + std::string(message.payload());
    };
  }

  // Slow handlers wait for it.
  std::promise<void> release_;
  const std::shared_future<void> released_ = release_.get_future().share();
  std::unique_ptr<Client> client_;
  std::map<std::string, Subscription> subscriptions_;
  std::map<std::string, Mirror> mirrors_;
  std::map<std::string, Hold> holds_;
  std::map<std::string, Worker> workers_;
};

}  // namespace
}  // namespace belfry

int main() {
  belfry::Driver driver;
  for (std::string line; std::getline(std::cin, line);) driver.Do(belfry::Object::Parse(line));
}
