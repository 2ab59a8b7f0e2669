// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/jwt.h"

#include <absl/strings/ascii.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <ctime>

#include "broker/auth/base64url.h"
#include "broker/json/json_object.h"
#include "broker/observability/escape.h"

namespace belfry::auth {
namespace {

constexpr int64_t kClockSkewMs = 60'000;
// 9999-12-31: the last day that can be written down.
constexpr double kLastSecond = 253'402'300'799;
// Keys that are tried although the token does not name them: each costs a check of the signature.
constexpr size_t kOthersMax = 4;
constexpr std::string_view kSharedName = "HS256";
// The user of Mercure 0.x tokens that have no claim "sub".
constexpr std::string_view kNoName = "anonymous";

Status Refused(std::string_view why) { return MakeStatus(StatusCode::kUnauthenticated, why); }

std::string Excerpt(std::string_view text) { return observability::JsonField(text, 64); }

// "a" or "b"; of many the first.
std::string Excerpts(const std::vector<std::string>& texts) {
  constexpr size_t kShownMax = 5;
  std::vector<std::string> shown;
  for (const std::string& text : texts) {
    if (shown.size() == kShownMax) return fmt::format("{}, ...", fmt::join(shown, ", "));
    shown.push_back(Excerpt(text));
  }
  return fmt::format("{}", fmt::join(shown, " or "));
}

// `more`: what else is accepted.
Status RefusedAlgorithm(std::string_view name, std::string_view more = "") {
  return Refused(fmt::format(
      "the token is signed with the algorithm {}; RS256, ES256 and EdDSA are accepted{}",
      Excerpt(name), more));
}

bool IsAccessToken(std::string_view type) {
  const std::string name = absl::AsciiStrToLower({type.data(), type.size()});
  return name == "at+jwt" || name == "application/at+jwt";
}

std::string TimeText(int64_t unix_ms) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}",
                     fmt::gmtime(static_cast<std::time_t>(unix_ms / 1000)));
}

// None: the claim is missing, or not a date.
std::optional<int64_t> DateIn(const nlohmann::json& claims, std::string_view name) {
  const nlohmann::json* const claim = json::FieldOf(claims, name);
  if (claim == nullptr || !claim->is_number()) return std::nullopt;
  return static_cast<int64_t>(std::clamp(claim->get<double>(), 0.0, kLastSecond) * 1000);
}

// A string or a whole number. Empty: the claim is neither.
std::string NameIn(const nlohmann::json& claims, std::string_view name) {
  const nlohmann::json* const claim = json::FieldOf(claims, name);
  return claim != nullptr && claim->is_number_unsigned() ? claim->dump()
                                                         : json::TextOf(claims, name);
}

// Anybody can sign up with another's address. Amazon Cognito writes the flag as a string.
bool IsUnverifiedEmail(const nlohmann::json& claims) {
  const nlohmann::json* const verified = json::FieldOf(claims, "email_verified");
  return verified != nullptr && *verified != true && *verified != "true";
}

// The claim is one string, or a list of them; none: it is neither.
std::optional<std::vector<std::string>> AudiencesIn(const nlohmann::json& claims) {
  const nlohmann::json* const claim = json::FieldOf(claims, "aud");
  if (claim == nullptr) return std::vector<std::string>{};
  if (const auto* const text = claim->get_ptr<const std::string*>()) return std::vector{*text};
  return json::TextsOf(*claim);
}

}  // namespace

StatusOr<Jwt> Jwt::Parse(std::string_view token, const UserClaimOf& user_claim_of) {
  if (token.size() > kBytesMax) return Refused("the token is longer than 16 KiB");
  const size_t dots = static_cast<size_t>(std::count(token.begin(), token.end(), '.'));
  if (dots == 4) return Refused("the token is encrypted; use one that is only signed");
  if (dots != 2) return Refused("the token is not a JSON Web Token");
  const size_t claims_at = token.find('.') + 1;
  const size_t signature_at = token.rfind('.') + 1;
  const auto header = DecodeBase64Url(token.substr(0, claims_at - 1));
  const auto claims = DecodeBase64Url(token.substr(claims_at, signature_at - 1 - claims_at));
  auto signature = DecodeBase64Url(token.substr(signature_at));
  if (!header.has_value() || !claims.has_value() || !signature.has_value()) {
    return Refused(
        "the token is not a JSON Web Token, or was truncated or altered: it is not valid "
        "base64url");
  }
  Jwt jwt;
  jwt.signed_text_ = token.substr(0, signature_at - 1);
  jwt.signature_ = *std::move(signature);
  if (Status status = jwt.ReadHeader(*header); !status.ok()) return status;
  if (Status status = jwt.ReadClaims(*claims, user_claim_of); !status.ok()) return status;
  return jwt;
}

Status Jwt::ReadHeader(std::string_view text) {
  const std::optional<nlohmann::json> header = json::ParseJsonObject(text);
  if (!header.has_value()) return Refused("the token's header is not a JSON object");
  const std::string name = json::TextOf(*header, "alg");
  algorithm_ = ParseSignatureAlgorithm(name);
  if (!algorithm_.has_value() && name != kSharedName) {
    return RefusedAlgorithm(name, ", and HS256 on listen.web with issuers.secret_file");
  }
  // It lists extensions that must be understood.
  if (header->contains("crit")) return Refused("the token's header has \"crit\" extensions");
  key_id_ = json::TextOf(*header, "kid");
  type_ = json::TextOf(*header, "typ");
  return {};
}

Status Jwt::ReadClaims(std::string_view text, const UserClaimOf& user_claim_of) {
  const std::optional<nlohmann::json> claims = json::ParseJsonObject(text);
  if (!claims.has_value()) return Refused("the token's claims are not a JSON object");
  issuer_ = json::TextOf(*claims, "iss");
  auto audiences = AudiencesIn(*claims);
  if (!audiences.has_value()) return Refused("the token's claim \"aud\" is malformed");
  audiences_ = *std::move(audiences);
  for (const std::string_view claim : {"client_id", "azp"}) {
    if (!audiences_.empty()) break;
    std::string client = json::TextOf(*claims, claim);
    if (client.empty()) continue;
    audiences_.push_back(std::move(client));
    audience_claim_ = claim;
  }
  auto mercure = ReadMercureGrants(*claims);
  if (!mercure.ok()) return mercure.status();
  claims_.mercure = *std::move(mercure);
  const bool is_of_hub = is_shared() && claims_.mercure.has_value();
  const bool is_old = is_of_hub && claims_.mercure->is_old;
  const std::string_view user_claim = user_claim_of ? user_claim_of(issuer_) : "sub";
  claims_.user = NameIn(*claims, user_claim);
  if (claims_.user.empty() && is_of_hub) claims_.user = kNoName;
  if (claims_.user.empty()) {
    return Refused(fmt::format("the token names no user (claim {})", Excerpt(user_claim)));
  }
  if (user_claim == "email" && IsUnverifiedEmail(*claims)) {
    return Refused("the token's email address is not verified (claim \"email_verified\")");
  }
  if (!is_old || claims->contains("exp")) {
    const std::optional<int64_t> expires = DateIn(*claims, "exp");
    if (!expires.has_value()) return Refused("the token has no expiry (claim \"exp\")");
    expires_unix_ms_ = *expires;
    claims_.ends_unix_ms = *expires + kClockSkewMs;
  }
  if (claims->contains("nbf")) {
    const std::optional<int64_t> begins = DateIn(*claims, "nbf");
    if (!begins.has_value()) return Refused("the token's claim \"nbf\" is not a date");
    begins_unix_ms_ = *begins;
  }
  const nlohmann::json* const rights = json::FieldOf(*claims, "belfry");
  // Laravel gives such a token to a page that has only public channels.
  const bool grants_nothing = is_shared() && IsAccessToken(type_) && rights == nullptr;
  if (grants_nothing && !claims_.mercure.has_value()) claims_.mercure.emplace();
  if (rights == nullptr) return {};
  constexpr std::string_view kForm =
      "the token's claim \"belfry\" must be of the form {\"publish\": [\"rooms.>\"]}";
  if (!rights->is_object()) return Refused(kForm);
  claims_.rights.emplace();
  for (const auto& [name, value] : rights->items()) {
    auto patterns = json::TextsOf(value);
    if (!patterns.has_value()) return Refused(kForm);
    claims_.rights->emplace_back(name, *std::move(patterns));
  }
  return {};
}

StatusOr<TokenClaims> Jwt::Verify(const Jwks& keys, std::string_view issuer,
                                  const std::vector<std::string>& audiences,
                                  int64_t now_unix_ms) const {
  if (is_shared()) return RefusedAlgorithm(kSharedName);
  if (Status status = CheckSignature(keys); !status.ok()) return status;
  if (Status status = CheckIssuer(issuer); !status.ok()) return status;
  if (Status status = CheckAudience(audiences); !status.ok()) return status;
  if (Status status = CheckTimes(now_unix_ms); !status.ok()) return status;
  return claims_;
}

StatusOr<TokenClaims> Jwt::VerifyShared(std::string_view secret, std::string_view issuer,
                                        const std::vector<std::string>& audiences,
                                        int64_t now_unix_ms) const {
  std::array<uint8_t, 32> expected;
  unsigned size = 0;
  HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
       reinterpret_cast<const uint8_t*>(signed_text_.data()), signed_text_.size(), expected.data(),
       &size);
  if (signature_.size() != size || CRYPTO_memcmp(signature_.data(), expected.data(), size) != 0) {
    return NotFound("the token is not signed with the secret in issuers.secret_file");
  }
  if (!claims_.mercure.has_value()) {
    return Refused("the token grants no permissions (claim \"authorization_details\")");
  }
  if (!claims_.mercure->is_old) {
    if (!IsAccessToken(type_)) {
      return Refused(fmt::format("the token has the type {}, not at+jwt", Excerpt(type_)));
    }
    if (Status status = CheckIssuer(issuer); !status.ok()) return status;
    if (Status status = CheckAudience(audiences); !status.ok()) return status;
  }
  if (Status status = CheckTimes(now_unix_ms); !status.ok()) return status;
  return claims_;
}

Status Jwt::CheckIssuer(std::string_view issuer) const {
  if (issuer_ == issuer) return {};
  return Refused(
      fmt::format("the token was issued by {}, not by {}", Excerpt(issuer_), Excerpt(issuer)));
}

Status Jwt::CheckSignature(const Jwks& keys) const {
  bool named = false;
  std::optional<SignatureAlgorithm> other;
  size_t others = 0;
  for (const Jwks::Key& candidate : keys.keys()) {
    const bool its_own = !key_id_.empty() && candidate.id == key_id_;
    // A key without an id may be the one.
    if (!its_own && !key_id_.empty() && !candidate.id.empty()) continue;
    if (candidate.key.algorithm() != algorithm_) {
      if (its_own) other = candidate.key.algorithm();
      continue;
    }
    if (!its_own && ++others > kOthersMax) continue;
    if (candidate.key.Verifies(signed_text_, signature_)) return {};
    named = named || its_own;
  }
  if (named) return Refused("the token's signature is invalid");
  if (other.has_value()) {
    return Refused(fmt::format("the token is signed with {}, but its key {} is for {}",
                               NameOf(*algorithm_), Excerpt(key_id_), NameOf(*other)));
  }
  if (!key_id_.empty()) {
    return NotFound(fmt::format(
        "the token is signed with the key {}, which its issuer does not have", Excerpt(key_id_)));
  }
  return NotFound("the token has no key ID (\"kid\"), and no key of its issuer verifies it");
}

Status Jwt::CheckAudience(const std::vector<std::string>& wanted) const {
  const bool is_for_us = std::find_first_of(audiences_.begin(), audiences_.end(), wanted.begin(),
                                            wanted.end()) != audiences_.end();
  if (is_for_us) return {};
  return Refused(fmt::format("the token is for {}, not for {} (claim \"{}\"; issuers.audience)",
                             audiences_.empty() ? "no audience" : Excerpts(audiences_),
                             Excerpts(wanted), audience_claim_));
}

Status Jwt::CheckTimes(int64_t now_unix_ms) const {
  if (claims_.ends_unix_ms != 0 && now_unix_ms >= claims_.ends_unix_ms) {
    return Refused(fmt::format("the token expired at {}; this node's time is {}",
                               TimeText(expires_unix_ms_), TimeText(now_unix_ms)));
  }
  if (now_unix_ms + kClockSkewMs < begins_unix_ms_) {
    return Refused(fmt::format("the token is not valid before {}; this node's time is {}",
                               TimeText(begins_unix_ms_), TimeText(now_unix_ms)));
  }
  return {};
}

}  // namespace belfry::auth
