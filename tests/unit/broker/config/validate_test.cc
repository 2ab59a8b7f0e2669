// SPDX-License-Identifier: Apache-2.0
#include "broker/config/validate.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace belfry::config {
namespace {

using testing::AllOf;
using testing::HasSubstr;

std::string ErrorOf(const Config& config) {
  const Status status = Validate(config);
  return status.ok() ? "no error" : MessageOf(status);
}

Config WithTls() {
  Config config;
  config.security.tls = {"cert.pem", "key.pem", "ca.pem"};
  return config;
}

TEST(Validate, TakesTheDefaults) { EXPECT_EQ(ErrorOf(Config{}), "no error"); }

TEST(Validate, RefusesAnOpenListenerAndNamesTheThreeWaysOut) {
  Config config;
  config.listen.grpc = "0.0.0.0:7450";
  EXPECT_THAT(ErrorOf(config),
              AllOf(HasSubstr("listen.grpc = \"0.0.0.0:7450\""), HasSubstr("loopback"),
                    HasSubstr("security.tls.cert"), HasSubstr("security.tls.client_ca"),
                    HasSubstr("security.insecure = true")));
}

TEST(Validate, TlsWithClientCertificatesOpensTheGrpcListener) {
  Config config = WithTls();
  for (const char* address : {"0.0.0.0:7450", "[::]:7450", "[2001:db8::7]:7450", "10.0.0.1:0"}) {
    config.listen.grpc = address;
    EXPECT_EQ(ErrorOf(config), "no error") << address;
  }
}

TEST(Validate, TlsWithoutClientCertificatesIsNotAuthentication) {
  Config config = WithTls();
  config.security.tls.client_ca = "";
  EXPECT_EQ(ErrorOf(config), "no error") << "loopback needs none";
  config.listen.grpc = "[::]:7450";
  EXPECT_THAT(ErrorOf(config), HasSubstr("listen.grpc"));
}

TEST(Validate, HttpBeyondLoopbackIsOpenWhateverTlsSays) {
  Config config = WithTls();
  config.listen.http = "0.0.0.0:7452";
  EXPECT_THAT(ErrorOf(config), AllOf(HasSubstr("listen.http = \"0.0.0.0:7452\""),
                                     HasSubstr("loopback"), HasSubstr("security.insecure = true")));
  config.listen.http = "";
  EXPECT_EQ(ErrorOf(config), "no error");
}

TEST(Validate, InsecureOpensEveryListenerWithAWarning) {
  Config config;
  config.security.insecure = true;
  EXPECT_THAT(DoubtsAbout(config), testing::IsEmpty()) << "loopback is not open";
  config.listen.grpc = "0.0.0.0:7450";
  config.listen.http = "0.0.0.0:7452";
  EXPECT_EQ(ErrorOf(config), "no error");
  EXPECT_THAT(DoubtsAbout(config),
              testing::ElementsAre(AllOf(HasSubstr("security.insecure = true"),
                                         HasSubstr("listen.grpc = \"0.0.0.0:7450\" or "
                                                   "listen.http = \"0.0.0.0:7452\""))));
}

TEST(Validate, MetricsBeyondLoopbackNeedTlsAndAToken) {
  Config config;
  config.listen.metrics = "127.0.0.1:7453";
  EXPECT_EQ(ErrorOf(config), "no error");
  config.listen.metrics = "0.0.0.0:7453";
  EXPECT_THAT(ErrorOf(config), AllOf(HasSubstr("without TLS and a token"),
                                     HasSubstr("security.metrics_token_file")));
  config.security.metrics_token_file = "token";
  EXPECT_THAT(ErrorOf(config), AllOf(HasSubstr("without TLS;"), HasSubstr("security.tls.cert")));
  config.security.tls = {"cert.pem", "key.pem", ""};
  EXPECT_EQ(ErrorOf(config), "no error");
  config.listen.metrics = "";
  EXPECT_THAT(ErrorOf(config), HasSubstr("listen.metrics, which is disabled"));
}

TEST(Validate, PeersBeyondLoopbackNeedCertificatesOfBothSides) {
  Config config;
  config.listen.peer = "0.0.0.0:7451";
  EXPECT_THAT(ErrorOf(config),
              AllOf(HasSubstr("listen.peer = \"0.0.0.0:7451\""), HasSubstr("security.peer_tls.ca"),
                    HasSubstr("127.0.0.1:7451"), HasSubstr("security.insecure = true")));
  config.security.peer_tls = {"a.pem", "a.key", "ca.pem"};
  EXPECT_EQ(ErrorOf(config), "no error");
  config.security.peer_tls.ca = "";
  EXPECT_THAT(ErrorOf(config), HasSubstr("must be set together"));
  config.security = {.insecure = true, .tls = {}, .peer_tls = {}};
  EXPECT_EQ(ErrorOf(config), "no error");
  config.listen.peer = "";
  config.security.insecure = false;
  EXPECT_EQ(ErrorOf(config), "no error");
}

TEST(Validate, WhoNamesSeedsElsewhereMustBeReachableFromThere) {
  Config config;
  config.cluster.seeds = {"127.0.0.1:7451", "localhost:7451", "belfry.internal:7451"};
  EXPECT_EQ(ErrorOf(config), "no error");
  config.cluster.seeds.push_back("10.0.0.1:7451");
  EXPECT_THAT(ErrorOf(config), AllOf(HasSubstr("cluster.seeds lists \"10.0.0.1:7451\""),
                                     HasSubstr("set listen.peer = \"0.0.0.0:7451\"")));
  config.listen.peer = "";
  EXPECT_THAT(ErrorOf(config), HasSubstr("with listen.peer = \"\" no other node can connect"));
}

TEST(Validate, CertificateAndKeyComeTogether) {
  Config config;
  config.security.tls.cert = "cert.pem";
  EXPECT_THAT(ErrorOf(config), HasSubstr("security.tls.cert is set without security.tls.key"));
  config.security.tls = {"", "key.pem", ""};
  EXPECT_THAT(ErrorOf(config), HasSubstr("security.tls.key is set without security.tls.cert"));
  config.security.tls = {"", "", "ca.pem"};
  EXPECT_THAT(ErrorOf(config), HasSubstr("security.tls.client_ca is set without"));
  config.security.insecure = true;
  EXPECT_THAT(ErrorOf(config), HasSubstr("security.tls.client_ca is set without"))
      << "insecure opens a listener, it does not excuse half a TLS setting";
}

TEST(Validate, FramesAndQueuesHoldTheLargestMessage) {
  Config config;
  config.limits.payload_bytes = uint64_t{16} << 20;
  EXPECT_THAT(ErrorOf(config), AllOf(HasSubstr("limits.frame_bytes = \"8MiB\""),
                                     HasSubstr("limits.payload_bytes = \"16MiB\""),
                                     HasSubstr("set it to \"16448KiB\" or more")));
  config.limits.frame_bytes = uint64_t{32} << 20;
  EXPECT_THAT(ErrorOf(config), HasSubstr("slow.queue_bytes = \"16MiB\""));
  config.slow.queue_bytes = uint64_t{32} << 20;
  EXPECT_EQ(ErrorOf(config), "no error");
  config.slow.redis_queue_bytes = uint64_t{16} << 20;
  EXPECT_THAT(ErrorOf(config), HasSubstr("slow.redis_queue_bytes = \"16MiB\""));
}

// Changes `size`, which is part of `config`.
void ExpectZeroOrEnough(const Config& config, uint64_t& size, uint64_t enough, const char* key) {
  size = 10;
  EXPECT_THAT(ErrorOf(config), HasSubstr(key));
  size = enough;
  EXPECT_TRUE(Validate(config).ok());
  size = 0;
  EXPECT_TRUE(Validate(config).ok());
}

TEST(Validate, ACopyMustArriveAtSomeTime) {
  Config config;
  ExpectZeroOrEnough(config, config.cluster.copy_rate, uint64_t{1} << 20, "cluster.copy_rate");
}

TEST(Validate, ANodeNeedsSomeMemory) {
  Config config;
  ExpectZeroOrEnough(config, config.limits.memory, uint64_t{16} << 20, "limits.memory");
}

TEST(Validate, AnUpstreamNeedsClientsAndAnotherAddressThanTheirs) {
  Config config;
  config.redis.upstream = "127.0.0.1:6379";
  EXPECT_THAT(ErrorOf(config), HasSubstr("set listen.redis"));
  config.listen.redis = "127.0.0.1:6379";
  EXPECT_THAT(ErrorOf(config), HasSubstr("this node's own listen.redis"));
  config.listen.redis = "127.0.0.1:6380";
  EXPECT_EQ(ErrorOf(config), "no error");
  config.redis.upstream = "";
  config.redis.upstream_password_file = "word";
  EXPECT_THAT(ErrorOf(config), HasSubstr("redis.upstream_password_file is set without"));
}

TEST(Validate, ACertificateForTheUpstreamNeedsItsKeyAndTls) {
  Config config;
  config.listen.redis = "127.0.0.1:0";
  config.redis.upstream = "redis.internal:6379";
  config.redis.upstream_cert = "cert.pem";
  EXPECT_THAT(ErrorOf(config), HasSubstr("redis.upstream_cert and redis.upstream_key"));
  config.redis.upstream_key = "key.pem";
  EXPECT_THAT(ErrorOf(config), HasSubstr("set without redis.upstream_ca"));
  config.redis.upstream_ca = "ca.pem";
  EXPECT_EQ(ErrorOf(config), "no error");
}

}  // namespace
}  // namespace belfry::config
