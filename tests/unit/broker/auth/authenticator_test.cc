// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/authenticator.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <fstream>
#include <optional>
#include <string>

#include "tests/support/some_users.h"
#include "tests/support/temp_folder.h"
#include "tests/support/token_key.h"

namespace belfry::auth {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

using Result = Authenticator::Result;

std::string UserOf(const std::optional<Result>& result) {
  if (!result) return "not yet";
  return result->ok() ? (**result)->Current()->user() : MessageOf(result->status());
}

// Of a node whose configuration the test sets.
class EmptyAuthenticator : public testing::Test {
 protected:
  void Take(const config::Config& config) {
    const auto take = authenticator_.Prepare(config);
    ASSERT_TRUE(take.ok()) << take.status();
    (*take)();
  }

  ManualClock clock_;
  observability::Log log_{clock_, observability::LogLevel::kError, observability::LogFormat::kText};
  Authenticator authenticator_{[](const auto&) { FAIL(); }, nullptr, log_, clock_};
};

TEST_F(EmptyAuthenticator, EverybodyIsWelcomeWithoutUsers) {
  EXPECT_EQ(UserOf(authenticator_.Authenticate({}, "", nullptr)), "");
  EXPECT_EQ(UserOf(authenticator_.Authenticate({}, "gateway", nullptr)), "gateway");
  EXPECT_EQ(UserOf(authenticator_.Authenticate({.user = "a", .password = "b"}, "", nullptr)), "");
}

TEST(Authenticator, ATokenIsCheckedAtOnce) {
  test::SomeUsers users;
  Authenticator& authenticator = users.authenticator();
  EXPECT_EQ(UserOf(authenticator.Authenticate({.token = "chat"}, "", nullptr)), "chat");
  EXPECT_EQ(UserOf(authenticator.Authenticate({.user = "chat", .password = "chat"}, "", nullptr)),
            "chat");
  EXPECT_THAT(UserOf(authenticator.Authenticate({.token = "x"}, "", nullptr)),
              HasSubstr("unknown token"));
  EXPECT_THAT(UserOf(authenticator.Authenticate({}, "", nullptr)), HasSubstr("log in"));
  EXPECT_THAT(UserOf(authenticator.Authenticate({}, "gateway", nullptr)),
              HasSubstr("no user has the certificate gateway"));
  EXPECT_EQ(authenticator.refused(), 3u);
}

TEST(Authenticator, APasswordIsCheckedElsewhereAndRemembered) {
  test::SomeUsers users;
  const Credentials secret = {.user = "chat", .password = "secret"};
  std::optional<Result> late;
  const auto done = [&](const Result& result) { late = result; };
  EXPECT_FALSE(users.authenticator().Authenticate(secret, "", done));
  EXPECT_EQ(UserOf(late), "not yet");
  users.CheckPasswords();
  EXPECT_EQ(UserOf(late), "chat");
  EXPECT_EQ(UserOf(users.authenticator().Authenticate(secret, "", done)), "chat");

  // A reload may have changed it.
  users.Set("");
  EXPECT_FALSE(users.authenticator().Authenticate(secret, "", done));

  for (const Credentials& wrong : {Credentials{.user = "chat", .password = "Secret"},
                                   {.user = "nobody", .password = "secret"}}) {
    EXPECT_FALSE(users.authenticator().Authenticate(wrong, "", done));
    users.CheckPasswords();
    EXPECT_THAT(UserOf(late), HasSubstr("wrong password"));
  }
}

// As after a restart, when all servers of an application come back.
TEST(Authenticator, ManyClientsWithOnePasswordWaitForOneCheck) {
  test::SomeUsers users;
  int good = 0;
  for (int i = 0; i < 10'000; ++i) {
    EXPECT_FALSE(
        users.authenticator().Authenticate({.user = "chat", .password = "secret"}, "",
                                           [&](const Result& result) { good += result.ok(); }));
  }
  EXPECT_EQ(users.waiting(), 1u);
  users.CheckPasswords();
  EXPECT_EQ(good, 10'000);
}

TEST(Authenticator, TooManyPasswordsAtATimeAreRefused) {
  test::SomeUsers users;
  int answers = 0;
  const auto done = [&](const Result&) { ++answers; };
  std::optional<Result> refused;
  for (int i = 0; i < 10'000 && !refused; ++i) {
    refused = users.authenticator().Authenticate({.user = "chat", .password = std::to_string(i)},
                                                 "", done);
  }
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->status().code(), StatusCode::kResourceExhausted);
  EXPECT_GE(users.waiting(), 100u);
}

TEST_F(EmptyAuthenticator, ThePasswordOfRedisClientsIsThatOfTheDefaultUser) {
  const test::TempFolder folder;
  std::ofstream(folder.Path("redis"))
      << "31e06f7d89feb99a0e6c0affe198748c3bb5bef5e3cc92d95cb9e996197d3fc3";
  config::Config config;
  config.users = {{.name = "default"}};
  Take(config);
  EXPECT_EQ(UserOf(authenticator_.Authenticate({}, "", nullptr)), "default");
  config.security.redis_password_file = folder.Path("redis");
  Take(config);
  EXPECT_THAT(UserOf(authenticator_.Authenticate({}, "", nullptr)), HasSubstr("log in"));
  EXPECT_EQ(
      UserOf(authenticator_.Authenticate({.user = "default", .password = "chat"}, "", nullptr)),
      "default");
}

TEST_F(EmptyAuthenticator, AnIssuerChoosesTheClaimThatNamesTheUser) {
  const test::TempFolder folder;
  const test::TokenKey key("EdDSA", "k1");
  std::ofstream(folder.Path("keys")) << test::JwksOf({key});
  config::Config config;
  config.issuers = {
      {.issuer = "okta", .audiences = {"a"}, .keys = folder.Path("keys"), .user_claim = "email"}};
  config.issuers[0].grants.allow[static_cast<size_t>(Right::kPublish)] = {"inbox.{user}"};
  Take(config);
  const auto user_of = [&](const std::string& claims) {
    return UserOf(authenticator_.Authenticate(
        {.token = key.Sign(R"({"iss":"okta","aud":"a","exp":9999999999,)" + claims + "}")}, "",
        nullptr));
  };
  EXPECT_EQ(user_of(R"("email":"ann@example.com")"), "ann@example.com");
  EXPECT_THAT(user_of(R"("sub":"ann")"), HasSubstr("names no user (claim \"email\")"));
  EXPECT_THAT(user_of(R"("email":"ann@example.com","email_verified":false)"),
              HasSubstr("not verified"));
}

TEST_F(EmptyAuthenticator, AnIssuersTokenBringsAUserAndNarrowsItsRights) {
  const test::TempFolder folder;
  const test::TokenKey key("EdDSA", "k1");
  std::ofstream(folder.Path("keys")) << test::JwksOf({key});
  config::Config config;
  config.users = {{.name = "root"}};
  config::IssuerConfig& issuer = config.issuers.emplace_back();
  issuer.issuer = "https://login.example";
  issuer.audiences = {"belfry"};
  issuer.keys = folder.Path("keys");
  issuer.grants.allow[static_cast<size_t>(Right::kPublish)] = {"inbox.{user}.>", "rooms.>"};
  Take(config);
  const int64_t now = clock_.WallUnixMicros() / 1'000'000;
  const auto log_in = [&](const std::string& user, const std::string& more) {
    return *authenticator_.Authenticate(
        {.token = key.Sign(R"({"iss":"https://login.example","aud":"belfry","exp":)" +
                           std::to_string(now + 100) + R"(,"sub":")" + user + "\"" + more + "}")},
        "", nullptr);
  };
  const auto may = [](const Result& login, std::string_view topic) {
    return (*login)->Current()->Decide(Right::kPublish, {FilterKind::kLiteral, topic}).allowed;
  };
  const Result ann = log_in("ann", "");
  ASSERT_TRUE(ann.ok()) << ann.status();
  EXPECT_EQ((*ann)->Current()->user(), "ann");
  EXPECT_EQ((*ann)->identity().expires_unix_us / 1'000'000, now + 160);
  EXPECT_TRUE(may(ann, "inbox.ann.1"));
  EXPECT_FALSE(may(ann, "inbox.bob.1"));
  EXPECT_TRUE(may(ann, "rooms.1"));

  const Result narrow = log_in("ann", R"(,"belfry":{"publish":["rooms.1","orders"]})");
  ASSERT_TRUE(narrow.ok()) << narrow.status();
  EXPECT_TRUE(may(narrow, "rooms.1"));
  EXPECT_FALSE(may(narrow, "rooms.2"));
  EXPECT_FALSE(may(narrow, "orders"));

  EXPECT_THAT(UserOf(log_in("ann", R"(,"belfry":{"fly":["a"]})")), HasSubstr("unknown key"));
  // Names that would reach further, or are another's.
  EXPECT_FALSE(log_in("ann*", "").ok());
  EXPECT_FALSE(log_in("root", "").ok());
  // Rights that the issuer loses are gone.
  config.issuers[0].grants.allow[static_cast<size_t>(Right::kPublish)] = {"lobby"};
  Take(config);
  EXPECT_FALSE(may(ann, "rooms.1"));
  EXPECT_TRUE(may(ann, "lobby"));
}

// A publisher of Mercure that signs with a secret, and the topic "news" for everybody.
class MercurePublisher : public EmptyAuthenticator {
 protected:
  static constexpr char kSecret[] = "0123456789abcdef0123456789abcdef";

  MercurePublisher() {
    std::ofstream(folder_.Path("secret")) << kSecret << "\n";
    chmod(folder_.Path("secret").c_str(), 0640);
    config_.listen.web = "127.0.0.1:1";
    config_.users = {{.name = "default"}};
    config_.users[0].grants.allow[static_cast<size_t>(Right::kSubscribe)] = {"news"};
    config::IssuerConfig& issuer = config_.issuers.emplace_back();
    issuer.issuer = "https://shop.example";
    issuer.audiences = {"hub"};
    issuer.secret_file = folder_.Path("secret");
    for (const Right right : {Right::kPublish, Right::kSubscribe, Right::kRead}) {
      issuer.grants.allow[static_cast<size_t>(right)] = {"glob:https://shop.example/*"};
    }
    Take(config_);
  }

  static std::string Claims(const std::string& more) {
    return R"({"iss":"https://shop.example","aud":"hub","sub":"7","exp":99999999999,)"
           R"("authorization_details":[{"type":"https://mercure.rocks/authorization-detail",)"
           R"("actions":["subscribe"],"topics":[{"match":"https://shop.example/7"}]}])" +
           more + "}";
  }
  Result LogIn(const std::string& token, bool by_web = true) {
    return *authenticator_.Authenticate({.token = token, .may_be_shared = by_web}, "", nullptr);
  }
  static bool May(const Result& login, Right right, std::string_view topic) {
    return (*login)->Current()->Decide(right, {FilterKind::kLiteral, topic}).allowed;
  }

  const test::TempFolder folder_;
  config::Config config_;
};

TEST_F(MercurePublisher, GivesRightsByTokenOnTopOfThoseOfEverybody) {
  const Result login = LogIn(test::SignBySecret(kSecret, Claims("")));
  ASSERT_TRUE(login.ok()) << login.status();
  EXPECT_EQ((*login)->Current()->user(), "7");
  EXPECT_TRUE(May(login, Right::kSubscribe, "https://shop.example/7"));
  EXPECT_TRUE(May(login, Right::kRead, "https://shop.example/7"));
  EXPECT_FALSE(May(login, Right::kPublish, "https://shop.example/7"));
  EXPECT_FALSE(May(login, Right::kSubscribe, "https://shop.example/8"));
  EXPECT_TRUE(May(login, Right::kSubscribe, "news"));
  EXPECT_FALSE(May(login, Right::kRead, "news"));
}

TEST_F(MercurePublisher, OfOlderVersionsNeedsNoNames) {
  const Result login =
      LogIn(test::SignBySecret(kSecret, R"({"mercure":{"publish":["*"]}})", "JWT"));
  ASSERT_TRUE(login.ok()) << login.status();
  EXPECT_EQ((*login)->Current()->user(), "anonymous");
  EXPECT_EQ((*login)->identity().expires_unix_us, 0);
  EXPECT_TRUE(May(login, Right::kPublish, "https://shop.example/7"));
  EXPECT_FALSE(May(login, Right::kPublish, "orders"));
}

TEST_F(MercurePublisher, IsRefused) {
  const auto why = [this](const std::string& token, bool by_web = true) {
    return UserOf(LogIn(token, by_web));
  };
  const std::string good = test::SignBySecret(kSecret, Claims(""));
  EXPECT_THAT(why(good, false), HasSubstr("accepted only on listen.web"));
  EXPECT_THAT(why(test::SignBySecret("another", Claims(""))),
              HasSubstr("not signed with the secret"));
  EXPECT_THAT(why(test::SignBySecret(kSecret, Claims(""), "JWT")), HasSubstr("not at+jwt"));
  EXPECT_THAT(why(test::SignBySecret(kSecret, Claims(R"(,"aud":"x")"))), HasSubstr("not for"));
  EXPECT_THAT(why(test::SignBySecret(kSecret, Claims(R"(,"exp":1)"))), HasSubstr("expired"));
  EXPECT_THAT(why(test::SignBySecret(kSecret, Claims(R"(,"iss":"x")"))),
              HasSubstr("was issued by"));
  EXPECT_THAT(
      why(test::SignBySecret(
          kSecret, R"({"iss":"https://shop.example","aud":"hub","sub":"7","exp":99999999999})",
          "JWT")),
      HasSubstr("grants no permissions"));
  std::ofstream(folder_.Path("secret")) << "short\n";
  EXPECT_THAT(MessageOf(Authenticator::Check(config_)), HasSubstr("can be guessed"));
  chmod(folder_.Path("secret").c_str(), 0644);
  EXPECT_THAT(Authenticator::DoubtsAbout(config_), ElementsAre(HasSubstr("chmod 640")));
}

TEST(Authenticator, DoubtsNameWhoCannotLogIn) {
  const test::TempFolder folder;
  const std::string path = folder.Path("passwords");
  std::ofstream(path) << "gone:31e06f7d89feb99a0e6c0affe198748c3bb5bef5e3cc92d95cb9e996197d3fc3\n";
  chmod(path.c_str(), 0640);
  config::Config config;
  EXPECT_THAT(Authenticator::DoubtsAbout(config), IsEmpty());
  config.security.password_file = path;
  config.users = {{.name = "chat"}, {.name = "default"}, {.name = "a", .certificate = "a"}};
  EXPECT_THAT(
      Authenticator::DoubtsAbout(config),
      ElementsAre(HasSubstr("a password for gone"), HasSubstr("the user chat has neither")));
  chmod(path.c_str(), 0644);
  EXPECT_THAT(Authenticator::DoubtsAbout(config),
              ElementsAre(HasSubstr("chmod 640"), HasSubstr("gone"), HasSubstr("chat")));
}

}  // namespace
}  // namespace belfry::auth
