// SPDX-License-Identifier: Apache-2.0
#include "bench/small_load.h"

#include <fmt/format.h>
#include <poll.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "bench/address.h"

namespace belfry::bench {

void Require(bool holds, std::string_view problem) {
  if (holds) return;
  fmt::print(stderr, "belfry: {}\n", problem);
  std::_Exit(1);
}

double Since(Steady::time_point then) {
  return std::chrono::duration<double>(Steady::now() - then).count();
}

double ScheduledSeconds(pid_t pid) {
  double seconds = 0;
  for (const auto& task : std::filesystem::directory_iterator(fmt::format("/proc/{}/task", pid))) {
    uint64_t nanos = 0;
    std::ifstream(task.path() / "schedstat") >> nanos;
    seconds += static_cast<double>(nanos) / 1e9;
  }
  return seconds;
}

Address AddressOf(const SmallLoad& options) {
  const std::optional<Address> address = ParseAddress(options.server);
  Require(address.has_value(), "the server's address is not HOST:PORT or unix:PATH");
  return address.value_or(Address());
}

std::unique_ptr<Client> ConnectBelfry(const SmallLoad& options, ClientOptions client_options) {
  client_options.endpoints = {options.server};
  auto client = Client::Create(std::move(client_options));
  Require(client != nullptr && client->WaitUntilConnected(kPatience), "cannot reach the broker");
  return client;
}

std::unique_ptr<RedisConnection> ConnectRedis(const SmallLoad& options) {
  auto connection = RedisConnection::Open(AddressOf(options), kPatience);
  Require(connection.ok(), MessageOf(connection.status()));
  return *std::move(connection);
}

void AwaitReplies(RedisConnection& connection, size_t count) {
  while (count > 0) {
    if (connection.Next() != nullptr) {
      --count;
      continue;
    }
    pollfd ready{connection.fd(), static_cast<short>(connection.Send() ? POLLIN : POLLIN | POLLOUT),
                 0};
    Require(poll(&ready, 1, 30'000) == 1 && connection.alive(), "Redis does not answer");
    connection.Receive();
  }
}

NatsConnection ConnectNats(const SmallLoad& options, bool send_at_once) {
  NatsOptions nats = NatsOptionsFor(options.server, kPatience);
  if (nats != nullptr) natsOptions_SetSendAsap(nats.get(), send_at_once);
  auto connection = OpenNats(options.server, std::move(nats));
  Require(connection.ok(), MessageOf(connection.status()));
  return *std::move(connection);
}

}  // namespace belfry::bench
