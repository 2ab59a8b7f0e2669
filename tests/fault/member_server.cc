// SPDX-License-Identifier: Apache-2.0
//
// An application server for rows H1 and H3: member_server NAME MEMBERS LEAVE_AFTER_MS ENDPOINT...
// It joins log.room with NAME-0, NAME-1 and so on, and wants the lease "doc" of log.leases. When
// it gets the lease, it prints its number and the monotonic clock; when it loses it, 0 and the
// clock.
#include <unistd.h>

#include <chrono>
#include <iostream>
#include <string>
#include <vector>

#include "belfry/belfry.h"

int main(int argc, char** argv) {
  if (argc < 5) return 2;
  belfry::ClientOptions options;
  options.endpoints = {argv + 4, argv + argc};
  options.reconnect_backoff_max = std::chrono::milliseconds(200);
  const auto client = belfry::Client::Create(options);
  const belfry::HoldOptions hold = {.leave_after = std::chrono::milliseconds(std::stoi(argv[3]))};
  std::vector<belfry::Hold> holds;
  for (int member = 0; member < std::stoi(argv[2]); ++member) {
    holds.push_back(
        client->Join("log.room", std::string(argv[1]) + "-" + std::to_string(member), "", hold));
  }
  const auto print = [](uint64_t number) {
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    std::cout << number << ' ' << now.count() << '\n' << std::flush;
  };
  holds.push_back(client->Acquire(
      "log.leases", "doc", print, [print](const belfry::Error&) { print(0); }, hold));
  while (true) pause();
}
