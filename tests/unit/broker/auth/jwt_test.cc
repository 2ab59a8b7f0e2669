// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/jwt.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/token_key.h"

namespace belfry::auth {
namespace {

using test::Base64Url;
using test::JwksOf;
using test::TokenKey;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

constexpr int64_t kNowMs = 1'800'000'000'000;  // 2027-01-15T08:00:00Z
constexpr char kGood[] =
    R"({"iss":"https://login.example","aud":"belfry","sub":"chat","exp":1800000600})";

class JwtTest : public testing::Test {
 protected:
  static Jwks SetOf(std::initializer_list<TokenKey> keys) {
    auto set = Jwks::Parse(JwksOf(keys));
    EXPECT_TRUE(set.ok()) << set.status();
    return set.ok() ? *std::move(set) : Jwks();
  }
  static StatusOr<TokenClaims> Verify(const std::string& token, const Jwks& keys,
                                      int64_t now_ms = kNowMs,
                                      const std::vector<std::string>& audiences = {"belfry"}) {
    const auto jwt = Jwt::Parse(token);
    if (!jwt.ok()) return jwt.status();
    return jwt->Verify(keys, "https://login.example", audiences, now_ms);
  }
  // Of claims that the key has signed.
  std::string Refusal(std::string_view claims, int64_t now_ms = kNowMs) const {
    return RefusalOf(key_.Sign(claims), now_ms);
  }
  std::string RefusalOf(const std::string& token, int64_t now_ms = kNowMs) const {
    const auto outcome = Verify(token, keys_, now_ms);
    EXPECT_EQ(outcome.status().code(), StatusCode::kUnauthenticated) << outcome.status();
    return MessageOf(outcome.status());
  }

  const TokenKey key_{"ES256", "a"};
  const Jwks keys_ = SetOf({key_});
};

TEST_F(JwtTest, TellsWhoItIsAndUntilWhen) {
  for (const char* const algorithm : {"RS256", "ES256", "EdDSA"}) {
    for (const char* const id : {"a", ""}) {
      const TokenKey key(algorithm, id);
      const auto claims = Verify(key.Sign(kGood), SetOf({key}));
      ASSERT_TRUE(claims.ok()) << algorithm << ": " << claims.status();
      EXPECT_EQ(claims->user, "chat");
      EXPECT_EQ(claims->ends_unix_ms, 1'800'000'660'000);
      EXPECT_FALSE(claims->rights.has_value());
    }
  }
}

TEST_F(JwtTest, NamesItsIssuerBeforeItIsChecked) {
  const auto jwt = Jwt::Parse(TokenKey("EdDSA", "unknown").Sign(kGood));
  ASSERT_TRUE(jwt.ok()) << jwt.status();
  EXPECT_EQ(jwt->issuer(), "https://login.example");
  EXPECT_EQ(jwt->key_id(), "unknown");
}

TEST_F(JwtTest, AcceptsTheNewerNameOfEdDsa) {
  const TokenKey key("EdDSA", "a");
  const std::string token = key.SignWithHeader(R"({"alg":"Ed25519","kid":"a"})", kGood);
  EXPECT_TRUE(Verify(token, SetOf({key})).ok());
}

TEST_F(JwtTest, BringsTheRightsThatItClaims) {
  const auto claims = Verify(
      key_.Sign(R"({"iss":"https://login.example","aud":["x","belfry"],"sub":"chat","exp":1.9e9,
                    "belfry":{"publish":["rooms.>","a"],"deny_publish":["rooms.staff"],"read":[]}})"),
      keys_);
  ASSERT_TRUE(claims.ok()) << claims.status();
  ASSERT_TRUE(claims->rights.has_value());
  EXPECT_THAT(*claims->rights, ElementsAre(Pair("deny_publish", ElementsAre("rooms.staff")),
                                           Pair("publish", ElementsAre("rooms.>", "a")),
                                           Pair("read", ElementsAre())));
}

TEST_F(JwtTest, RefusesRightsOfAnotherForm) {
  for (const char* const rights :
       {"7", "null", "[]", "\"publish\"", R"({"publish":"rooms.>"})", R"({"publish":[7]})",
        R"({"publish":[["a"]]})", R"({"publish":null})"}) {
    const std::string claims =
        std::string(
            R"({"iss":"https://login.example","aud":"belfry","sub":"chat","exp":1900000000,)") +
        R"("belfry":)" + rights + "}";
    EXPECT_THAT(Refusal(claims), HasSubstr("must be of the form")) << rights;
  }
}

TEST_F(JwtTest, SaysWhichClaimIsWrong) {
  EXPECT_THAT(
      Refusal(R"({"iss":"https://evil.example","aud":"belfry","sub":"c","exp":1900000000})"),
      HasSubstr("issued by \"https://evil.example\", not by \"https://login.example\""));
  const std::string iss = R"({"iss":"https://login.example",)";
  EXPECT_THAT(Refusal(iss + R"("aud":"shop","sub":"c","exp":1900000000})"),
              HasSubstr("is for \"shop\", not for \"belfry\""));
  EXPECT_THAT(Refusal(iss + R"("aud":[],"sub":"c","exp":1900000000})"), HasSubstr("no audience"));
  EXPECT_THAT(Refusal(iss + R"("sub":"c","exp":1900000000})"), HasSubstr("no audience"));
  EXPECT_THAT(Refusal(iss + R"("aud":7,"sub":"c","exp":1900000000})"), HasSubstr("\"aud\""));
  EXPECT_THAT(Refusal(iss + R"("aud":"belfry","exp":1900000000})"), HasSubstr("no user"));
  EXPECT_THAT(Refusal(iss + R"("aud":"belfry","sub":[7],"exp":1900000000})"), HasSubstr("no user"));
  EXPECT_THAT(Refusal(iss + R"("aud":"belfry","sub":"c"})"), HasSubstr("no expiry"));
  EXPECT_THAT(Refusal(iss + R"("aud":"belfry","sub":"c","exp":"1900000000"})"),
              HasSubstr("no expiry"));
  EXPECT_THAT(Refusal(iss + R"("aud":"belfry","sub":"c","exp":1900000000,"nbf":"now"})"),
              HasSubstr("\"nbf\" is not a date"));
}

TEST_F(JwtTest, IsForOneOfSeveralApplications) {
  const auto outcome = [&](const std::string& audience) {
    const std::string claims = R"({"iss":"https://login.example","sub":"c","exp":1900000000,)";
    return Verify(key_.Sign(claims + audience + "}"), keys_, kNowMs, {"web", "ios"}).status();
  };
  EXPECT_TRUE(outcome(R"("aud":"web")").ok());
  EXPECT_TRUE(outcome(R"("aud":["x","ios"])").ok());
  EXPECT_THAT(MessageOf(outcome(R"("aud":["x","y"])")),
              HasSubstr("is for \"x\" or \"y\", not for \"web\" or \"ios\""));
}

// As access tokens of Amazon Cognito have client_id, and those of Keycloak azp.
TEST_F(JwtTest, WithoutAnAudienceIsForTheClientThatAskedForIt) {
  const std::string claims = R"({"iss":"https://login.example","sub":"c","exp":1900000000,)";
  EXPECT_TRUE(Verify(key_.Sign(claims + R"("client_id":"belfry"})"), keys_).ok());
  EXPECT_TRUE(Verify(key_.Sign(claims + R"("azp":"belfry"})"), keys_).ok());
  EXPECT_THAT(Refusal(claims + R"("client_id":"shop"})"),
              HasSubstr("is for \"shop\", not for \"belfry\" (claim \"client_id\""));
  // The audience counts where there is one.
  EXPECT_THAT(Refusal(claims + R"("aud":"shop","client_id":"belfry","azp":"belfry"})"),
              HasSubstr("is for \"shop\""));
}

TEST_F(JwtTest, HoldsFromItsBeginningToItsEnd) {
  const std::string token = key_.Sign(
      R"({"iss":"https://login.example","aud":"belfry","sub":"c","nbf":1800000000,"exp":1800000600})");
  constexpr int64_t kBegin = 1'800'000'000'000;
  constexpr int64_t kEnd = 1'800'000'600'000;
  constexpr int64_t kSkew = 60'000;
  EXPECT_TRUE(Verify(token, keys_, kBegin - kSkew).ok());
  EXPECT_THAT(
      RefusalOf(token, kBegin - kSkew - 1),
      HasSubstr("not valid before 2027-01-15T08:00:00Z; this node's time is 2027-01-15T07:58:59Z"));
  EXPECT_TRUE(Verify(token, keys_, kEnd + kSkew - 1).ok());
  EXPECT_THAT(
      RefusalOf(token, kEnd + kSkew),
      HasSubstr("expired at 2027-01-15T08:10:00Z; this node's time is 2027-01-15T08:11:00Z"));
}

TEST_F(JwtTest, TakesDatesBeyondAllCalendars) {
  const std::string rest = R"(,"iss":"https://login.example","aud":"belfry","sub":"c"})";
  EXPECT_TRUE(Verify(key_.Sign("{\"exp\":1e300" + rest), keys_).ok());
  EXPECT_THAT(Refusal("{\"exp\":-1e300" + rest), HasSubstr("expired at 1970-01-01"));
}

TEST_F(JwtTest, IsRefusedWithAnotherSignature) {
  const std::string token = key_.Sign(kGood);
  std::string changed = token;
  const std::string better =
      R"({"iss":"https://login.example","aud":"belfry","sub":"root","exp":1800000600})";
  const size_t claims_at = token.find('.') + 1;
  changed.replace(claims_at, token.rfind('.') - claims_at, Base64Url(better));
  EXPECT_THAT(RefusalOf(changed), HasSubstr("signature is invalid"));
  EXPECT_THAT(RefusalOf(token.substr(0, token.rfind('.') + 1)), HasSubstr("signature is invalid"));
  EXPECT_THAT(RefusalOf(TokenKey("ES256", "a").Sign(kGood)), HasSubstr("signature is invalid"));
}

TEST_F(JwtTest, IsRefusedWithAnAlgorithmThatIsNotAllowed) {
  for (const char* const name : {"none", "None", "HS256", "RS512", "PS256", "ES384", "es256", ""}) {
    const std::string header = std::string(R"({"alg":")") + name + R"(","kid":"a"})";
    EXPECT_THAT(RefusalOf(key_.SignWithHeader(header, kGood)), HasSubstr("are accepted")) << name;
  }
  EXPECT_THAT(RefusalOf(key_.SignWithHeader("{}", kGood)), HasSubstr("are accepted"));
  EXPECT_THAT(RefusalOf(key_.SignWithHeader(R"({"alg":"none"})", kGood)),
              HasSubstr("and HS256 on listen.web"));
  // The key decides, not the token.
  EXPECT_THAT(RefusalOf(key_.SignWithHeader(R"({"alg":"EdDSA","kid":"a"})", kGood)),
              HasSubstr("signed with EdDSA, but its key \"a\" is for ES256"));
}

TEST_F(JwtTest, TellsKeysThatNewerOnesMayCure) {
  const auto outcome = Verify(TokenKey("ES256", "b").Sign(kGood), keys_);
  EXPECT_EQ(outcome.status().code(), StatusCode::kNotFound);
  EXPECT_THAT(MessageOf(outcome.status()), HasSubstr("the key \"b\""));
  EXPECT_EQ(Verify(TokenKey("ES256", "").Sign(kGood), keys_).status().code(),
            StatusCode::kNotFound);
  EXPECT_EQ(Verify(key_.Sign(kGood), Jwks()).status().code(), StatusCode::kNotFound);
}

TEST_F(JwtTest, TriesKeysWithoutAName) {
  const TokenKey unnamed("ES256", "");
  EXPECT_TRUE(Verify(TokenKey(unnamed).Sign(kGood), SetOf({key_, unnamed})).ok());
  // A token may name a key that the set has without its name.
  const std::string token = unnamed.SignWithHeader(R"({"alg":"ES256","kid":"b"})", kGood);
  EXPECT_TRUE(Verify(token, SetOf({key_, unnamed})).ok());
  // And one that names none may have been signed with any.
  EXPECT_TRUE(
      Verify(key_.SignWithHeader(R"({"alg":"ES256"})", kGood), SetOf({unnamed, key_})).ok());
}

TEST_F(JwtTest, NamedKeysAreFoundAmongMany) {
  const TokenKey x("ES256", "");
  const Jwks many = SetOf({x, x, x, x, x, x, x, x, x, x, key_});
  EXPECT_TRUE(Verify(key_.Sign(kGood), many).ok());
  EXPECT_FALSE(Verify(key_.SignWithHeader(R"({"alg":"ES256"})", kGood), many).ok())
      << "not all are tried";
}

TEST_F(JwtTest, RefusesWhatIsNoToken) {
  const std::string token = key_.Sign(kGood);
  for (const std::string& text :
       {std::string(), std::string("a.b"), std::string("..."), std::string(".."), token + "=",
        token + ".", " " + token, token + "\n", std::string(100, '.')}) {
    EXPECT_FALSE(RefusalOf(text).empty()) << text;
  }
  EXPECT_THAT(RefusalOf("a.b.c.d.e"), HasSubstr("encrypted"));
  EXPECT_THAT(RefusalOf(std::string(Jwt::kBytesMax + 1, 'A')), HasSubstr("16 KiB"));
  EXPECT_THAT(RefusalOf(key_.SignWithHeader("[]", kGood)), HasSubstr("header"));
  EXPECT_THAT(
      RefusalOf(key_.SignWithHeader(R"({"alg":"ES256","crit":["b64"],"b64":false})", kGood)),
      HasSubstr("crit"));
  for (const char* const claims : {"", "7", "[]", "{", "{\"exp\":1e999}", "\xff"}) {
    EXPECT_THAT(Refusal(claims), HasSubstr("not a JSON object")) << claims;
  }
  EXPECT_THAT(Refusal(std::string(12'000, '[')), HasSubstr("not a JSON object"));
}

}  // namespace
}  // namespace belfry::auth
