// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/jwks.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/auth/base64url.h"
#include "broker/json/json_object.h"
#include "broker/observability/escape.h"

namespace belfry::auth {
namespace {

// Of keys that are passed over, in an error.
constexpr size_t kReasonsMax = 3;

std::string Shown(std::string_view text) { return observability::JsonField(text, 64); }

// Empty if the field is missing or malformed; no key accepts that.
std::string BytesOf(const nlohmann::json& key, std::string_view name) {
  // Some providers write plain base64 with padding, against RFC 7518.
  const std::string text = absl::StrReplaceAll(json::TextOf(key, name), {{"+", "-"}, {"/", "_"}});
  return DecodeBase64Url(text.substr(0, text.find_last_not_of('=') + 1)).value_or("");
}

StatusOr<PublicKey> KeyOf(const nlohmann::json& json) {
  const std::string type = json::TextOf(json, "kty");
  const std::string curve = json::TextOf(json, "crv");
  if (type == "RSA") return PublicKey::Rsa(BytesOf(json, "n"), BytesOf(json, "e"));
  if (type == "EC" && curve == "P-256") {
    return PublicKey::P256(BytesOf(json, "x"), BytesOf(json, "y"));
  }
  if (type == "OKP" && curve == "Ed25519") return PublicKey::Ed25519(BytesOf(json, "x"));
  return InvalidArgument(fmt::format("has the unsupported type {}{}", Shown(type),
                                     curve.empty() ? "" : " " + Shown(curve)));
}

// The key, if it is there to check signatures.
StatusOr<PublicKey> UsableKeyOf(const nlohmann::json& json) {
  if (const std::string use = json::TextOf(json, "use"); !use.empty() && use != "sig") {
    return InvalidArgument(fmt::format("has the unsupported use {}", Shown(use)));
  }
  if (const nlohmann::json* const field = json::FieldOf(json, "key_ops")) {
    const auto uses = json::TextsOf(*field);
    if (!uses.has_value() || std::find(uses->begin(), uses->end(), "verify") == uses->end()) {
      return InvalidArgument("has key_ops without \"verify\"");
    }
  }
  StatusOr<PublicKey> key = KeyOf(json);
  const std::string algorithm = json::TextOf(json, "alg");
  if (key.ok() && !algorithm.empty() && ParseSignatureAlgorithm(algorithm) != key->algorithm()) {
    return InvalidArgument(fmt::format("is for the unsupported algorithm {}", Shown(algorithm)));
  }
  return key;
}

}  // namespace

StatusOr<Jwks> Jwks::Parse(std::string_view json) {
  if (json.substr(std::min(json.find_first_not_of(" \t\r\n"), json.size())).starts_with("-----")) {
    StatusOr<PublicKey> key = PublicKey::Pem(json);
    if (!key.ok()) return key.status();
    Jwks set;
    set.keys_.push_back({"", *std::move(key)});
    return set;
  }
  const std::optional<nlohmann::json> object = json::ParseJsonObject(json);
  const nlohmann::json* const list = object.has_value() ? json::FieldOf(*object, "keys") : nullptr;
  if (list == nullptr || !list->is_array()) {
    return InvalidArgument("is not a JSON Web Key Set, {\"keys\": [...]}, or a public key in PEM");
  }
  Jwks set;
  std::string reasons;
  size_t refused = 0;
  for (const nlohmann::json& entry : *list) {
    if (!entry.is_object()) continue;
    std::string id = json::TextOf(entry, "kid");
    StatusOr<PublicKey> key = UsableKeyOf(entry);
    if (key.ok()) {
      set.keys_.push_back({std::move(id), *std::move(key)});
    } else if (++refused <= kReasonsMax) {
      reasons += fmt::format("; key {} {}", Shown(id), MessageOf(key.status()));
    }
  }
  if (!set.keys_.empty()) return set;
  return InvalidArgument(
      fmt::format("has no key that can verify tokens: RSA of 2048 bits or more (RS256), P-256 "
                  "(ES256) or Ed25519 (EdDSA){}",
                  refused == 0 ? "; it is empty" : reasons));
}

}  // namespace belfry::auth
