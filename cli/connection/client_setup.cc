// SPDX-License-Identifier: Apache-2.0
#include "cli/connection/client_setup.h"

#include <fmt/format.h>

#include <future>
#include <utility>

#include "cli/connection/connect_problem.h"
#include "cli/terminal/printer.h"
#include "cli/terminal/progress.h"
#include "cli/text/text.h"

namespace belfry::cli {

void LastReason::Note(const StateChange& change) {
  const MutexLock lock(mutex_);
  if (change.state == State::kConnected) {
    reason_ = Error();
    said_ = connected_ = in_session_ = true;
  } else if (change.reason) {
    in_session_ = false;
    reason_ = change.reason;
  }
}

void LastReason::Note(const Error& notice) {
  const MutexLock lock(mutex_);
  reason_ = notice;
}

void LastReason::SayFirst(const GlobalOptions& global) {
  {
    const MutexLock lock(mutex_);
    // Of several servers the next may be there.
    if (said_ || reason_.text.empty() || clock_.Now() - since_ < Progress::kFirst) return;
    said_ = true;
  }
  if (Progress::ForPeople(global) == nullptr) return;
  Remark(fmt::format("# {} (retrying)", Explain(global)));
}

std::string LastReason::Explain(const GlobalOptions& global) const {
  const MutexLock lock(mutex_);
  return in_session_ ? ServeProblem(global, reason_) : ConnectProblem(global, reason_);
}

bool LastReason::Hopeless() const {
  const MutexLock lock(mutex_);
  return !connected_ &&
         (reason_.code == Error::kUnauthenticated || reason_.code == Error::kUnsupported);
}

std::string LastReason::OfPublish(const GlobalOptions& global, PublishResult& outcome,
                                  const std::string& problem) const {
  // It was never sent, and has nothing to blame but the connection.
  const bool never_sent =
      outcome.kind == PublishResult::Kind::kFailed &&
      (outcome.error.code == Error::kTimeout || outcome.error.code == Error::kClientClosed);
  if (!never_sent) return problem;
  outcome.error.text = Explain(global);
  return "not published: " + outcome.error.text;
}

std::unique_ptr<Client> PatientClient(const GlobalOptions& global, LastReason& last_reason,
                                      const std::function<bool()>& busy) {
  ClientOptions options = OptionsFor(global);
  // It may be called before Create returns.
  std::promise<Client*> made;
  options.on_state = [&global, &last_reason, busy,
                      client = made.get_future().share()](const StateChange& change) {
    last_reason.Note(change);
    if (last_reason.Hopeless()) return client.get()->Close();
    if (!busy || !busy()) last_reason.SayFirst(global);
  };
  options.on_notice = [&last_reason](const Error& notice) { last_reason.Note(notice); };
  Error wrong;
  std::unique_ptr<Client> client = Client::Create(std::move(options), LoginFor(global), &wrong);
  if (client == nullptr) {
    Fail(TerminalText(wrong.text) + "; see belfry --help");
  } else {
    made.set_value(client.get());
  }
  return client;
}

Login LoginFor(const GlobalOptions& global) {
  if (!global.token_file.empty()) return TokenFileLogin(global.token_file);
  return global.user.empty() ? Login() : PasswordLogin(global.user, global.password);
}

ClientOptions OptionsFor(const GlobalOptions& global) {
  ClientOptions options;
  options.endpoints = global.servers;
  options.tls.ca_file = global.tls_ca;
  options.tls.cert_file = global.tls_cert;
  options.tls.key_file = global.tls_key;
  return options;
}

std::chrono::milliseconds Millis(Duration duration) {
  return std::chrono::ceil<std::chrono::milliseconds>(duration);
}

}  // namespace belfry::cli
