// SPDX-License-Identifier: Apache-2.0
//
// The broker's gRPC server and a grpc++ client that holds connections without a call.
#include <fmt/format.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>

#include "belfry/v1/broker.grpc.pb.h"
#include "tests/unit/net/rpc/running_server.h"

namespace belfry::test {
namespace {

// What the client says at first, and its answers to some twenty PINGs.
constexpr uint64_t kBytesOfTwentyPings = 500;

TEST(RpcServer, KeepsTheIdleConnectionsOfARoundRobinClient) {
  std::array<RunningServer, 2> servers;
  for (RunningServer& server : servers) {
    server.options.limits.idle_connections = true;
    server.options.limits.first_request_timeout = std::chrono::seconds(1);
    server.options.limits.keepalive_interval = std::chrono::milliseconds(100);
    server.Start();
  }
  grpc::ChannelArguments arguments;
  arguments.SetLoadBalancingPolicyName("round_robin");
  const auto channel = grpc::CreateCustomChannel(
      fmt::format("ipv4:127.0.0.1:{},127.0.0.1:{}", servers[0].port(), servers[1].port()),
      grpc::InsecureChannelCredentials(), arguments);

  const auto now = [] { return std::chrono::system_clock::now(); };
  const auto end = now() + std::chrono::seconds(60);
  ASSERT_TRUE(channel->WaitForConnected(end));
  const auto held_for_long = [](RunningServer& server) {
    return server.server().traffic(&rpc::TrafficCounters::bytes_received) >= kBytesOfTwentyPings;
  };
  while (now() < end && !std::all_of(servers.begin(), servers.end(), held_for_long)) {
    // It reads its connections while it waits for something.
    EXPECT_FALSE(
        channel->WaitForStateChange(GRPC_CHANNEL_READY, now() + std::chrono::milliseconds(50)));
  }
  for (RunningServer& server : servers) {
    EXPECT_TRUE(held_for_long(server));
    EXPECT_EQ(server.server().connections(), 1u);
    EXPECT_EQ(server.server().accept_counters().accepted, 1u) << "it came again";
  }
  grpc::ClientContext context;
  v1::PublishResponse response;
  const auto stub = v1::Broker::NewStub(channel);
  EXPECT_EQ(stub->Publish(&context, v1::PublishRequest(), &response).error_code(),
            grpc::StatusCode::UNIMPLEMENTED);
}

}  // namespace
}  // namespace belfry::test
