// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/commands/commands.h"
#include "cli/connection/admin.h"
#include "cli/connection/client_setup.h"
#include "cli/connection/connect_problem.h"
#include "cli/output/delivery_report.h"
#include "cli/output/message_fields.h"
#include "cli/output/value_format.h"
#include "cli/terminal/list_printer.h"
#include "cli/terminal/printer.h"
#include "cli/text/json_writer.h"
#include "cli/text/text.h"
#include "common/headers.h"

namespace belfry::cli {
namespace {

// This many holders, plus those of one more entry, fit into one request.
constexpr int kHoldersAtOnce = 128;

class GetRun {
 public:
  GetRun(const GlobalOptions& global, const GetCommand& command)
      : global_(global), command_(command) {}

  int Run();

 private:
  // An entry's line, and the holders in its headers.
  struct Entry {
    std::string line;
    std::vector<std::string> holders;
  };

  // Returns false if standard output cannot be written.
  bool Print(const Message& message);
  bool PrintWaiting();
  std::multimap<std::string, v1::SubscriptionStatus> FindHolders();

  const GlobalOptions& global_;
  const GetCommand& command_;
  const bool on_terminal_ = isatty(STDOUT_FILENO) == 1;
  Printer printer_;
  // Entries are buffered so that their holders can be looked up in one request.
  std::vector<Entry> waiting_;
  v1::FindHoldersRequest request_;
  std::unique_ptr<Admin> admin_;
  std::set<std::string> missing_nodes_;
  uint64_t count_ = 0;
  bool output_failed_ = false;
};

bool GetRun::Print(const Message& message) {
  ++count_;
  const MessageFields value = FieldsOf(message);
  Entry entry;
  if (global_.json) {
    entry.line = ValueJson(value);
  } else if (!command_.key) {
    entry.line = ValueText(value);
  } else {
    // Scripts get the raw bytes.
    entry.line = on_terminal_ ? TerminalText(value.payload) : std::string(value.payload);
  }
  for (const auto& [name, hold] : value.headers) {
    if (name != kHoldHeader || !(global_.json || on_terminal_ || command_.holders)) continue;
    entry.holders.emplace_back(hold.substr(hold.find(' ') + 1));
    if (std::ranges::count(request_.holders(), entry.holders.back()) == 0) {
      request_.add_holders(entry.holders.back());
    }
  }
  waiting_.push_back(std::move(entry));
  const bool is_due = request_.holders().empty() || request_.holders_size() >= kHoldersAtOnce ||
                      waiting_.size() >= kHoldersAtOnce;
  return !is_due || PrintWaiting();
}

// Returns no holders if the broker does not report them.
std::multimap<std::string, v1::SubscriptionStatus> GetRun::FindHolders() {
  std::multimap<std::string, v1::SubscriptionStatus> found;
  if (request_.holders().empty()) return found;
  if (admin_ == nullptr) admin_ = Admin::Create(global_).value_or(nullptr);
  request_.set_topic(command_.topic);
  const auto response = admin_ == nullptr ? StatusOr<v1::FindHoldersResponse>(Unavailable(""))
                                          : admin_->FindHolders(request_, global_.timeout);
  request_.Clear();
  if (!response.ok()) return found;
  for (const v1::SubscriptionStatus& one : response->holders()) found.emplace(one.filter(), one);
  for (const v1::MissingNode& node : response->missing_nodes()) {
    if (missing_nodes_.insert(node.node_id()).second) TellMissing("holders", std::array{node});
  }
  return found;
}

bool GetRun::PrintWaiting() {
  const auto found = FindHolders();
  for (Entry& entry : std::exchange(waiting_, {})) {
    std::vector<v1::SubscriptionStatus> clients;
    for (const std::string& holder : entry.holders) {
      const auto [first, last] = found.equal_range(holder);
      for (auto one = first; one != last; ++one) clients.push_back(one->second);
    }
    if (global_.json && !entry.holders.empty()) {
      entry.line =
          JsonObject().Fields(entry.line).Raw("holders", JsonArray(clients, HolderJson)).Line();
    } else if (!global_.json) {
      for (const auto& client : clients) entry.line += "  " + HolderText(client);
    }
    output_failed_ = output_failed_ || !printer_.Buffer(entry.line);
  }
  return !output_failed_;
}

int GetRun::Run() {
  Error wrong;
  const std::unique_ptr<Client> client =
      Client::Create(OptionsFor(global_), LoginFor(global_), &wrong);
  if (client == nullptr) return Fail(TerminalText(wrong.text) + "; see belfry --help");
  FetchOptions options;
  options.start = Start::State();
  options.timeout = Millis(global_.timeout);
  const auto print = [this](const Message& message) { return Print(message); };
  FetchResult result;
  if (command_.count) {
    const auto count = client->Count(command_.topic, &result.error, options.timeout);
    if (count) output_failed_ = !printer_.Buffer(CountLine(*count, global_.json));
  } else {
    if (command_.key) options.keys = {*command_.key};
    result = client->Fetch(command_.topic, options, print);
  }
  if (!PrintWaiting() || !printer_.Flush()) return Fail(kCannotWrite);
  if (!result.ok()) {
    const std::string none = NoValuesProblem(command_.topic, result.error);
    return Fail(none.empty() ? ConnectProblem(global_, result.error) : none);
  }
  if (!command_.key || count_ > 0) return 0;
  return Fail(fmt::format("key {0} does not exist in {1}; belfry get {1} lists the entries",
                          TerminalText(*command_.key), TerminalText(command_.topic)));
}

}  // namespace

int RunGet(const GlobalOptions& global, const GetCommand& command) {
  return GetRun(global, command).Run();
}

}  // namespace belfry::cli
