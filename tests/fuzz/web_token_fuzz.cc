// SPDX-License-Identifier: Apache-2.0
//
// Tokens, key sets and answers of web servers from arbitrary bytes: no token without a signature is
// good, and an answer that is whole stays the same when more follows.
#include <gtest/gtest.h>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/auth/jwks.h"
#include "broker/auth/jwt.h"
#include "broker/http_client/http_answer.h"
#include "broker/http_client/web_address.h"
#include "tests/fuzz/stretched_text.h"
#include "tests/support/token_key.h"

namespace belfry::auth {
namespace {

// RFC 8037, A.2.
constexpr char kKeys[] =
    R"({"keys":[{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]})";

void TryToken(const std::string& token) {
  static const StatusOr<Jwks> keys = Jwks::Parse(kKeys);
  const StatusOr<Jwt> jwt = Jwt::Parse(token);
  if (!jwt.ok()) return;
  EXPECT_FALSE(jwt->Verify(*keys, jwt->issuer(), {"belfry"}, 0).ok());
}

// With a deep or a wide value in a place that is read.
void TryStretched(test::ByteSource source) {
  constexpr std::array<std::string_view, 5> kClaims = {"aud", "belfry", "mercure",
                                                       "authorization_details", "exp"};
  const std::string json = test::StretchedJson(source);
  const std::string claims = R"({"sub":"a",")" + std::string(source.Pick(kClaims)) + "\":" + json;
  TryToken(test::Base64Url(R"({"alg":"EdDSA"})") + "." + test::Base64Url(claims + "}") + ".");
  EXPECT_FALSE(Jwks::Parse(R"({"keys":[{"kid":)" + json + "}]}").ok());
}

void TryAnswer(std::string_view bytes, size_t cut) {
  const auto part = http_client::ReadHttpAnswer(bytes.substr(0, cut), false);
  const auto whole = http_client::ReadHttpAnswer(bytes, false);
  if (!part.ok()) {
    EXPECT_FALSE(whole.ok()) << "what is wrong does not become right";
  } else if (part->has_value()) {
    ASSERT_TRUE(whole.ok());
    EXPECT_EQ(*whole, *part);
  }
}

}  // namespace
}  // namespace belfry::auth

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace belfry;
  if (size < 2) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data + 2), size - 2);
  const size_t cut = (data[0] * 256u + data[1]) % (bytes.size() + 1);
  auth::TryToken(std::string(bytes));
  // As JSON, which random base64url hardly ever is.
  auth::TryToken(test::Base64Url(bytes.substr(0, cut)) + "." + test::Base64Url(bytes.substr(cut)) +
                 ".AAAA");
  auth::TryToken(test::Base64Url(R"({"alg":"EdDSA"})") + "." + test::Base64Url(bytes) + ".");
  const auto keys = auth::Jwks::Parse(bytes);
  EXPECT_TRUE(!keys.ok() || !keys->keys().empty());
  auth::TryAnswer(bytes, cut);
  auth::TryStretched(test::ByteSource({data, size}));
  if (const auto address = http_client::WebAddress::Parse(bytes); address.ok()) {
    EXPECT_TRUE(address->target.starts_with('/') && !address->host.empty()) << bytes;
  }
  return 0;
}
