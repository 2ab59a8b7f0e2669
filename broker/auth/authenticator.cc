// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/authenticator.h"

#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "broker/auth/password_file.h"
#include "broker/auth/secret_file.h"
#include "broker/config/address.h"
#include "broker/config/user_rules.h"
#include "broker/config/value_text.h"
#include "common/check.h"
#include "common/right.h"
#include "common/topic/topic_pattern.h"

namespace belfry::auth {
namespace {

// Different passwords that wait to be checked: some seconds of work.
constexpr size_t kWaitingMax = 256;
// Good ones that are remembered. With more, all are checked again.
constexpr size_t kGoodMax = 16'384;
// Of a text from a token, in an error.
constexpr size_t kShownBytesMax = 80;

const std::array<uint8_t, 32>& ProcessKey() {
  static const std::array<uint8_t, 32> key = [] {
    std::array<uint8_t, 32> random;
    BELFRY_CHECK(RAND_bytes(random.data(), static_cast<int>(random.size())) == 1);
    return random;
  }();
  return key;
}

std::array<uint8_t, 32> DigestOf(const Credentials& credentials) {
  // A user's name has no NUL.
  const std::string text = credentials.user + '\0' + credentials.password;
  std::array<uint8_t, 32> digest;
  unsigned size = 0;
  HMAC(EVP_sha256(), ProcessKey().data(), static_cast<int>(ProcessKey().size()),
       reinterpret_cast<const uint8_t*>(text.data()), text.size(), digest.data(), &size);
  return digest;
}

// Of a client that says nothing.
rights::Identity IdentityBy(const std::string& certificate) {
  rights::Identity identity;
  identity.proof = certificate.empty() ? rights::Proof::kNone : rights::Proof::kCertificate;
  identity.certificate = certificate;
  return identity;
}

// As a JSON Web Token is.
bool IsSigned(std::string_view token) {
  return std::count(token.begin(), token.end(), '.') >= 2 && token.starts_with("ey");
}

using ClaimedRights = std::vector<std::pair<std::string, std::vector<std::string>>>;

// Of the claim "belfry": names as in the configuration.
StatusOr<std::shared_ptr<const rights::Grants>> GrantsOf(const ClaimedRights& claimed,
                                                         std::string_view user) {
  constexpr std::string_view kDeny = "deny_";
  auto grants = std::make_shared<rights::Grants>();
  for (const auto& [key, patterns] : claimed) {
    const bool deny = key.starts_with(kDeny);
    const std::string_view name = std::string_view(key).substr(deny ? kDeny.size() : 0);
    const std::optional<Right> right = RightOf(name);
    if (!right) {
      return InvalidArgument(fmt::format("the token's claim \"belfry\" has an unknown key {}",
                                         config::Quoted(key, kShownBytesMax)));
    }
    for (const std::string& text : patterns) {
      StatusOr<TopicPattern> pattern = config::PatternFor(user, text);
      if (!pattern.ok()) {
        return InvalidArgument(
            fmt::format("the token's claim \"belfry\" has an invalid {} rule: {}", key,
                        MessageOf(pattern.status())));
      }
      grants->Add(*right, deny ? rights::Grants::Effect::kDeny : rights::Grants::Effect::kAllow,
                  *std::move(pattern), "token");
    }
  }
  return grants;
}

// `broad`: see Identity::broad_claims.
StatusOr<std::shared_ptr<const rights::Grants>> GrantsOf(const MercureGrants& mercure, bool broad) {
  auto grants = std::make_shared<rights::Grants>();
  Status status;
  const auto add = [&](Right right, StatusOr<TopicPattern> pattern) {
    if (!pattern.ok()) return status.Update(pattern.status());
    grants->Add(right, rights::Grants::Effect::kAllow, *std::move(pattern), "token");
  };
  for (const std::string& rule : mercure.publish) add(Right::kPublish, TopicPattern::Parse(rule));
  for (const UrlPattern& url : mercure.publish_urls) add(Right::kPublish, TopicPattern::Of(url));
  for (const Right right : {Right::kSubscribe, Right::kRead}) {
    for (const std::string& rule : mercure.subscribe) add(right, TopicPattern::Parse(rule));
    for (const UrlPattern& url : mercure.subscribe_urls) {
      add(right,
          broad ? TopicPattern::Parse(std::string(kGlobMark) + url.Glob()) : TopicPattern::Of(url));
    }
  }
  if (status.ok()) return grants;
  return InvalidArgument(fmt::format("the token permits an invalid topic: {}", MessageOf(status)));
}

// Whether every user of this machine can read or change the file.
bool IsOpenToAll(const std::string& path) {
  struct stat file;
  return stat(path.c_str(), &file) == 0 && (file.st_mode & (S_IROTH | S_IWOTH)) != 0;
}

// The secret that the issuer signs tokens with; empty if it has none.
StatusOr<std::string> ReadSharedSecret(const config::IssuerConfig& issuer) {
  constexpr size_t kBytesMin = 32;
  if (issuer.secret_file.empty()) return std::string();
  StatusOr<std::string> secret = ReadSecret("issuers.secret_file", issuer.secret_file);
  if (!secret.ok()) return secret.status();
  if (secret->size() >= kBytesMin) return *secret;
  return FailedPrecondition(
      fmt::format("issuers.secret_file = \"{}\": the secret is shorter than {} bytes and can be "
                  "guessed; generate one with `openssl rand -hex 32`",
                  issuer.secret_file, kBytesMin));
}

StatusOr<PasswordHashes> ReadHashes(const config::Config& config) {
  PasswordHashes hashes;
  if (!config.security.password_file.empty()) {
    StatusOr<PasswordHashes> read = PasswordHashes::Read(config.security.password_file);
    if (!read.ok()) return read;
    hashes = *std::move(read);
  }
  if (config.has_users() && !config.security.redis_password_file.empty()) {
    // Redis clients say a password alone: that of the default user.
    const StatusOr<PasswordFile> redis = PasswordFile::Read(config.security.redis_password_file);
    if (!redis.ok()) return redis.status();
    hashes.AddToken(std::string(rights::kDefaultUser), redis->digest());
  }
  return hashes;
}

}  // namespace

Authenticator::Result Authenticator::Refuse(std::string_view why) const {
  refused_.fetch_add(1, std::memory_order_relaxed);
  return MakeStatus(StatusCode::kUnauthenticated, why);
}

Authenticator::Result Authenticator::LoginOf(rights::Identity identity) const {
  auto login = std::make_shared<const rights::Login>(users_, std::move(identity));
  if (!login->Current()->nobody()) return login;
  switch (login->identity().proof) {
    case rights::Proof::kNone:
      return Refuse(
          "this node requires authentication; log in with a password, a token or a certificate");
    case rights::Proof::kCertificate:
      return Refuse(fmt::format(
          "no user has the certificate {}; set it as the certificate of a user in [[users]]",
          login->identity().certificate));
    default:
      return Refuse(login->identity().issuer.empty()
                        ? "the user is not in [[users]]"
                        : "the token's user is also in [[users]], or its name cannot be used in "
                          "rules with {user}, for example because it contains a *");
  }
}

Authenticator::Result Authenticator::Unproven(const std::string& certificate) const {
  return std::make_shared<const rights::Login>(users_, IdentityBy(certificate));
}

StatusOr<Credentials> Authenticator::Read(std::string_view authorization) const {
  if (!users_.Get()->any()) return Credentials();
  StatusOr<Credentials> credentials = ParseAuthorization(authorization);
  if (credentials.ok()) return credentials;
  return MakeStatus(StatusCode::kUnauthenticated, MessageOf(credentials.status()));
}

std::shared_ptr<const Authenticator::Known> Authenticator::known() const {
  const MutexLock lock(mutex_);
  return known_;
}

bool Authenticator::Remembers(const Digest& digest) const {
  const MutexLock lock(mutex_);
  return good_.contains(digest);
}

Authenticator::Result Authenticator::LoginByToken(const Known& known, const std::string& token,
                                                  bool may_be_shared) const {
  rights::Identity identity;
  identity.proof = rights::Proof::kToken;
  if (const std::string* const user = known.hashes.UserOfToken(token)) {
    identity.user = *user;
    return LoginOf(std::move(identity));
  }
  if (known.issuers.empty() || !IsSigned(token)) return Refuse("unknown token");
  const StatusOr<Jwt> jwt = Jwt::Parse(token, [&known](const std::string& issuer) {
    const auto found = known.issuers.find(issuer);
    return found == known.issuers.end() ? std::string_view("sub")
                                        : std::string_view(found->second.user_claim);
  });
  if (!jwt.ok()) return Refuse(MessageOf(jwt.status()));
  StatusOr<TokenClaims> claims = Verify(known, *jwt, may_be_shared, identity.issuer);
  if (!claims.ok()) {
    refused_.fetch_add(1, std::memory_order_relaxed);
    return claims.status();
  }
  identity.user = std::move(claims->user);
  identity.expires_unix_us = claims->ends_unix_ms * 1000;
  if (claims->rights) {
    auto grants = GrantsOf(*claims->rights, identity.user);
    if (!grants.ok()) return Refuse(MessageOf(grants.status()));
    identity.claims = *std::move(grants);
  } else if (claims->mercure) {
    auto grants = GrantsOf(*claims->mercure, /*broad=*/false);
    if (!grants.ok()) return Refuse(MessageOf(grants.status()));
    identity.claims = *std::move(grants);
    if (!claims->mercure->subscribe_urls.empty()) {
      identity.broad_claims = *GrantsOf(*claims->mercure, /*broad=*/true);
    }
    identity.as_everybody = true;
    identity.payloads = std::move(claims->mercure->payloads);
  }
  return LoginOf(std::move(identity));
}

StatusOr<TokenClaims> Authenticator::Verify(const Known& known, const Jwt& token,
                                            bool may_be_shared, std::string& issuer) const {
  const auto refused = [](std::string_view why) {
    return MakeStatus(StatusCode::kUnauthenticated, why);
  };
  issuer = token.issuer();
  const auto named = known.issuers.find(issuer);
  const bool is_known = named != known.issuers.end();
  Status why = refused("the token's issuer is not in [[issuers]]");
  if (!token.is_shared() || !may_be_shared) {
    if (!is_known) return why;
    const TokenIssuer& its_own = named->second;
    if (its_own.keys != nullptr) return its_own.keys->Verify(token, its_own.audiences);
    return refused(token.is_shared()
                       ? "tokens signed with a shared secret are accepted only on listen.web"
                       : "issuers.keys is not set for the token's issuer");
  }
  const int64_t now_unix_ms = clock_.WallUnixMicros() / 1000;
  for (const auto& [name, other] : known.issuers) {
    // Tokens of Mercure 0.x may name no issuer. The secret that fits identifies it.
    if (other.secret.empty() || (is_known && name != issuer)) continue;
    StatusOr<TokenClaims> claims =
        token.VerifyShared(other.secret, name, other.audiences, now_unix_ms);
    if (claims.ok()) issuer = name;
    if (claims.status().code() != StatusCode::kNotFound) return claims;
    why = refused(MessageOf(claims.status()));
  }
  return why;
}

std::optional<Authenticator::Result> Authenticator::Authenticate(
    const Credentials& credentials, const std::string& certificate,
    std::function<void(const Result&)> done) {
  rights::Identity identity = IdentityBy(certificate);
  // Without users nobody asks for credentials, and who sends some is served all the same.
  if (credentials.empty() || !users_.Get()->any()) return LoginOf(std::move(identity));
  const std::shared_ptr<const Known> known = this->known();
  if (!credentials.token.empty()) {
    return LoginByToken(*known, credentials.token, credentials.may_be_shared);
  }
  identity.proof = rights::Proof::kPassword;
  identity.user = credentials.user;
  if (!known->issuers.empty() && IsSigned(credentials.password)) {
    // Redis clients have no other place for it.
    Result login = LoginByToken(*known, credentials.password, credentials.may_be_shared);
    if (!login.ok() || (*login)->identity().user == credentials.user) return login;
    return Refuse("the token belongs to another user");
  }
  const Digest digest = DigestOf(credentials);
  if (known->hashes.IsToken(credentials.user, credentials.password) || Remembers(digest)) {
    return LoginOf(std::move(identity));
  }
  const auto answer = [this, identity = std::move(identity), done = std::move(done)](bool good) {
    done(good ? LoginOf(identity) : Refuse("unknown user or wrong password"));
  };
  {
    const MutexLock lock(mutex_);
    const auto under_way = checking_.find(digest);
    if (under_way != checking_.end()) {
      under_way->second.push_back(answer);
      return std::nullopt;
    }
    if (checking_.size() >= kWaitingMax) {
      return Result(ResourceExhausted("too many logins are in progress; try again"));
    }
    checking_[digest].push_back(answer);
  }
  executor_([this, credentials, digest] { CheckPassword(credentials, digest); });
  return std::nullopt;
}

void Authenticator::CheckPassword(const Credentials& credentials, const Digest& digest) {
  const std::shared_ptr<const Known> known = this->known();
  const bool good = known->hashes.IsPassword(credentials.user, credentials.password);
  std::vector<std::function<void(bool)>> waiting;
  {
    const MutexLock lock(mutex_);
    waiting = std::move(checking_.extract(digest).mapped());
    // Not what a reload has just replaced.
    if (good && known == known_) {
      if (good_.size() >= kGoodMax) good_.clear();
      good_.insert(digest);
    }
  }
  for (const auto& answer : waiting) answer(good);
}

Status Authenticator::OpenIssuers(const config::Config& config, Known& known,
                                  std::vector<std::function<void()>>& take_keys) {
  const std::shared_ptr<const Known> before = this->known();
  for (const config::IssuerConfig& issuer : config.issuers) {
    StatusOr<std::string> secret = ReadSharedSecret(issuer);
    if (!secret.ok()) return secret.status();
    std::shared_ptr<KeySource> keys;
    const auto old = before->issuers.find(issuer.issuer);
    const bool has_old = old != before->issuers.end() && old->second.keys != nullptr;
    // Its keys may be from the web, and on their way for a while.
    if (has_old && old->second.keys->place() == issuer.keys) {
      keys = old->second.keys;
      StatusOr<std::function<void()>> take = keys->PrepareReload();
      if (!take.ok()) return take.status();
      take_keys.push_back(*std::move(take));
    } else if (!issuer.keys.empty()) {
      auto opened = KeySource::Open(issuer.issuer, issuer.keys, log_, clock_);
      if (!opened.ok()) return opened.status();
      keys = *std::move(opened);
    }
    known.issuers.emplace(issuer.issuer, TokenIssuer{issuer.audiences, std::move(keys),
                                                     *std::move(secret), issuer.user_claim});
  }
  return {};
}

StatusOr<std::function<void()>> Authenticator::Prepare(const config::Config& config) {
  auto known = std::make_shared<Known>();
  StatusOr<PasswordHashes> hashes = ReadHashes(config);
  if (!hashes.ok()) return hashes.status();
  known->hashes = *std::move(hashes);
  std::vector<std::function<void()>> take_keys;
  if (Status status = OpenIssuers(config, *known, take_keys); !status.ok()) return status;
  const bool anonymous = !known->hashes.Has(std::string(rights::kDefaultUser));
  auto users = std::make_shared<const rights::Users>(config, anonymous);
  return [this, known = std::shared_ptr<const Known>(std::move(known)), users = std::move(users),
          take_keys = std::move(take_keys)]() mutable {
    for (const auto& take : take_keys) take();
    {
      const MutexLock lock(mutex_);
      // The old one ends with this function: it may have threads to wait for.
      known_.swap(known);
      good_.clear();
    }
    users_.Set(users);
  };
}

bool Authenticator::WouldAdmitAnonymous(const config::Config& config) const {
  if (!rights::Login(users_, IdentityBy("")).Current()->nobody()) return false;
  if (!config.has_users()) return true;
  const StatusOr<PasswordHashes> hashes = ReadHashes(config);
  return hashes.ok() && !hashes->Has(std::string(rights::kDefaultUser)) &&
         std::ranges::any_of(config.users,
                             [](const auto& user) { return user.name == rights::kDefaultUser; });
}

Status Authenticator::Check(const config::Config& config) {
  Status status = ReadHashes(config).status();
  for (const config::IssuerConfig& issuer : config.issuers) {
    if (status.ok() && !issuer.keys.empty()) status = KeySource::Check(issuer.keys);
    if (status.ok()) status = ReadSharedSecret(issuer).status();
  }
  return status;
}

std::vector<std::string> Authenticator::DoubtsAbout(const config::Config& config) {
  std::vector<std::string> doubts;
  const std::string& path = config.security.password_file;
  PasswordHashes hashes;
  for (const config::IssuerConfig& issuer : config.issuers) {
    if (issuer.secret_file.empty()) continue;
    if (IsOpenToAll(issuer.secret_file)) {
      doubts.push_back(
          fmt::format("issuers.secret_file = \"{}\" is world-readable, so any local user can sign "
                      "tokens; chmod 640 it",
                      issuer.secret_file));
    }
    if (config.listen.web.empty()) {
      doubts.push_back(
          fmt::format("issuers.secret_file = \"{}\" applies only to listen.web, which is disabled",
                      issuer.secret_file));
    }
  }
  if (!path.empty()) {
    if (IsOpenToAll(path)) {
      doubts.push_back(
          fmt::format("security.password_file = \"{}\" is world-readable, so any local user can "
                      "try to crack the passwords; chmod 640 it",
                      path));
    }
    StatusOr<PasswordHashes> read = PasswordHashes::Read(path);
    // Prepare says what is wrong.
    if (!read.ok()) return doubts;
    hashes = *std::move(read);
  }
  if (!config.has_users()) {
    if (!path.empty()) {
      doubts.push_back(
          "security.password_file is set, but there are no [[users]]: every client that can "
          "connect has all permissions");
    }
    return doubts;
  }
  for (const std::string& user : hashes.users()) {
    const bool known = std::any_of(config.users.begin(), config.users.end(),
                                   [&](const auto& table) { return table.name == user; });
    if (known) continue;
    doubts.push_back(fmt::format(
        "{} has a password for {}, who is not in [[users]] and cannot log in", path, user));
  }
  const bool has_default =
      std::any_of(config.users.begin(), config.users.end(),
                  [](const auto& user) { return user.name == rights::kDefaultUser; });
  const std::pair<std::string_view, const std::string&> listeners[] = {
      {"listen.grpc", config.listen.grpc}, {"listen.redis", config.listen.redis}};
  for (const auto& [key, text] : listeners) {
    const auto address = config::TcpAddressOf(text);
    if (!has_default || hashes.Has(std::string(rights::kDefaultUser)) || !address.ok() ||
        config::IsLoopback(*address) || !config.security.redis_password_file.empty()) {
      continue;
    }
    doubts.push_back(
        fmt::format("{} = \"{}\": any client that can reach it is logged in as the user default, "
                    "which has no password",
                    key, text));
  }
  for (const config::UserConfig& user : config.users) {
    if (!user.certificate.empty() || hashes.Has(user.name) || user.name == rights::kDefaultUser) {
      continue;
    }
    doubts.push_back(
        fmt::format("the user {} has neither a certificate nor a line in security.password_file, "
                    "and so cannot log in",
                    user.name));
  }
  return doubts;
}

}  // namespace belfry::auth
