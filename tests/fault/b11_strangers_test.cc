// SPDX-License-Identifier: Apache-2.0
//
// B11: strangers at the port for peers. Each is turned away with a word that says why, and the
// cluster does not notice.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "belfry/peer/v1/peer.grpc.pb.h"
#include "tests/fault/replay_traffic.h"
#include "tests/fault/town.h"
#include "tests/fault/town_traffic.h"
#include "tests/fault/traffic.h"
#include "tests/support/raw_client.h"
#include "tests/support/test_certificates.h"

namespace belfry::test {
namespace {

using peer::v1::ControlFrame;
using testing::HasSubstr;

// As a node of the right cluster would begin.
ControlFrame Greeting() {
  ControlFrame frame;
  peer::v1::Hello& hello = *frame.mutable_hello();
  hello.set_min_version(1);
  hello.set_max_version(2);
  hello.set_cluster_id("belfry");
  hello.set_to("a");
  hello.mutable_self()->set_node_id("stranger");
  hello.mutable_self()->set_incarnation(1);
  hello.mutable_self()->set_peer_address("10.77.0.99:7451");
  return frame;
}

// Says all of it, and hears how the call ends.
grpc::Status Say(const std::shared_ptr<grpc::Channel>& channel,
                 const std::vector<ControlFrame>& frames) {
  const auto stub = peer::v1::Peer::NewStub(channel);
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(60));
  const auto call = stub->Control(&context);
  for (const ControlFrame& frame : frames) call->Write(frame);
  ControlFrame answer;
  while (call->Read(&answer)) continue;
  return call->Finish();
}

// What comes back for raw bytes, until the broker closes.
int SendBytes(const std::string& address, const std::string& bytes) {
  const TempFolder folder;
  std::ofstream(folder.Path("bytes")) << bytes;
  const std::string host = address.substr(0, address.find(':'));
  return RunProgram({"/bin/bash", "-c",
                     "exec 3<>/dev/tcp/" + host + "/7451 && cat " + folder.Path("bytes") +
                         " >&3 && cat <&3 >/dev/null"})
      .exit_status;
}

TEST(B11Strangers, AreTurnedAway) {
  const uint64_t seed = RunSeed();
  SCOPED_TRACE("seed " + std::to_string(seed));
  std::mt19937_64 random(seed);
  Town town;
  ASSERT_TRUE(town.WaitUntilJoined());
  TownTraffic traffic(town);
  ASSERT_TRUE(traffic.Start());
  const std::string address = town.peer_address(0);
  int strangers = 0;
  for (int round = 0; round < Rounds(1, 100); ++round) {
    // Garbage, and garbage behind the right beginning.
    std::string garbage(1 + random() % 5'000, '\0');
    for (char& byte : garbage) byte = static_cast<char>(random());
    SendBytes(address, garbage);
    SendBytes(address, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + garbage);

    const auto channel = NewChannel(address);
    ControlFrame other_cluster = Greeting();
    other_cluster.mutable_hello()->set_cluster_id("village");
    grpc::Status status = Say(channel, {other_cluster});
    EXPECT_EQ(status.error_code(), grpc::FAILED_PRECONDITION);
    EXPECT_THAT(status.error_message(), HasSubstr("belongs to cluster \"village\""));

    ControlFrame old = Greeting();
    old.mutable_hello()->set_min_version(0);
    old.mutable_hello()->set_max_version(0);
    status = Say(channel, {old});
    EXPECT_EQ(status.error_code(), grpc::FAILED_PRECONDITION);
    EXPECT_THAT(status.error_message(), HasSubstr("upgrade the older one"));

    status = Say(channel, {Greeting(), Greeting()});
    EXPECT_EQ(status.error_code(), grpc::INVALID_ARGUMENT);
    EXPECT_THAT(status.error_message(), HasSubstr("Hello as its first control frame"));

    status = Say(channel, {ControlFrame()});
    EXPECT_EQ(status.error_code(), grpc::INVALID_ARGUMENT);

    // A client that has the wrong port.
    RawConnection client(address);
    v1::ClientFrame hello;
    hello.mutable_hello()->set_max_version(1);
    client.Write(hello);
    EXPECT_EQ(client.Finish().error_code(), grpc::UNIMPLEMENTED);
    strangers += 7;
  }
  ASSERT_TRUE(traffic.Flows());
  ASSERT_TRUE(town.WaitUntilJoined());
  traffic.Finish("B11", std::to_string(strangers) + " strangers", seed);
  EXPECT_EQ(traffic.gaps(), 0u);
}

TEST(B11Strangers, NeedACertificateOfTheAuthority) {
  TestCertificates certificates;
  const CertificateFiles authority = certificates.MakeAuthority("peers");
  const CertificateFiles node = certificates.Issue(authority, "node");
  Town town(2, {"security.peer_tls.cert=" + node.cert, "security.peer_tls.key=" + node.key,
                "security.peer_tls.ca=" + authority.cert});
  ASSERT_TRUE(town.WaitUntilJoined());
  const auto say_with = [&](const CertificateFiles* own) {
    grpc::SslCredentialsOptions options;
    options.pem_root_certs = ReadFile(authority.cert);
    if (own != nullptr) {
      options.pem_cert_chain = ReadFile(own->cert);
      options.pem_private_key = ReadFile(own->key);
    }
    grpc::ChannelArguments arguments;
    arguments.SetSslTargetNameOverride("localhost");
    return Say(grpc::CreateCustomChannel(town.peer_address(0), grpc::SslCredentials(options),
                                         arguments),
               {Greeting(), Greeting()})
        .error_code();
  };
  EXPECT_EQ(say_with(nullptr), grpc::UNAVAILABLE);
  const CertificateFiles others = certificates.Issue(certificates.MakeAuthority("others"), "other");
  EXPECT_EQ(say_with(&others), grpc::UNAVAILABLE);
  // It is the certificate that they lack.
  EXPECT_EQ(say_with(&node), grpc::INVALID_ARGUMENT);
  EXPECT_EQ(Say(NewChannel(town.peer_address(0)), {Greeting()}).error_code(), grpc::UNAVAILABLE);
  ASSERT_TRUE(town.WaitUntilJoined());
}

}  // namespace
}  // namespace belfry::test
