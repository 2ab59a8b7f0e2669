// SPDX-License-Identifier: Apache-2.0
#include "tests/fuzz/scripted_fetch.h"

#include <chrono>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "client-lib/src/history_reader.h"

namespace belfry::test {
namespace {

using client::FetchCall;

class ScriptedCall final : public FetchCall {
 public:
  explicit ScriptedCall(ByteSource& source) : source_(source) {}

  Answer Next(std::chrono::milliseconds) override {
    const uint8_t how = cancelled_ || source_.done() ? 0 : source_.Byte();
    if (how < 32) return {};
    if (how < 48) return {std::nullopt, Error{Error::kConnectionLost, "broke", true, 0}, false};
    if (how < 56) return {std::nullopt, Error{Error::kNoReplay, "no log", false, 0}, true};
    return Batch(how < 64 ? RandomBytes() : Messages(how % 8));
  }
  void Cancel() override { cancelled_ = true; }

 private:
  static Answer Batch(std::string bytes) {
    auto owner = std::make_shared<std::string>(std::move(bytes));
    const std::string_view view = *owner;
    return {client::FrameBytes{std::move(owner), view}, Error(), false};
  }
  std::string RandomBytes() {
    std::string bytes = source_.Bytes(source_.Below(32));
    // The answer to a count replaces the number of messages, and a fetch never gets one.
    v1::MessageBatch batch;
    if (batch.ParseFromString(bytes) && batch.has_values()) bytes.clear();
    return bytes;
  }
  std::string Messages(uint32_t count) {
    v1::MessageBatch batch;
    for (uint32_t i = 0; i < count; ++i) batch.add_messages()->set_topic("a");
    v1::Run* const run = batch.add_runs();
    run->set_epoch(1);
    run->set_base_offset(next_);
    // Now and then of messages that are not there.
    run->set_count(count + (source_.Below(16) == 15 ? 1 : 0));
    next_ += count;
    return batch.SerializeAsString();
  }

  ByteSource& source_;
  bool cancelled_ = false;
  uint64_t next_ = 0;
};

class ScriptedFetcher final : public client::Fetcher {
 public:
  explicit ScriptedFetcher(ByteSource& source) : source_(source) {}
  std::shared_ptr<FetchCall> Create(const std::string&, const v1::FetchRequest&, Connection, Reader,
                                    Error* error) override {
    if (source_.Below(8) > 0) return std::make_shared<ScriptedCall>(source_);
    *error = Error{Error::kConnectionLost, "refused", true, 0};
    return nullptr;
  }

 private:
  ByteSource& source_;
};

}  // namespace

std::string RunScriptedFetch(ByteSource& source, uint64_t* visited) {
  client::HistoryReader reader({"x:1", "y:1"}, std::make_unique<ScriptedFetcher>(source));
  const uint64_t visits_max = 1 + source.Below(64);
  uint64_t visits = 0;
  std::optional<Position> next;
  const FetchVisitor visit = [&](const Message& message) {
    if (const auto at = message.position()) next = Position{at->epoch, at->offset + 1};
    return ++visits < visits_max;
  };
  const FetchResult result = reader.Fetch("a", {}, {visit, nullptr}, "");
  *visited += visits;
  if (result.messages != visits) return "a fetch that counts wrong";
  if (visits > visits_max) return "a fetch that does not stop";
  // What retention has removed behind the last message moves it on.
  if (next && !result.next) return "a fetch that does not know where it is";
  if (!result.found && visits == 0 && !result.ok()) return "no log, and an error besides";
  return "";
}

}  // namespace belfry::test
