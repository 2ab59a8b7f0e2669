// SPDX-License-Identifier: Apache-2.0
#include "belfry/login.h"

#include <gtest/gtest.h>

#include <fstream>
#include <stdexcept>
#include <string>
#include <utility>

#include "client-lib/src/login_caller.h"
#include "tests/support/temp_folder.h"

namespace belfry::client {
namespace {

LoginAnswer AnswerOf(Login login, std::string* threw = nullptr) {
  LoginCaller caller(std::move(login), MakeInlineExecutor(), [&](std::string_view what) {
    if (threw != nullptr) *threw = what;
  });
  LoginAnswer answer;
  caller.Ask([&](LoginAnswer given) { answer = std::move(given); });
  return answer;
}

TEST(Login, APasswordBecomesBasicAuthorization) {
  const LoginAnswer answer = AnswerOf(PasswordLogin("Aladdin", "open sesame"));
  EXPECT_TRUE(answer.error.ok()) << answer.error.text;
  EXPECT_EQ(answer.authorization, "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
  EXPECT_EQ(answer.token, "");
}

TEST(Login, ATokenFileIsReadEachTime) {
  const test::TempFolder folder;
  const std::string path = folder.Path("token");
  const Login login = TokenFileLogin(path);
  const auto token_of = [&](const std::string& text) {
    std::ofstream(path, std::ios::trunc | std::ios::binary) << text;
    return login().token;
  };
  EXPECT_EQ(login().error.code, Error::kInvalidOption) << "there is none yet";
  EXPECT_EQ(token_of("abc"), "abc");
  EXPECT_EQ(token_of("def \r\nfor the gateways\n"), "def");
  EXPECT_EQ(token_of("\xef\xbb\xbfghi\n"), "ghi");
  EXPECT_EQ(token_of("\nabc"), "");
  EXPECT_NE(login().error.text.find(path), std::string::npos);
  EXPECT_EQ(token_of(std::string(100'000, 'x')), "");
  EXPECT_NE(login().error.text.find("64 KiB"), std::string::npos);
  EXPECT_FALSE(TokenFileLogin(folder.path())().error.ok()) << "a folder";
}

TEST(Login, InvalidCredentialsFailWithoutRevealingTheSecret) {
  for (const Credentials& credentials :
       {Credentials{}, Credentials{.user = "a", .password = "secret", .token = "secret"},
        Credentials{.user = "a:b", .password = "secret"}, Credentials{.password = "secret"},
        Credentials{.token = "secret\nsecret"}}) {
    const LoginAnswer answer = AnswerOf([&] { return credentials; });
    EXPECT_EQ(answer.error.code, Error::kInvalidOption) << answer.authorization;
    EXPECT_EQ(answer.error.text.find("secret"), std::string::npos);
    EXPECT_EQ(answer.authorization, "");
  }
}

TEST(Login, ReportsTheErrorThatTheLoginReturnsOrThrows) {
  const Error away{Error::kTimeout, "the login server is away", true, 0};
  EXPECT_EQ(AnswerOf([&] { return Credentials{.error = away}; }).error.text, away.text);
  std::string threw;
  const LoginAnswer answer =
      AnswerOf([]() -> Credentials { throw std::runtime_error("no network"); }, &threw);
  EXPECT_EQ(answer.error.code, Error::kHandlerThrew);
  EXPECT_EQ(answer.error.text, "the login threw: no network");
  EXPECT_EQ(threw, "no network");
}

}  // namespace
}  // namespace belfry::client
