// SPDX-License-Identifier: Apache-2.0
//
// The process itself: how it starts, refuses to start, reloads and stops.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <filesystem>
#include <fstream>

#include "tests/support/belfryd_process.h"
#include "tests/support/test_certificates.h"

namespace belfry::test {
namespace {

using testing::HasSubstr;

std::string Http(const BelfrydProcess& broker, const std::string& path) {
  return RunProgram({"/usr/bin/curl", "-s", "-i", "--max-time", "20",
                     "http://127.0.0.1:" + std::to_string(broker.http_port()) + path})
      .out;
}

TEST(Daemon, SaysWhereItListensAndEndsWithZeroWhenAskedTo) {
  BelfrydProcess broker;
  EXPECT_GT(broker.grpc_port(), 0);
  EXPECT_THAT(Http(broker, "/healthz"), HasSubstr("200 OK"));
  EXPECT_THAT(Http(broker, "/readyz"), HasSubstr("ready"));
  EXPECT_THAT(Http(broker, "/metrics"), HasSubstr("belfry_core_messages_in_total 0"));
  broker.Signal(SIGTERM);
  EXPECT_EQ(broker.Wait(), 0);
  EXPECT_THAT(broker.log(), HasSubstr("stopped"));
}

TEST(Daemon, ANodeWhoseCopiesAreDamagedStopsCleanly) {
  TempFolder folder;
  std::filesystem::create_directories(folder.Path("data/replicas/log/db"));
  std::ofstream(folder.Path("data/replicas/log/db/CURRENT")) << "damaged\n";
  std::ofstream(folder.Path("c.toml"))
      << "[[topics]]\nmatch = 'orders'\nreplay = 'disk'\nreplicas = 3\n";
  BelfrydProcess broker({"--config", folder.Path("c.toml"), "--set", "node.id=a", "--set",
                         "cluster.nodes=a,b,c", "--set", "node.data_dir=" + folder.Path("data")});
  EXPECT_THAT(broker.log(), HasSubstr("continues without replicas"));
  broker.Signal(SIGTERM);
  EXPECT_EQ(broker.Wait(), 0) << broker.log();
}

TEST(Daemon, ListenersThatAreOffAreNullInThePortsFile) {
  BelfrydProcess broker({"--set", "listen.http=", "--set", "listen.peer="});
  EXPECT_EQ(ReadFile(broker.folder().Path("ports")),
            "{\"grpc\":" + std::to_string(broker.grpc_port()) +
                ",\"peer\":null,\"http\":null,\"redis\":null}\n");
}

TEST(Daemon, RefusesToStartOpenToTheNetwork) {
  const auto refused = RunProgram({"belfryd", "--set", "listen.grpc=0.0.0.0:0"});
  EXPECT_EQ(refused.exit_status, 1);
  EXPECT_THAT(refused.err, HasSubstr("security.insecure = true"));
  EXPECT_THAT(refused.err, HasSubstr("listen.grpc"));
}

TEST(Daemon, WrongUsageIsTwoAndBadConfigurationIsOne) {
  EXPECT_EQ(RunProgram({"belfryd", "--no-such-flag"}).exit_status, 2);
  const auto unknown = RunProgram({"belfryd", "--set", "limits.payload_byte=1"});
  EXPECT_EQ(unknown.exit_status, 1);
  EXPECT_THAT(unknown.err, HasSubstr("limits.payload_bytes"));
  const BelfrydProcess taken;
  const auto second =
      RunProgram({"belfryd", "--set", "listen.http=", "--set", "listen.grpc=" + taken.address()});
  EXPECT_EQ(second.exit_status, 1);
  EXPECT_THAT(second.err, HasSubstr(taken.address()));
  EXPECT_EQ(RunProgram({"belfryd", "--config", "/nonexistent/belfry.toml"}).exit_status, 1);
}

TEST(Daemon, PrintsAndChecksItsConfiguration) {
  const auto printed = RunProgram({"belfryd", "--print-config", "--set", "log.level=debug"});
  EXPECT_EQ(printed.exit_status, 0);
  EXPECT_THAT(printed.out, HasSubstr("level = \"debug\""));
  TempFolder folder;
  std::ofstream(folder.Path("c.toml")) << printed.out;
  EXPECT_EQ(
      RunProgram({"belfryd", "--check-config", "--config", folder.Path("c.toml")}).exit_status, 0);
  EXPECT_EQ(RunProgram({"belfryd", "--check-config", "--config", SourcePath("conf/belfry.toml")})
                .exit_status,
            0);
  EXPECT_THAT(RunProgram({"belfryd", "--version"}).out, HasSubstr("belfryd 0."));
}

TEST(Daemon, AReloadTakesOverOrKeepsTheOldWhole) {
  TempFolder folder;
  const auto write = [&](const std::string& text) { std::ofstream(folder.Path("c.toml")) << text; };
  write("[log]\nlevel = \"info\"\n");
  BelfrydProcess broker({"--config", folder.Path("c.toml")});
  write("[slow]\nqueue_age = \"3s\"\n[io]\nthreads = 7\n");
  broker.Signal(SIGHUP);
  ASSERT_TRUE(WaitFor([&] { return broker.log().find("reloaded") != std::string::npos; }));
  EXPECT_THAT(broker.log(), HasSubstr("slow.queue_age"));
  EXPECT_THAT(broker.log(), HasSubstr("needs_restart=io.threads"));
  write("[slow]\nqueue_age = \"sometimes\"\n");
  broker.Signal(SIGHUP);
  ASSERT_TRUE(WaitFor([&] { return broker.log().find("reload failed") != std::string::npos; }));
  EXPECT_THAT(Http(broker, "/readyz"), HasSubstr("200 OK"));
}

// What `systemctl reload` runs.
TEST(Daemon, WhoAsksForAReloadLearnsHowItWent) {
  TempFolder folder;
  const auto write = [&](const std::string& text) { std::ofstream(folder.Path("c.toml")) << text; };
  // The broker makes it.
  const std::string runtime = folder.Path("run/belfry");
  const std::vector<std::string> env = {"/usr/bin/env", "RUNTIME_DIRECTORY=" + runtime};
  const std::string reload = env[0] + " " + env[1] + " " + ProgramPath("belfryd") + " --reload";
  const auto run = [](const std::string& command) {
    return RunProgram({"/bin/sh", "-c", command});
  };
  EXPECT_THAT(run(reload).err, HasSubstr("no broker at " + runtime));
  write("[log]\nlevel = \"info\"\n");
  BelfrydProcess broker({"--config", folder.Path("c.toml")}, env);

  write("[slow]\nqueue_age = \"3s\"\n[io]\nthreads = 7\n");
  const ProgramResult good = run(reload);
  EXPECT_EQ(good.exit_status, 0) << good.err;
  EXPECT_EQ(good.out, "reloaded; needs a restart: io.threads\n");
  EXPECT_THAT(broker.log(), HasSubstr("slow.queue_age")) << "it has waited for it";

  write("[slow]\nqueue_age = \"sometimes\"\n");
  const ProgramResult refused = run(reload);
  EXPECT_EQ(refused.exit_status, 1);
  EXPECT_THAT(refused.err, HasSubstr("the previous configuration stays"));
  EXPECT_THAT(refused.err, HasSubstr("sometimes"));

  // Signals that come together are one.
  write("[log]\nlevel = \"info\"\n");
  const ProgramResult many = run("for i in 1 2 3 4 5 6; do " + reload + " & done; wait");
  EXPECT_EQ(many.out, "reloaded\nreloaded\nreloaded\nreloaded\nreloaded\nreloaded\n") << many.err;

  broker.Signal(SIGTERM);
  EXPECT_EQ(broker.Wait(), 0);
  EXPECT_EQ(run(reload).exit_status, 1);
}

TEST(Daemon, AReloadReplacesCertificatesAndKeepsGoodOnes) {
  TestCertificates certificates;
  const auto authority = certificates.MakeAuthority("ca");
  const auto first = certificates.Issue(authority, "first");
  const auto second = certificates.Issue(authority, "second");
  TempFolder folder;
  const auto use = [&](const CertificateFiles& files) {
    std::ofstream(folder.Path("cert.pem")) << ReadFile(files.cert);
    std::ofstream(folder.Path("key.pem")) << ReadFile(files.key);
  };
  use(first);
  std::ofstream(folder.Path("c.toml")) << "[log]\nlevel = \"info\"\n";
  BelfrydProcess broker({"--config", folder.Path("c.toml"), "--set",
                         "node.data_dir=" + folder.Path("file/data"), "--set",
                         "security.tls.cert=" + folder.Path("cert.pem"), "--set",
                         "security.tls.key=" + folder.Path("key.pem")});
  const auto subject = [&] {
    return RunProgram({"/bin/sh", "-c",
                       "openssl s_client -connect " + broker.address() +
                           " -alpn h2 </dev/null 2>/dev/null | openssl x509 -noout -subject"})
        .out;
  };
  EXPECT_THAT(subject(), HasSubstr("first"));
  use(second);
  broker.Signal(SIGHUP);
  ASSERT_TRUE(WaitFor([&] { return broker.log().find("reloaded") != std::string::npos; }));
  EXPECT_THAT(subject(), HasSubstr("second"));
  std::ofstream(folder.Path("cert.pem")) << "half a certificate";
  broker.Signal(SIGHUP);
  ASSERT_TRUE(WaitFor([&] { return broker.log().find("reload failed") != std::string::npos; }));
  EXPECT_THAT(subject(), HasSubstr("second"));
  // Good ones stay away, too, if something else is refused: here a store that has no place.
  use(first);
  std::ofstream(folder.Path("file")) << "";
  std::ofstream(folder.Path("c.toml")) << "[[topics]]\nmatch = \"a\"\nreplay = \"disk\"\n";
  broker.Signal(SIGHUP);
  ASSERT_TRUE(WaitFor([&] { return broker.log().find("Not a directory") != std::string::npos; }));
  EXPECT_THAT(subject(), HasSubstr("second"));
}

TEST(Daemon, SaysWhyAClientGetsNoTls) {
  TestCertificates certificates;
  const auto authority = certificates.MakeAuthority("ca");
  const auto node = certificates.Issue(authority, "node");
  const auto wrong = certificates.Issue(authority, "wrong", "serverAuth");
  BelfrydProcess broker({"--set", "security.tls.cert=" + node.cert, "--set",
                         "security.tls.key=" + node.key, "--set",
                         "security.tls.client_ca=" + authority.cert});
  EXPECT_EQ(RunProgram({"belfry", "status", "--server", broker.address(), "--tls-ca",
                        authority.cert, "--tls-cert", wrong.cert, "--tls-key", wrong.key})
                .exit_status,
            1);
  ASSERT_TRUE(WaitFor([&] {
    return broker.log().find("TLS handshake with a client failed") != std::string::npos;
  }));
  EXPECT_THAT(broker.log(), HasSubstr("clientAuth"));
}

std::vector<std::string> PeerTls(const CertificateFiles& own, const CertificateFiles& authority) {
  return {"--set", "security.peer_tls.cert=" + own.cert,
          "--set", "security.peer_tls.key=" + own.key,
          "--set", "security.peer_tls.ca=" + authority.cert};
}

TEST(Daemon, WarnsOfACertificateThatOtherNodesWouldRefuse) {
  TestCertificates certificates;
  const auto authority = certificates.MakeAuthority("ca");
  const BelfrydProcess broker(
      PeerTls(certificates.Issue(authority, "node", "serverAuth"), authority));
  EXPECT_THAT(broker.log(), HasSubstr("other nodes will refuse this node's certificate"));
  EXPECT_THAT(broker.log(), HasSubstr("serverAuth, clientAuth"));
}

TEST(Daemon, BothNodesSayWhyTheyHaveNoLink) {
  TestCertificates certificates;
  const auto authority = certificates.MakeAuthority("ca");
  const auto other = certificates.MakeAuthority("other");
  BelfrydProcess first(PeerTls(certificates.Issue(authority, "first"), authority));
  const std::string ports = ReadFile(first.folder().Path("ports"));
  const size_t port = ports.find("\"peer\":") + 7;
  std::vector<std::string> words = PeerTls(certificates.Issue(other, "second"), authority);
  words.insert(
      words.end(),
      {"--set", "cluster.seeds=127.0.0.1:" + ports.substr(port, ports.find(',', port) - port),
       "--set", "cluster.join_timeout=1s"});
  BelfrydProcess second(words);
  ASSERT_TRUE(
      WaitFor([&] { return second.log().find("serving standalone") != std::string::npos; }));
  EXPECT_THAT(second.log(), HasSubstr("it refuses our certificate"));
  EXPECT_THAT(first.log(), HasSubstr("TLS handshake with a connecting node failed"));
  EXPECT_THAT(first.log(), HasSubstr("its certificate is refused"));
}

}  // namespace
}  // namespace belfry::test
