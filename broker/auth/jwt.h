// SPDX-License-Identifier: Apache-2.0
//
// A JSON Web Token: an issuer's signed word on who the bearer is, and until when.
//
//     Parse ──issuer(), not verified yet──▶ choose its keys ──▶ Verify ──▶ claims
//
// It must be signed by RS256, ES256 or EdDSA, never by "none", and name the issuer, the audience, a
// user and an expiry. Clocks may differ by a minute. Some issuers do not write the audience into
// access tokens, but the client that asked for them: "client_id" (Amazon Cognito), or "azp"
// (Keycloak). Then that is the audience.
//
// Publishers of Mercure sign by HS256, with a secret that they share with this node. VerifyShared
// alone accepts that.
//
// Threads: Immutable. Verify costs a reactor little more than the check of a signature
// (tests/bench/auth_bench.cc).
// Fails: UNAUTHENTICATED with a sentence that says what is wrong; NOT_FOUND if the key is not among
// those given, though newer ones may have it. Text from the token is escaped and cut.
// Source: RFC 7519, sections 4.1 and 7.2; RFC 7515, sections 4.1 and 7.1.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/auth/jwks.h"
#include "broker/auth/mercure_grants.h"
#include "broker/auth/public_key.h"
#include "common/status.h"

namespace belfry::auth {

struct TokenClaims {
  // The claim "sub", or the one that the issuer's table names.
  std::string user;
  // When it stops being accepted, in milliseconds of Unix time: "exp" and the minute for clocks. 0:
  // never, as some tokens of Mercure 0.x.
  int64_t ends_unix_ms = 0;
  // The claim "belfry", {"publish": ["rooms.>"], "deny_publish": [...]}, names and
  // patterns unchecked. None: the token has no such claim.
  std::optional<std::vector<std::pair<std::string, std::vector<std::string>>>> rights;
  std::optional<MercureGrants> mercure;
};

class Jwt {
 public:
  static constexpr size_t kBytesMax = size_t{16} << 10;

  // The claim that has the user's name in the tokens of an issuer. None: always "sub".
  using UserClaimOf = std::function<std::string_view(const std::string& issuer)>;
  static StatusOr<Jwt> Parse(std::string_view token, const UserClaimOf& user_claim_of = {});

  // Not verified; empty if it names none.
  const std::string& issuer() const { return issuer_; }
  const std::string& key_id() const { return key_id_; }
  const std::string& signature() const { return signature_; }
  // Signed by HS256.
  bool is_shared() const { return !algorithm_.has_value(); }

  // `keys`: those of `issuer`. `audiences`: one of them is enough.
  StatusOr<TokenClaims> Verify(const Jwks& keys, std::string_view issuer,
                               const std::vector<std::string>& audiences,
                               int64_t now_unix_ms) const;
  // For a token that is_shared. NOT_FOUND: the token is signed with another secret.
  StatusOr<TokenClaims> VerifyShared(std::string_view secret, std::string_view issuer,
                                     const std::vector<std::string>& audiences,
                                     int64_t now_unix_ms) const;

 private:
  Jwt() = default;
  Status ReadHeader(std::string_view text);
  Status ReadClaims(std::string_view text, const UserClaimOf& user_claim_of);
  Status CheckSignature(const Jwks& keys) const;
  Status CheckIssuer(std::string_view issuer) const;
  Status CheckAudience(const std::vector<std::string>& wanted) const;
  Status CheckTimes(int64_t now_unix_ms) const;

  // Header and claims as they were sent.
  std::string signed_text_;
  std::string signature_;
  // None: HS256.
  std::optional<SignatureAlgorithm> algorithm_;
  // The header's "typ", as "at+jwt".
  std::string type_;
  std::string key_id_;
  std::string issuer_;
  std::vector<std::string> audiences_;
  // The claim that they are from.
  std::string_view audience_claim_ = "aud";
  int64_t begins_unix_ms_ = 0;
  int64_t expires_unix_ms_ = 0;
  TokenClaims claims_;
};

}  // namespace belfry::auth
