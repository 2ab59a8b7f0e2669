// SPDX-License-Identifier: Apache-2.0
//
// The client library as a user of a broker that has users: what it may do, what it learns when it
// may not, and how its session outlives its tokens.
#include <gtest/gtest.h>
#include <signal.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <fstream>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "belfry/belfry.h"
#include "tests/support/belfryd_process.h"
#include "tests/support/places.h"
#include "tests/support/temp_folder.h"
#include "tests/support/token_key.h"

namespace belfry::test {
namespace {

// Far more than anything here takes.
constexpr std::chrono::seconds kPatience{60};

class ClientUsers : public testing::Test {
 protected:
  // chat's password is "example". An issuer's tokens are for the same rooms.
  void Configure(const std::string& rooms) const {
    std::ofstream(folder_.Path("jwks.json")) << JwksOf({key_});
    std::ofstream(folder_.Path("belfry.toml"))
        << "[security]\npassword_file = \"" << SourcePath("conf/examples/users.passwords")
        << "\"\n[[users]]\nname = \"chat\"\npublish = [\"rooms.>\"]\nsubscribe = [\"" << rooms
        << "\"]\n[[issuers]]\nissuer = \"https://login.example\"\naudience = \"belfry\"\nkeys = \""
        << folder_.Path("jwks.json") << "\"\npublish = [\"rooms.>\"]\nsubscribe = [\"rooms.>\"]\n";
  }
  void SetUp() override {
    Configure("rooms.>");
    broker_.emplace(std::vector<std::string>{"--config", folder_.Path("belfry.toml")});
  }
  std::unique_ptr<Client> ClientWith(Login login) const {
    ClientOptions options;
    options.endpoints = {broker_->address()};
    return Client::Create(std::move(options), std::move(login));
  }
  // Brokers take a token for a minute after its expiry, because clocks differ.
  std::string TokenFor(std::chrono::seconds left) const {
    const auto expiry = std::chrono::duration_cast<std::chrono::seconds>(
        std::chrono::system_clock::now().time_since_epoch() + left - std::chrono::minutes(1));
    return key_.Sign(R"({"iss":"https://login.example","aud":"belfry","sub":"ann","exp":)" +
                     std::to_string(expiry.count()) + "}");
  }

  const TempFolder folder_;
  const TokenKey key_{"ES256", "1"};
  std::optional<BelfrydProcess> broker_;
};

TEST_F(ClientUsers, MayDoWhatItsRulesPermit) {
  const auto client = ClientWith(PasswordLogin("chat", "example"));
  EXPECT_TRUE(client->Publish("rooms.1", "x").get().ok());
  const PublishResult refused = client->Publish("orders.eu", "x").get();
  EXPECT_EQ(refused.kind, PublishResult::Kind::kFailed);
  EXPECT_EQ(refused.error.code, Error::kPermissionDenied) << refused.error.text;
  Subscription orders = client->Subscribe(Wildcard("orders.>"), nullptr);
  EXPECT_FALSE(orders.WaitUntilConfirmed(kPatience));
  EXPECT_EQ(orders.error().code, Error::kPermissionDenied) << orders.error().text;
  EXPECT_EQ(client->Fetch("rooms.1", {}, nullptr).error.code, Error::kPermissionDenied);
}

TEST_F(ClientUsers, AWrongPasswordIsToldForEachCall) {
  const auto client = ClientWith(PasswordLogin("chat", "wrong"));
  EXPECT_EQ(client->Fetch("rooms.1", {}, nullptr).error.code, Error::kUnauthenticated);
  PublishOptions soon;
  soon.timeout = std::chrono::milliseconds(500);
  // The first ones may be over before the broker has refused.
  EXPECT_TRUE(WaitFor([&] {
    return client->Publish("rooms.1", "x", soon).get().error.code == Error::kUnauthenticated;
  }));
}

TEST_F(ClientUsers, ARightThatIsWithdrawnEndsASubscription) {
  const auto client = ClientWith(PasswordLogin("chat", "example"));
  std::promise<Error> withdrawn;
  SubscribeOptions options;
  options.on_refused = [&](const Error& why) { withdrawn.set_value(why); };
  Subscription rooms = client->Subscribe(
      Literal("rooms.1"), [](const Message&) {}, options);
  Subscription lobby = client->Subscribe(Literal("rooms.lobby"), [](const Message&) {});
  ASSERT_TRUE(rooms.WaitUntilConfirmed(kPatience)) << rooms.error().text;
  ASSERT_TRUE(lobby.WaitUntilConfirmed(kPatience)) << lobby.error().text;
  Configure("rooms.lobby");
  broker_->Signal(SIGHUP);
  auto why = withdrawn.get_future();
  ASSERT_EQ(why.wait_for(kPatience), std::future_status::ready);
  EXPECT_EQ(why.get().code, Error::kPermissionDenied);
  EXPECT_TRUE(lobby.confirmed());
  EXPECT_EQ(client->stats().connects, 1u);
}

TEST_F(ClientUsers, ASessionOutlivesItsTokens) {
  std::atomic<int> tokens{0};
  const auto client = ClientWith([&] {
    ++tokens;
    return Credentials{.token = TokenFor(std::chrono::seconds(3))};
  });
  std::mutex mutex;
  std::vector<std::string> heard;
  SubscribeOptions options;
  options.on_gap = [](const Gap&) { ADD_FAILURE() << "a break was noticed"; };
  Subscription rooms = client->Subscribe(
      Literal("rooms.1"),
      [&](const Message& message) {
        const std::lock_guard lock(mutex);
        heard.emplace_back(message.payload());
      },
      options);
  ASSERT_TRUE(rooms.WaitUntilConfirmed(kPatience)) << rooms.error().text;
  std::vector<std::string> said;
  for (int count = 1; count <= 4; ++count) {
    ASSERT_TRUE(WaitFor([&] { return tokens >= count; }));
    said.push_back(std::to_string(count));
    EXPECT_TRUE(client->Publish("rooms.1", said.back()).get().ok());
  }
  EXPECT_TRUE(WaitFor([&] {
    const std::lock_guard lock(mutex);
    return heard == said;
  }));
}

}  // namespace
}  // namespace belfry::test
