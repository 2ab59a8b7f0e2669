// SPDX-License-Identifier: Apache-2.0
#include "net/reactor/name_lookup.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <netdb.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <optional>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "common/mutex.h"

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

// Blocks.
NameLookup::Addresses Resolve(const NameLookup::NamePort& wanted) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(wanted.name.c_str(), nullptr, &hints, &found);
  if (error != 0) {
    const std::string cause =
        error == EAI_SYSTEM ? std::generic_category().message(errno) : gai_strerror(error);
    return Unavailable(fmt::format("cannot look up the name {}: {}", wanted.name, cause));
  }
  std::vector<HostPort> addresses;
  for (const addrinfo* entry = found; entry != nullptr; entry = entry->ai_next) {
    sockaddr_storage storage = {};
    std::memcpy(&storage, entry->ai_addr, std::min<size_t>(entry->ai_addrlen, sizeof(storage)));
    HostPort address = HostPort::FromSockaddr(storage);
    address.port = wanted.port;
    addresses.push_back(std::move(address));
  }
  freeaddrinfo(found);
  return addresses;
}

}  // namespace

// What the thread and the reactor share.
class NameLookup::Question {
 public:
  void SetAnswer(Addresses answer) {
    MutexLock lock(mutex_);
    answer_ = std::move(answer);
  }
  // Once. A Status that both sides hold would be freed by whoever is last.
  Addresses TakeAnswer() {
    MutexLock lock(mutex_);
    return std::move(answer_);
  }

 private:
  Mutex mutex_;
  Addresses answer_ BELFRY_GUARDED_BY(mutex_);
};

NameLookup::NameLookup(Reactor& reactor, const std::string& address, OnAnswer on_answer)
    : on_answer_(std::make_shared<const OnAnswer>(std::move(on_answer))), done_(reactor, *this) {
  Addresses answer = Unavailable("");
  if (const StatusOr<HostPort> numeric = HostPort::Parse(address); numeric.ok()) {
    answer = std::vector<HostPort>{*numeric};
  } else if (const std::optional<NamePort> wanted = Split(address); !wanted.has_value()) {
    answer = InvalidArgument(fmt::format(
        "\"{}\" is not an address; write it as node-b.example:7460, 127.0.0.1:7460 or [::1]:7460",
        address));
  } else if (Ask(*wanted)) {
    return;
  } else {
    answer =
        Unavailable(fmt::format("cannot look up the name {}: too many lookups are waiting for the "
                                "name server, or the system is out of threads or file descriptors",
                                wanted->name));
  }
  reactor.Post([on_answer = std::weak_ptr<const OnAnswer>(on_answer_), answer = std::move(answer)] {
    if (const auto wanted = on_answer.lock()) (*wanted)(answer);
  });
}

bool NameLookup::Ask(const NamePort& wanted) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) return false;
  question_ = std::make_shared<Question>();
  const bool watched = done_.Begin(ends[0]);
  if (!watched) close(ends[0]);
  if (!watched || !StartThread(question_, wanted, ends[1])) {
    close(ends[1]);
    return false;
  }
  done_.WaitReadable();
  return true;
}

void NameLookup::OnReadable() {
  const std::shared_ptr<const OnAnswer> on_answer = on_answer_;  // which may destroy us
  (*on_answer)(question_->TakeAnswer());
}

NameLookup::~NameLookup() {
  const int fd = done_.fd();
  done_.End();
  if (fd >= 0) close(fd);
}

// The thread closes `done` when the question has its answer.
bool NameLookup::StartThread(std::shared_ptr<Question> question, const NamePort& wanted, int done) {
  if (lookups.fetch_add(1) < kLookupsMax) {
    try {
      std::thread([question = std::move(question), wanted, done] {
        pthread_setname_np(pthread_self(), "name-lookup");
        question->SetAnswer(Resolve(wanted));
        lookups.fetch_sub(1);
        close(done);
      }).detach();
      return true;
    } catch (const std::system_error&) {
    }
  }
  lookups.fetch_sub(1);
  return false;
}

}  // namespace belfry::reactor
