// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/key_source.h"

#include <fmt/format.h>

#include <utility>

#include "broker/http_client/web_address.h"
#include "broker/observability/escape.h"
#include "common/quantity.h"
#include "common/saved_text.h"
#include "common/setting_file.h"
#include "common/url.h"

namespace belfry::auth {
namespace {

constexpr size_t kKeyFileBytesMax = size_t{1} << 20;
// How many missing keys are remembered. Beyond that all are forgotten, and such a token may be sent
// once more before it is refused for good.
constexpr size_t kMissedMax = 64;

Status BadKeys(const std::string& place, std::string_view problem) {
  return FailedPrecondition(
      fmt::format("issuers.keys = \"{}\" {}", WithoutSecrets(place), problem));
}

// Errors are the end of a sentence about the file.
StatusOr<std::string> ReadText(const std::string& path) {
  const StatusOr<std::string> text = ReadSettingFile(path, kKeyFileBytesMax);
  if (!text.ok()) return Unavailable(fmt::format("cannot be read: {}", MessageOf(text.status())));
  return DecodeSavedText(*text);
}

StatusOr<Jwks> ReadKeyFile(const std::string& path) {
  const StatusOr<std::string> text = ReadText(path);
  if (!text.ok()) return BadKeys(path, MessageOf(text.status()));
  StatusOr<Jwks> set = Jwks::Parse(*text);
  if (!set.ok()) return BadKeys(path, MessageOf(set.status()));
  return set;
}

StatusOr<http_client::WebAddress> ParseAddress(const std::string& keys) {
  StatusOr<http_client::WebAddress> address = http_client::WebAddress::Parse(keys);
  if (!address.ok()) return BadKeys(keys, MessageOf(address.status()));
  return address;
}

}  // namespace

Status KeySource::Check(const std::string& keys) {
  return http_client::IsWebAddress(keys) ? ParseAddress(keys).status() : ReadKeyFile(keys).status();
}

StatusOr<std::unique_ptr<KeySource>> KeySource::Open(std::string issuer, std::string keys,
                                                     observability::Log& log, const Clock& clock) {
  std::unique_ptr<KeySource> source(new KeySource(std::move(issuer), std::move(keys), log, clock));
  KeySource* const self = source.get();
  if (http_client::IsWebAddress(self->place_)) {
    StatusOr<http_client::WebAddress> address = ParseAddress(self->place_);
    if (!address.ok()) return address.status();
    self->renewal_.emplace(*std::move(address), clock, [self](const auto& text, Instant begun) {
      return self->TakeFetched(text, begun);
    });
    return source;
  }
  const auto take = self->PrepareReload();
  if (!take.ok()) return take.status();
  (*take)();
  return source;
}

KeySource::KeySource(std::string issuer, std::string keys, observability::Log& log,
                     const Clock& clock)
    : issuer_(std::move(issuer)),
      place_(std::move(keys)),
      log_(log),
      clock_(clock),
      failures_(log, clock, std::chrono::minutes(1)) {}

StatusOr<TokenClaims> KeySource::Verify(const Jwt& token,
                                        const std::vector<std::string>& audiences) {
  std::shared_ptr<const Jwks> keys;
  {
    const MutexLock lock(mutex_);
    keys = keys_;
  }
  StatusOr<TokenClaims> claims =
      token.Verify(*keys, issuer_, audiences, clock_.WallUnixMicros() / 1000);
  if (claims.status().code() != StatusCode::kNotFound) return claims;
  return Miss(token, claims.status());
}

Status KeySource::Miss(const Jwt& token, const Status& why) {
  const Status refused = MakeStatus(StatusCode::kUnauthenticated, MessageOf(why));
  if (!renewal_.has_value()) return refused;
  renewal_->Miss();
  // A token that names no key is known by its signature.
  const std::string& name = token.key_id().empty() ? token.signature() : token.key_id();
  const MutexLock lock(mutex_);
  if (!fetched_.has_value()) {
    return Unavailable(fmt::format("the keys of the issuer {} have not been fetched yet; try again",
                                   observability::JsonField(issuer_, 128)));
  }
  if (missed_.size() >= kMissedMax) missed_.clear();
  const Instant first =
      missed_.try_emplace(std::hash<std::string>()(name), clock_.Now()).first->second;
  if (first < *fetched_) return refused;
  return Unavailable(MessageOf(why) +
                     "; this node refreshes the keys within a minute, so try again");
}

StatusOr<std::function<void()>> KeySource::PrepareReload() {
  if (renewal_.has_value()) return [this] { renewal_->Hurry(); };
  StatusOr<Jwks> set = ReadKeyFile(place_);
  if (!set.ok()) return set.status();
  return [this, keys = std::make_shared<const Jwks>(*std::move(set))] {
    std::shared_ptr<const Jwks> old = keys;  // freed, if it is the last, without the lock
    const MutexLock lock(mutex_);
    keys_.swap(old);
  };
}

bool KeySource::TakeFetched(const StatusOr<std::string>& text, Instant begun) {
  StatusOr<Jwks> set = text.ok() ? Jwks::Parse(*text) : StatusOr<Jwks>(text.status());
  if (!set.ok()) {
    Warn(MessageOf(set.status()));
    return false;
  }
  auto keys = std::make_shared<const Jwks>(*std::move(set));
  const size_t count = keys->keys().size();
  bool first = false;
  {
    const MutexLock lock(mutex_);
    first = !fetched_.has_value();
    fetched_ = begun;
    keys_.swap(keys);
  }
  if (first || failed_) {
    log_.Info("fetched the keys of an issuer", {{"issuer", issuer_}, {"keys", count}});
  }
  failed_ = false;
  return true;
}

void KeySource::Warn(std::string_view why) {
  failed_ = true;
  std::optional<Instant> fetched;
  {
    const MutexLock lock(mutex_);
    fetched = fetched_;
  }
  if (!fetched.has_value()) {
    return failures_.Warn(
        "cannot fetch an issuer's keys, so its tokens are refused; fix issuers.keys, or save the "
        "keys to a file and point issuers.keys at it",
        {{"issuer", issuer_}, {"address", WithoutSecrets(place_)}, {"why", why}});
  }
  const auto age = std::chrono::floor<std::chrono::minutes>(clock_.Now() - *fetched);
  failures_.Warn(
      "cannot refresh an issuer's keys, so the old keys stay in effect, even revoked ones; fix "
      "issuers.keys, or save the keys to a file and point issuers.keys at it",
      {{"issuer", issuer_},
       {"address", WithoutSecrets(place_)},
       {"why", why},
       {"age", FormatDuration(age)}});
}

}  // namespace belfry::auth
