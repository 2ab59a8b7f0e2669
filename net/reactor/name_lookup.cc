// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/name_lookup.h"

#include <fmt/format.h>
#include <netdb.h>
#include <pthread.h>

#include <atomic>
#include <charconv>
#include <cstring>
#include <optional>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "common/mutex.h"
#include "net/reactor/private_asio.h"

namespace belfry::reactor {
namespace {

// Threads that wait for a name server. Only one that does not answer lets them become many.
constexpr int kLookupsMax = 64;
std::atomic<int> lookups{0};

std::optional<NameLookup::NamePort> Split(std::string_view text) {
  const size_t colon = text.find(':');
  if (colon == std::string_view::npos || colon == 0) return std::nullopt;
  const std::string_view digits = text.substr(colon + 1);
  uint16_t port = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  if (error != std::errc() || end != digits.data() + digits.size()) return std::nullopt;
  return NameLookup::NamePort{std::string(text.substr(0, colon)), port};
}

// In the system's words. Asio says "Host not found" also if no name server answers. A lookup can
// end while the process exits and destroys Asio's categories, so only their addresses are used.
std::string CauseOf(const asio::error_code& error) {
  const int value = error.value();
  if (&error.category() == &asio::error::get_addrinfo_category()) return gai_strerror(value);
  if (&error.category() != &asio::error::get_netdb_category()) return std::strerror(value);
  if (value == asio::error::host_not_found_try_again) return gai_strerror(EAI_AGAIN);
  return gai_strerror(value == asio::error::no_recovery ? EAI_FAIL : EAI_NONAME);
}

// Blocks.
NameLookup::Addresses Resolve(const NameLookup::NamePort& wanted) {
  asio::io_context io;
  asio::error_code error;
  const auto found = asio::ip::basic_resolver<Tcp, IoExecutor>(io).resolve(
      wanted.name, std::to_string(wanted.port), asio::ip::resolver_base::numeric_service, error);
  if (error) {
    return Unavailable(fmt::format("cannot look up the name {}: {}", wanted.name, CauseOf(error)));
  }
  std::vector<HostPort> addresses;
  for (const auto& entry : found) addresses.push_back(HostPortOf(entry.endpoint()));
  return addresses;
}

}  // namespace

// What the thread and the reactor share.
class NameLookup::Question {
 public:
  Question(Reactor& reactor, std::weak_ptr<const OnAnswer> on_answer)
      : reactor_(&reactor), on_answer_(std::move(on_answer)) {}

  void Answer(Addresses answer) {
    const MutexLock lock(mutex_);
    if (reactor_ == nullptr) return;
    reactor_->Post([on_answer = on_answer_, answer = std::move(answer)] {
      if (const auto wanted = on_answer.lock()) (*wanted)(answer);
    });
  }
  // The reactor may be destroyed after this.
  void Withdraw() {
    const MutexLock lock(mutex_);
    reactor_ = nullptr;
  }

 private:
  Mutex mutex_;
  Reactor* reactor_ BELFRY_GUARDED_BY(mutex_);
  const std::weak_ptr<const OnAnswer> on_answer_;
};

NameLookup::NameLookup(Reactor& reactor, const std::string& address, OnAnswer on_answer)
    : on_answer_(std::make_shared<const OnAnswer>(std::move(on_answer))),
      question_(std::make_shared<Question>(reactor, on_answer_)) {
  if (const StatusOr<HostPort> numeric = HostPort::Parse(address); numeric.ok()) {
    question_->Answer(std::vector<HostPort>{*numeric});
  } else if (const std::optional<NamePort> wanted = Split(address); !wanted.has_value()) {
    question_->Answer(InvalidArgument(fmt::format(
        "\"{}\" is not an address; write it as node-b.example:7460, 127.0.0.1:7460 or [::1]:7460",
        address)));
  } else if (!StartThread(question_, *wanted)) {
    question_->Answer(
        Unavailable(fmt::format("cannot look up the name {}: too many lookups are waiting for the "
                                "name server, or the system is out of threads",
                                wanted->name)));
  }
}

NameLookup::~NameLookup() { question_->Withdraw(); }

bool NameLookup::StartThread(std::shared_ptr<Question> question, const NamePort& wanted) {
  if (lookups.fetch_add(1) < kLookupsMax) {
    try {
      std::thread([question = std::move(question), wanted] {
        pthread_setname_np(pthread_self(), "name-lookup");
        Addresses answer = Resolve(wanted);
        lookups.fetch_sub(1);
        question->Answer(std::move(answer));
      }).detach();
      return true;
    } catch (const std::system_error&) {
    }
  }
  lookups.fetch_sub(1);
  return false;
}

}  // namespace belfry::reactor
