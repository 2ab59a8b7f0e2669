// SPDX-License-Identifier: Apache-2.0
//
// An application server for rows H1 and H3: member_server NAME MEMBERS LEAVE_AFTER_MS ENDPOINT...
// It joins log.room with NAME-0, NAME-1 and so on, and wants the lease "doc" of log.leases. Each
// time that it gets the lease it prints its number.
#include <unistd.h>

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
  holds.push_back(client->Acquire(
      "log.leases", "doc", [](uint64_t number) { std::cout << number << std::endl; }, {}, hold));
  while (true) pause();
}
