// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/fetch.h"

#include <fmt/format.h>

#include <optional>
#include <span>
#include <utility>

#include "broker/api/messages.h"
#include "broker/config/value_text.h"
#include "broker/core/history.h"
#include "broker/frontend/web/json.h"
#include "broker/frontend/web/start.h"
#include "common/message_id.h"
#include "common/topic/filter.h"

namespace belfry::frontend::web {
namespace {

// Before an id, unless the request has a limit.
constexpr uint64_t kPageMessages = 50;

StatusOr<core::History::Request> Read(const Query& query, const core::Broker& broker) {
  const Status known = query.Check("fetch", {"topic", "key"}, {"from", "limit", "before"});
  if (!known.ok()) return known;
  core::History::Request wanted{.topic = std::string(query.Find("topic").value_or(""))};
  if (query.All("topic").size() > 1 || wanted.topic.find_first_of("*>") != std::string::npos) {
    return InvalidArgument("fetch reads one topic, without wildcards");
  }
  const Status valid =
      ValidateFilter({FilterKind::kLiteral, wanted.topic}, broker.limits().topic_bytes_max);
  if (!valid.ok()) return valid;
  for (const std::string_view key : query.All("key")) wanted.keys.emplace_back(key);
  if (const auto from = query.Find("from")) {
    auto start = ParseStart(*from, broker);
    if (!start.ok()) return start.status();
    wanted.start = *std::move(start);
  }
  if (const auto limit = query.Find("limit")) {
    const auto number = config::ParseInteger(*limit);
    if (!number) {
      return InvalidArgument(fmt::format("limit = \"{}\" is not a number of messages", *limit));
    }
    wanted.messages_max = *number;
  }
  if (const auto before = query.Find("before")) {
    wanted.before = ParseMessageId<core::Position>(*before);
    if (!wanted.before) {
      return InvalidArgument(fmt::format("before = \"{}\" is not the id of a message", *before));
    }
    if (!query.Has("from")) {
      wanted.start = {.at = core::ReplayStart::At::kLastMatching,
                      .value = query.Has("limit") ? wanted.messages_max : kPageMessages};
    }
  }
  return wanted;
}

class Fetching final : public Exchange, private core::History::Reader {
 public:
  explicit Fetching(Requester& requester) : requester_(requester) {}

  // False: it is over already.
  bool Begin(core::History::Request wanted) {
    auto history = requester_.caller().Read(std::move(wanted), *this);
    if (!history.ok()) {
      Refuse(requester_, history.status());
      return false;
    }
    history_ = *std::move(history);
    history_->Begin();
    return !ended_;
  }
  void OnRoom() override { history_->ReadOn(); }

 private:
  bool writable() const override { return requester_.writable(); }
  void OnChunk(const Ref<const core::RecordBatch>& chunk) override { SendLines(*chunk); }
  void OnRecords(std::span<const core::Parcel> records) override { SendLines(records); }
  template <class Messages>
  void SendLines(const Messages& messages) {
    std::string lines;
    api::ForEachMessage(messages, [&](const wire::MessageView& message, const auto& position) {
      if (const Unescaped unescaped = AppendJson(message, position, lines)) {
        BeginResponse();
        requester_.StreamShared(rpc::SharedBytes::Of(std::exchange(lines, {})), unescaped);
      }
      lines += '\n';
    });
    Send(lines);
  }
  void OnRemoved(const core::ReplayTopic&, core::Offset,
                 const std::optional<core::Gap>& gap) override {
    if (!gap) return;
    std::string line;
    AppendLine({{"gap", JsonOf(*gap)}}, line);
    Send(line);
  }
  void OnNoLog() override { OnEnd(ErrorCode::kNone); }
  void OnEnd(ErrorCode error) override {
    ended_ = true;
    if (!begun_ && error != ErrorCode::kNone) return requester_.Answer(ResponseOf(error));
    std::string line;
    if (error != ErrorCode::kNone) {
      AppendLine({{"error", ErrorCodeName(error)}, {"text", ErrorCodeText(error)}}, line);
    }
    Send(line);
    requester_.EndStream();
  }

  static void AppendLine(const nlohmann::json& json, std::string& out) {
    out += ToText(json);
    out += '\n';
  }
  void BeginResponse() {
    if (std::exchange(begun_, true)) return;
    requester_.BeginStream(
        {.type = "application/x-ndjson", .headers = {{"cache-control", "no-store"}}});
  }
  void Send(std::string_view lines) {
    BeginResponse();
    requester_.Stream(lines);
  }

  Requester& requester_;
  std::unique_ptr<core::History> history_;
  bool begun_ = false;
  bool ended_ = false;
};

}  // namespace

std::unique_ptr<Exchange> Fetch(Requester& requester, const Query& query) {
  auto wanted = Read(query, requester.broker());
  if (!wanted.ok()) return Refuse(requester, 400, MessageOf(wanted.status()));
  auto fetching = std::make_unique<Fetching>(requester);
  if (!fetching->Begin(*std::move(wanted))) return nullptr;
  return fetching;
}

}  // namespace belfry::frontend::web
