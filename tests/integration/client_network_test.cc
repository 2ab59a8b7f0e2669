// SPDX-License-Identifier: Apache-2.0
//
// How the client library finds its way to real brokers, and what else it does to the process that
// embeds it.
#include <dirent.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "belfry/belfry.h"
#include "tests/support/belfryd_process.h"
#include "tests/support/held_port.h"
#include "tests/support/tcp_proxy.h"
#include "tests/support/test_certificates.h"

namespace belfry::test {
namespace {

using std::chrono::seconds;

// Changes of state, as the application hears them.
class States {
 public:
  void operator()(const StateChange& change) {
    const std::lock_guard lock(mutex_);
    changes_.push_back(change);
  }
  // The last connection; state kClosed: there was none.
  StateChange last_connected() {
    const std::lock_guard lock(mutex_);
    for (auto change = changes_.rbegin(); change != changes_.rend(); ++change) {
      if (change->state == State::kConnected) return *change;
    }
    return StateChange{State::kClosed, "", "", false, Error()};
  }
  size_t size() {
    const std::lock_guard lock(mutex_);
    return changes_.size();
  }
  bool HasReason(std::string_view part) {
    const std::lock_guard lock(mutex_);
    for (const StateChange& change : changes_) {
      if (change.reason.text.find(part) != std::string::npos) return true;
    }
    return false;
  }

 private:
  std::mutex mutex_;
  std::vector<StateChange> changes_;
};

std::unique_ptr<Client> ClientOf(std::vector<std::string> endpoints, States* states = nullptr,
                                 const TlsOptions& tls = {}) {
  ClientOptions options;
  options.endpoints = std::move(endpoints);
  options.tls = tls;
  options.reconnect_backoff_max = std::chrono::milliseconds(100);
  if (states != nullptr) {
    options.on_state = [states](const StateChange& change) { (*states)(change); };
  }
  return Client::Create(std::move(options));
}

TEST(ClientNetwork, AForkedChildFindsItClosedAndTheParentGoesOn) {
  BelfrydProcess broker;
  auto client = ClientOf({broker.address()});
  std::atomic<int> heard{0};
  Subscription subscription =
      client->Subscribe(Literal("t"), [&heard](const Message&) { ++heard; });
  ASSERT_TRUE(subscription.WaitUntilConfirmed(seconds(30)));
  const pid_t child = fork();
  if (child == 0) {
    const PublishResult outcome = client->Publish("t", "child").get();
    const bool closed = outcome.kind == PublishResult::Kind::kFailed &&
                        outcome.error.code == Error::kClientClosed &&
                        client->state() == State::kClosed &&
                        !client->WaitUntilConnected(seconds(30));
    const bool refused = !subscription.confirmed() &&
                         subscription.error().code == Error::kClientClosed &&
                         client->Subscribe(Literal("t"), {}).error().code == Error::kClientClosed &&
                         client->Mirror(Literal("t")).error().code == Error::kClientClosed &&
                         client->Work("g", "t", {}).error().code == Error::kClientClosed &&
                         client->Join("t", "ann", "").error().code == Error::kClientClosed;
    subscription.Unsubscribe();
    client.reset();
    _exit(closed && refused ? 0 : 1);
  }
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_TRUE(client->Publish("t", "parent").get().ok());
  EXPECT_TRUE(WaitFor([&] { return heard == 1; }));
  EXPECT_EQ(client->stats().connects, 1u);
}

// Of a process that is stopped, which still takes connections: the kernel does it.
const std::vector<std::string> kNoticeSoon = {"--set", "session.heartbeat=100ms"};

TEST(ClientNetwork, ANodeThatHangsDoesNotKeepItsClients) {
  BelfrydProcess nodes[] = {BelfrydProcess(kNoticeSoon), BelfrydProcess(kNoticeSoon)};
  States states;
  ClientOptions options;
  options.endpoints = {nodes[0].address(), nodes[1].address()};
  options.on_state = [&](const StateChange& change) { states(change); };
  // Its end would lead to the other node, too.
  options.connect_timeout = std::chrono::hours(1);
  const auto client = Client::Create(std::move(options));
  ASSERT_TRUE(client->WaitUntilConnected(seconds(60)));
  for (int moves = 0; moves < 2; ++moves) {
    const size_t at = states.last_connected().endpoint == nodes[0].address() ? 0 : 1;
    nodes[at].Signal(SIGSTOP);
    EXPECT_TRUE(WaitFor([&] {
      return states.last_connected().endpoint == nodes[1 - at].address();
    })) << "it stayed with the node that hangs";
    EXPECT_TRUE(client->Publish("t", "hello").get().ok());
    nodes[at].Signal(SIGCONT);
  }
}

TEST(ClientNetwork, TheOnlyNodeGoesOnWithTheSessionWhenItWakes) {
  BelfrydProcess node(kNoticeSoon);
  States states;
  auto client = ClientOf({node.address()}, &states);
  ASSERT_TRUE(client->WaitUntilConnected(seconds(60)));
  node.Signal(SIGSTOP);
  EXPECT_TRUE(WaitFor([&] { return client->state() == State::kReconnecting; }));
  node.Signal(SIGCONT);
  EXPECT_TRUE(client->WaitUntilConnected(seconds(60)));
  EXPECT_TRUE(WaitFor([&] { return states.last_connected().resumed; }));
}

TEST(ClientNetwork, GzipShrinksPublishesAndDeliveries) {
  BelfrydProcess broker;
  TcpProxy proxy(broker.grpc_port());
  std::atomic<int> connections{0};
  ClientOptions options;
  options.endpoints = {proxy.address()};
  options.compression = Compression::kGzip;
  options.on_state = [&connections](const StateChange& change) {
    if (change.state == State::kConnected) ++connections;
  };
  const std::string payload(1 << 20, 'x');
  std::atomic<bool> heard{false};
  const auto client = Client::Create(std::move(options));
  Subscription subscription = client->Subscribe(
      Literal("t"), [&](const Message& message) { heard = message.payload() == payload; });
  ASSERT_TRUE(subscription.WaitUntilConfirmed(seconds(30)));
  // A plain copy of the payload in either direction would break the connection.
  proxy.Reset(/*after_bytes=*/payload.size() / 4);
  EXPECT_TRUE(client->Publish("t", payload).get().ok());
  EXPECT_TRUE(WaitFor([&] { return heard.load(); }));
  EXPECT_EQ(connections, 1);
}

// Of /proc/self/task/N/status: the field as it stands there.
std::string FieldOf(const std::string& status, const std::string& field) {
  const size_t at = status.find("\n" + field + ":\t");
  if (at == std::string::npos) return "";
  const size_t from = at + field.size() + 3;
  return status.substr(from, status.find('\n', from) - from);
}

// The masks of this process's threads of that name.
std::vector<uint64_t> BlockedSignals(const std::string& thread) {
  std::vector<uint64_t> masks;
  DIR* const tasks = opendir("/proc/self/task");
  while (const dirent* const task = readdir(tasks)) {
    const std::string status =
        "\n" + ReadFile(std::string("/proc/self/task/") + task->d_name + "/status");
    if (FieldOf(status, "Name") != thread) continue;
    masks.push_back(std::stoull(FieldOf(status, "SigBlk"), nullptr, 16));
  }
  closedir(tasks);
  return masks;
}

TEST(ClientNetwork, ItsOwnThreadsTakeNoSignals) {
  const TempFolder folder;
  ClientOptions options;
  options.endpoints = {"127.0.0.1:1"};
  options.position_store = std::make_shared<FilePositionStore>(folder.path());
  const auto client = Client::Create(std::move(options));
  SubscribeOptions subscribe;
  subscribe.start = Start::Earliest();
  subscribe.name = "saved on a thread";
  const Subscription subscription = client->Subscribe(
      Literal("t"), [](const Message&) {}, std::move(subscribe));
  for (const char* const thread : {"belfry-network", "belfry-client"}) {
    // They name themselves as they begin.
    ASSERT_TRUE(WaitFor([&] { return BlockedSignals(thread).size() == 1; })) << thread;
    const uint64_t blocked = BlockedSignals(thread).front();
    for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGCHLD, SIGPIPE}) {
      EXPECT_NE(blocked & uint64_t{1} << (signal - 1), 0u) << thread << " takes signal " << signal;
    }
  }
}

TEST(ClientNetwork, OneNameInACertificateIsEnoughForAllAddresses) {
  TestCertificates folder;
  const CertificateFiles ca = folder.MakeAuthority("ca");
  const CertificateFiles cluster = folder.Issue(ca, "cluster", "serverAuth", "DNS:localhost");
  BelfrydProcess broker(
      {"--set", "security.tls.cert=" + cluster.cert, "--set", "security.tls.key=" + cluster.key});
  TlsOptions tls;
  tls.ca_file = ca.cert;
  // The first stands for the address that the application knows and that does not answer now.
  EXPECT_TRUE(
      ClientOf({"localhost:1", broker.address()}, nullptr, tls)->WaitUntilConnected(seconds(30)));
  States states;
  auto stranger = ClientOf({broker.address()}, &states, tls);
  EXPECT_TRUE(WaitFor([&] { return states.HasReason("its certificate is refused"); }));
  EXPECT_EQ(stranger->state(), State::kConnecting);
}

// Two nodes behind one address, as a balancer or a name for all of them makes it.
TEST(ClientNetwork, ASessionGoesOnAtItsNodeBehindABalancer) {
  const HeldPort peer_a;
  const HeldPort peer_b;
  const auto node = [](const std::string& id, const HeldPort& own, const HeldPort& other) {
    return std::vector<std::string>{
        "--set", "node.id=" + id,
        "--set", "listen.peer=127.0.0.1:" + std::to_string(own.number()),
        "--set", "cluster.seeds=127.0.0.1:" + std::to_string(other.number())};
  };
  BelfrydProcess a(node("a", peer_a, peer_b));
  BelfrydProcess b(node("b", peer_b, peer_a));
  const std::string page = "http://127.0.0.1:" + std::to_string(a.http_port()) + "/metrics";
  ASSERT_TRUE(WaitFor([&] {
    return RunProgram({"/usr/bin/curl", "-s", "-m", "5", page})
               .out.find("belfry_cluster_link_up{peer=\"b\"} 1\n") != std::string::npos;
  })) << a.log();

  // A node tells its own address from when it knows that another one takes clients, too. Until then
  // a client has only the balancer's, and tries that for ever.
  constexpr size_t kGoesOnTrying = 10;
  const auto resumes = [&] {
    TcpProxy balancer(a.grpc_port());
    States states;
    auto client = ClientOf({balancer.address()}, &states);
    if (!client->WaitUntilConnected(seconds(30))) return false;
    // From now on the balancer would lead elsewhere.
    balancer.Refuse(true);
    balancer.Reset();
    WaitFor([&] { return states.last_connected().resumed || states.size() > kGoesOnTrying; });
    const StateChange last = states.last_connected();
    return last.resumed && last.node_id == "a" && last.endpoint == balancer.address();
  };
  EXPECT_TRUE(WaitFor(resumes));
}

}  // namespace
}  // namespace belfry::test
