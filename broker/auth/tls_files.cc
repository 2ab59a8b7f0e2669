// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/tls_files.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <algorithm>
#include <ctime>
#include <memory>

namespace belfry::auth {

rpc::TlsFiles ClientTlsFiles(const config::Config& config) {
  const config::TlsConfig& tls = config.security.tls;
  // Users have other ways to log in.
  return {.cert = tls.cert,
          .key = tls.key,
          .client_ca = tls.client_ca,
          .client_cert_optional = config.has_users()};
}

rpc::TlsFiles PeerTlsFiles(const config::PeerTlsConfig& tls) {
  return {.cert = tls.cert,
          .key = tls.key,
          .client_ca = tls.ca,
          .table = "security.peer_tls",
          .ca_key = "ca"};
}

rpc::TlsFiles UpstreamTlsFiles(const config::RedisConfig& redis) {
  return {.cert = redis.upstream_cert,
          .key = redis.upstream_key,
          .client_ca = redis.upstream_ca,
          .table = "redis",
          .cert_key = "upstream_cert",
          .key_key = "upstream_key",
          .ca_key = "upstream_ca"};
}

bool IsOfAnotherAuthority(const rpc::TlsFiles& files) {
  if (files.cert.empty()) return false;
  const auto tls = rpc::LoadServerTls(files);
  if (!tls.ok()) return false;
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(tls->get(), &chain);
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              X509_STORE_CTX_free);
  if (check == nullptr || X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(tls->get()),
                                              SSL_CTX_get0_certificate(tls->get()), chain) != 1) {
    return false;
  }
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_NO_CHECK_TIME);
  return X509_verify_cert(check.get()) != 1;
}

std::optional<int64_t> EndOfSigner(const rpc::TlsFiles& files) {
  if (files.cert.empty()) return std::nullopt;
  const auto tls = rpc::LoadServerTls(files);
  if (!tls.ok()) return std::nullopt;
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(tls->get(), &chain);
  const int links = sk_X509_num(chain);
  X509* const top =
      links > 0 ? sk_X509_value(chain, links - 1) : SSL_CTX_get0_certificate(tls->get());
  const auto* const trusted = X509_STORE_get0_objects(SSL_CTX_get_cert_store(tls->get()));
  std::optional<int64_t> last;
  for (int i = 0; i < sk_X509_OBJECT_num(trusted); ++i) {
    X509* const authority = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(trusted, i));
    std::tm end{};
    if (authority == nullptr || X509_verify(top, X509_get0_pubkey(authority)) != 1 ||
        ASN1_TIME_to_tm(X509_get0_notAfter(authority), &end) != 1) {
      continue;
    }
    last = std::max<int64_t>(last.value_or(0), timegm(&end));
  }
  ERR_clear_error();
  return last;
}

}  // namespace belfry::auth
