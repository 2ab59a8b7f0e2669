// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/console/console_call.h"

#include <fmt/format.h>

#include <utility>

#include "broker/frontend/http/http_server.h"
#include "broker/observability/escape.h"
#include "net/rpc/relayed_call.h"

namespace belfry::frontend::console {

std::string ErrorLine(const Status& status) {
  const std::string text = MessageOf(status);
  return fmt::format("{{\"error\":{{\"code\":\"{}\",\"text\":{}}}}}\n",
                     absl::StatusCodeToString(status.code()),
                     observability::JsonField(text, text.size()));
}

ConsoleCall::ConsoleCall(Plan plan, stream::Connection& connection,
                         belfry::http::Responder& responder, belfry::http::Response head)
    : plan_(std::move(plan)),
      reactor_(connection.reactor()),
      peer_(connection.peer()),
      responder_(responder),
      head_(std::move(head)),
      timer_(reactor_, [this] { OnTick(); }),
      active_at_(reactor_.now()) {
  // nginx would hold the lines back.
  head_.headers.emplace_back("X-Accel-Buffering", "no");
}

ConsoleCall::~ConsoleCall() { reactor_.CancelTransmit(this); }

void ConsoleCall::Begin() {
  timer_.StartPeriodic(std::chrono::seconds(1));
  relay_ = rpc::RelayCall(*this, *plan_.target, plan_.make_handler, std::move(plan_.metadata));
  relay_->OnMessage(std::exchange(plan_.request, {}));
  relay_->OnHalfClose();
}

void ConsoleCall::OnInputEnd() {
  if (!plan_.is_action) End("", MakeStatus(StatusCode::kCancelled, rpc::kClientClosed));
}

rpc::ByteChain& ConsoleCall::StartMessage(size_t bytes) {
  sizes_.push_back(bytes);
  reactor_.ScheduleTransmit(this);
  return received_;
}

bool ConsoleCall::writable() const {
  return !ended_ && received_.size() < rpc::kHighWaterBytes &&
         (plan_.is_tail || responder_.writable());
}

std::string ConsoleCall::TakeLines() {
  const std::string bytes = received_.TakeAll();
  std::string_view rest = bytes;
  std::string lines;
  for (const size_t size : std::exchange(sizes_, {})) {
    if (!ended_) plan_.rows->Add(rest.substr(0, size), reactor_.now(), lines);
    rest.remove_prefix(size);
  }
  return lines;
}

void ConsoleCall::OnTurnEnd() {
  const bool is_behind = !ended_ && !responder_.writable();
  plan_.rows->SetBehind(is_behind);
  const std::string lines = TakeLines();
  if (ended_) return;
  if (plan_.rows->more()) return End(lines, Status());
  if (!is_behind) active_at_ = reactor_.now();
  Send(lines);
  if (writable()) relay_->OnWritable();
}

void ConsoleCall::OnTick() {
  if (reactor_.now() - active_at_ >= kPatience) {
    return End("", MakeStatus(StatusCode::kDeadlineExceeded,
                              plan_.is_action
                                  ? "the node did not answer in time; the change may still happen"
                                  : "the node did not answer in time"));
  }
  std::string lines;
  plan_.rows->Tick(lines);
  Send(lines);
}

void ConsoleCall::Finish(const Status& status) {
  std::string lines = TakeLines();
  if (status.ok() && !ended_) plan_.rows->End(lines);
  End(lines, status);
}

void ConsoleCall::Send(const std::string& lines) {
  if (lines.empty()) return;
  if (!std::exchange(streaming_, true)) responder_.BeginStream(head_);
  responder_.Stream(lines);
}

void ConsoleCall::End(const std::string& lines, const Status& status) {
  if (std::exchange(ended_, true)) return;
  timer_.Cancel();
  const std::string all =
      lines + (status.ok() ? fmt::format("{{\"end\":{{\"more\":{}}}}}\n", plan_.rows->more())
                           : ErrorLine(status));
  if (streaming_) {
    responder_.Stream(all);
    return responder_.EndStream();
  }
  if (!status.ok() && lines.empty()) head_.status = http::HttpStatusOf(status);
  head_.body = all;
  responder_.Answer(head_);
}

}  // namespace belfry::frontend::console
