// SPDX-License-Identifier: Apache-2.0
#include "cli/connection/lasting_client.h"

#include "cli/connection/connect_problem.h"
#include "cli/output/value_format.h"
#include "cli/text/advice.h"
#include "cli/text/text.h"

namespace belfry::cli {

void LastingClient::Print(std::string_view line) {
  if (printer_.Line(line)) return;
  output_failed_ = true;
  interrupt_.Wake();
}

bool LastingClient::Pause(Duration time) {
  return interrupt_.Wait(time) != Interrupt::Cause::kSignal && !output_failed_;
}

int LastingClient::UntilInterrupted(std::string_view topic, const std::function<bool()>& has_begun,
                                    const std::function<Error()>& refusal,
                                    const std::function<void()>& on_begun) {
  const SystemClock clock;
  const Instant deadline = clock.Now() + global_.timeout;
  bool begun = false;
  while (Pause(std::chrono::milliseconds(begun ? 500 : 5))) {
    if (last_reason_.Hopeless()) return Fail(last_reason_.Explain(global_));
    if (const Error error = refusal()) return Fail(RefusalProblem(global_, topic, error));
    if (begun) continue;
    begun = has_begun();
    if (begun) on_begun();
    if (!begun && clock.Now() >= deadline) return Fail(last_reason_.Explain(global_));
  }
  return Finish();
}

int LastingClient::Finish() {
  // Let a second Ctrl-C end the process.
  interrupt_.LetSignalsEnd();
  client_->Drain(Millis(global_.timeout));
  return output_failed_ ? Fail(kCannotWrite) : 0;
}

std::string RefusalProblem(const GlobalOptions& global, std::string_view topic,
                           const Error& error) {
  if (std::string none = NoValuesProblem(topic, error); !none.empty()) return none;
  if (error.code == Error::kPermissionDenied) return RightsProblem(TerminalText(error.text));
  const bool is_of_the_connection = error.code == Error::kConnectionLost ||
                                    error.code == Error::kTimeout ||
                                    error.code == Error::kUnauthenticated;
  return is_of_the_connection ? ConnectProblem(global, error) : TerminalText(error.text);
}

}  // namespace belfry::cli
