// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/jwks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "broker/auth/base64url.h"
#include "tests/support/token_key.h"

namespace belfry::auth {
namespace {

using test::JwksOf;
using test::TokenKey;
using testing::HasSubstr;

std::string SetOf(const std::string& keys) { return "{\"keys\":[" + keys + "]}"; }
std::string Problem(const std::string& json) { return MessageOf(Jwks::Parse(json).status()); }

TEST(Jwks, HasTheKeysOfAllAlgorithms) {
  const TokenKey rsa("RS256", "a");
  const TokenKey p256("ES256", "b");
  const TokenKey ed25519("EdDSA", "");
  const auto set = Jwks::Parse(JwksOf({rsa, p256, ed25519}));
  ASSERT_TRUE(set.ok()) << set.status();
  ASSERT_EQ(set->keys().size(), 3);
  EXPECT_EQ(set->keys()[0].id, "a");
  EXPECT_EQ(set->keys()[0].key.algorithm(), SignatureAlgorithm::kRs256);
  EXPECT_EQ(set->keys()[1].key.algorithm(), SignatureAlgorithm::kEs256);
  EXPECT_EQ(set->keys()[2].id, "");
  EXPECT_EQ(set->keys()[2].key.algorithm(), SignatureAlgorithm::kEdDsa);
}

TEST(Jwks, TakesKeysWithPadding) {
  std::string json = JwksOf({TokenKey("EdDSA", "a")});
  json.insert(json.find('"', json.find(R"("x":")") + 5), "=");
  EXPECT_EQ(Problem(json), "");
}

TEST(Jwks, TakesOneKeyInPem) {
  for (const char* const algorithm : {"RS256", "ES256", "EdDSA"}) {
    const TokenKey key(algorithm, "a");
    const auto set = Jwks::Parse("\n" + key.Pem());
    ASSERT_TRUE(set.ok()) << algorithm << ": " << set.status();
    ASSERT_EQ(set->keys().size(), 1);
    // As a token is: the text, a dot, and the signature.
    const std::string token = key.Sign("{}");
    const size_t dot = token.rfind('.');
    EXPECT_TRUE(
        set->keys()[0].key.Verifies(token.substr(0, dot), *DecodeBase64Url(token.substr(dot + 1))));
  }
  EXPECT_THAT(Problem(TokenKey("RS256", "a", 1024).Pem()), HasSubstr("RSA key of 1024 bits"));
  EXPECT_THAT(Problem("-----BEGIN PRIVATE KEY-----\n"), HasSubstr("openssl pkey -pubout"));
}

TEST(Jwks, PassesOverWhatIsNotForIt) {
  const TokenKey good("ES256", "good");
  const TokenKey other("ES256", "other");
  const TokenKey rsa("RS256", "rsa");
  const std::string unusable[] = {
      R"({"kty":"oct","k":"c2VjcmV0","alg":"HS256"})",
      R"({"kty":"AKP","alg":"ML-DSA-65","pub":"AAAA"})",
      R"({"kty":"EC","crv":"P-384","x":"AA","y":"AA"})",
      R"({"kty":"EC","crv":"P-256","x":7})",
      R"({"kid":"no type"})",
      "7",
      other.Jwk(R"("use":"enc")"),
      other.Jwk(R"("key_ops":["sign"])"),
      other.Jwk(R"("alg":"ES384")"),
      rsa.Jwk(R"("alg":"PS256")"),
  };
  for (const std::string& key : unusable) {
    const auto set = Jwks::Parse(SetOf(key + "," + good.Jwk()));
    ASSERT_TRUE(set.ok()) << set.status();
    ASSERT_EQ(set->keys().size(), 1) << key;
    EXPECT_EQ(set->keys()[0].id, "good");
    EXPECT_THAT(Problem(SetOf(key)), HasSubstr("has no key that can verify tokens"));
  }
  const auto said =
      Jwks::Parse(SetOf(other.Jwk(R"("use":"sig","key_ops":["verify"],"alg":"ES256","x5t":"AA")")));
  EXPECT_TRUE(said.ok()) << said.status();
}

TEST(Jwks, SaysWhyNoKeyCanBeUsed) {
  EXPECT_THAT(Problem(SetOf(TokenKey("RS256", "old", 1024).Jwk())),
              HasSubstr("key \"old\" is an RSA key of 1024 bits"));
  EXPECT_THAT(Problem(SetOf("")), HasSubstr("it is empty"));
  for (const char* const text : {"", "[]", "{}", "{\"keys\":7}", "<html>", "{\"keys\":["}) {
    EXPECT_THAT(Problem(text), HasSubstr("is not a JSON Web Key Set")) << text;
  }
  const std::string deep(100'000, '[');
  EXPECT_THAT(Problem(SetOf(deep)), HasSubstr("is not a JSON Web Key Set"));
}

}  // namespace
}  // namespace belfry::auth
