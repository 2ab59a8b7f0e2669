// SPDX-License-Identifier: Apache-2.0
// usage: older_options HOST:PORT      of a broker with key-value topics below "rooms"
// Is compiled with older headers. Each struct of options ends at a page that cannot be read, or
// is initialized by position.
#include <belfry/belfry.h>
#include <sys/mman.h>
#include <unistd.h>

#include <iostream>
#include <new>

namespace {

template <class Options>
Options& AtEndOfPage() {
  const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  auto* const pages = static_cast<char*>(
      mmap(nullptr, 2 * page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
  mprotect(pages + page, page, PROT_NONE);
  return *new (pages + page - sizeof(Options)) Options;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  belfry::ClientOptions options;
  options.endpoints = {argv[1]};
  const auto client = belfry::Client::Create(options);
  if (client == nullptr) return 1;
  std::promise<void> started;
  const auto on_verdict = [&](belfry::Verdict) { started.set_value(); };
  const auto overflow = belfry::OverflowPolicy::kDropOldest;
  const auto start = belfry::Start::Now();
  // Clang suggests braces for the fields after `concurrency`.
#pragma GCC diagnostic ignored "-Wmissing-braces"
  const belfry::SubscribeOptions subscribe{{}, {},    {},         overflow, 1, 5000,
                                           0,  start, on_verdict, {},       {}};
  std::promise<std::string> received;
  auto room = client->Subscribe(
      belfry::Literal("rooms.old"),
      [&](const belfry::Message& message) { received.set_value(std::string(message.key())); },
      subscribe);
  room.WaitUntilConfirmed(std::chrono::seconds(60));
  started.get_future().wait();
  auto& publish = AtEndOfPage<belfry::PublishOptions>();
  publish.key = "key";
  publish.want_counts = true;
  std::cout << client->Publish("rooms.old", "value", publish).get().subscribers << " ";
  std::cout << received.get_future().get() << " ";
  auto& fetch = AtEndOfPage<belfry::FetchOptions>();
  fetch.start = belfry::Start::Last(1);
  client->Fetch("rooms.old", fetch, [](const belfry::Message& message) {
    std::cout << message.payload() << "\n";
    return true;
  });
}
