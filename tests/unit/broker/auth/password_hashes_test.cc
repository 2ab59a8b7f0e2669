// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/password_hashes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace belfry::auth {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;
using testing::UnorderedElementsAre;

// `openssl passwd -6 -salt chatsalt secret`
constexpr std::string_view kSecret =
    "$6$chatsalt$SSg7o/HkuCJkAD0kxguRfRyGrBY5OYsmkHH45oEzCo1mdsZB9QWbTF04/"
    "bnlvlI6UrWtcqbEfBnuGqWPDra4m1";
// `printf %s chat | sha256sum`
constexpr std::string_view kChat =
    "31E06F7D89FEB99A0E6C0AFFE198748C3BB5BEF5E3CC92D95CB9E996197D3FC3";

PasswordHashes Parsed(const std::string& text) {
  StatusOr<PasswordHashes> hashes = PasswordHashes::Parse(text, "passwords");
  EXPECT_TRUE(hashes.ok()) << hashes.status();
  return *std::move(hashes);
}
std::string ErrorOf(const std::string& text) {
  const StatusOr<PasswordHashes> hashes = PasswordHashes::Parse(text, "passwords");
  return hashes.ok() ? "no error" : MessageOf(hashes.status());
}

TEST(PasswordHashes, PasswordsAndTokensOfOneUserAllHold) {
  const PasswordHashes hashes = Parsed("# ours\r\n\r\n chat:" + std::string(kSecret) + ":" +
                                       std::string(kChat) + "\r\nshop:" + std::string(kSecret));
  EXPECT_THAT(hashes.users(), UnorderedElementsAre("chat", "shop"));
  EXPECT_TRUE(hashes.IsPassword("chat", "secret"));
  EXPECT_FALSE(hashes.IsPassword("chat", "secret "));
  EXPECT_FALSE(hashes.IsPassword("chat", "chat"));
  EXPECT_TRUE(hashes.IsToken("chat", "chat"));
  EXPECT_FALSE(hashes.IsToken("shop", "chat"));
  EXPECT_FALSE(hashes.IsPassword("nobody", "secret"));
  ASSERT_NE(hashes.UserOfToken("chat"), nullptr);
  EXPECT_EQ(*hashes.UserOfToken("chat"), "chat");
  EXPECT_EQ(hashes.UserOfToken("secret"), nullptr);
}

TEST(PasswordHashes, ErrorsNameTheLineAndTheCure) {
  EXPECT_THAT(ErrorOf("a:" + std::string(kChat) + "\nsecret\n"),
              AllOf(StartsWith("passwords:2: expected user:hash"), HasSubstr("openssl passwd -6")));
  EXPECT_THAT(ErrorOf("chat:secret"),
              AllOf(StartsWith("passwords:1: invalid password hash"), HasSubstr("sha256sum")));
  // What htpasswd writes by default.
  EXPECT_THAT(ErrorOf("chat:$apr1$x$y"), HasSubstr("invalid password hash"));
  EXPECT_THAT(ErrorOf("chat:"), HasSubstr("invalid password hash"));
  EXPECT_THAT(
      ErrorOf("a:" + std::string(kChat) + "\na:" + std::string(kSecret)),
      AllOf(StartsWith("passwords:2:"), HasSubstr("put all of the user's hashes on one line")));
  EXPECT_THAT(ErrorOf("a:" + std::string(kChat) + "\nb:" + std::string(kChat)),
              AllOf(StartsWith("passwords:2:"), HasSubstr("duplicate token")));
  // Not the text, which may be a password.
  EXPECT_THAT(ErrorOf("chat:secret"), testing::Not(HasSubstr("secret")));
  EXPECT_THAT(MessageOf(PasswordHashes::Read("/nowhere/passwords").status()),
              HasSubstr("security.password_file = \"/nowhere/passwords\": No such file"));
}

}  // namespace
}  // namespace belfry::auth
