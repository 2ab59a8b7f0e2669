// SPDX-License-Identifier: Apache-2.0
//
// A worker for rows G1 and G2: group_worker LEDGER PAUSE_US ENDPOINT...
// It works in the group "g" on log.>, by key, and takes so long for each message.
#include <unistd.h>

#include <string>

#include "belfry/belfry.h"
#include "tests/fault/work_ledger.h"

int main(int argc, char** argv) {
  if (argc < 4) return 2;
  auto& ledger = belfry::test::WorkLedger::Open(argv[1]);
  const auto pause_us = static_cast<useconds_t>(std::stoul(argv[2]));
  belfry::ClientOptions options;
  options.endpoints = {argv + 3, argv + argc};
  options.reconnect_backoff_max = std::chrono::milliseconds(200);
  const auto client = belfry::Client::Create(options);
  const auto handle = [&](const belfry::Message& message) {
    if (pause_us != 0) usleep(pause_us);
    ledger.Note(std::stoull(std::string(message.payload())), message.attempt());
  };
  const belfry::Worker worker = client->Work(
      "g", "log.>", handle,
      {.settings = {.deadline = std::chrono::seconds(2), .order_by_key = true, .max_attempts = 0}});
  while (true) pause();
}
