// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/tls_context.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/tls1.h>
#include <openssl/x509v3.h>

#include <vector>

#include "common/setting_file.h"

namespace belfry::rpc {
namespace {

// A bundle of all public authorities is some 200 KiB.
constexpr size_t kFileBytesMax = size_t{1} << 20;

// Ephemeral keys and AEAD only. TLS_ECDHE_*_WITH_AES_128_GCM_SHA256, which HTTP/2 demands, is among
// them.
constexpr char kTls12Ciphers[] = "ECDHE+AESGCM:ECDHE+CHACHA20";
// RSA of 2048 bits and more, no SHA-1 signatures.
constexpr int kSecurityLevel = 2;

// ALPN's form of a list of protocols, the best first.
constexpr unsigned char kH2[] = {2, 'h', '2'};
constexpr unsigned char kHttp[] = {2, 'h', '2', 8, 'h', 't', 't', 'p', '/', '1', '.', '1'};

template <auto Free>
struct Deleter {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};
using BioPtr = std::unique_ptr<BIO, Deleter<BIO_free_all>>;
using X509Ptr = std::unique_ptr<X509, Deleter<X509_free>>;
using KeyPtr = std::unique_ptr<EVP_PKEY, Deleter<EVP_PKEY_free>>;

// The reason that OpenSSL gave last; empties its queue for this thread.
std::string LastReason() {
  const unsigned long error = ERR_peek_last_error();
  const char* reason = ERR_reason_error_string(error);
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown reason";
}

// `key` is the whole one: "security.tls.cert".
Status FileError(std::string_view key, const std::string& path, std::string_view problem) {
  return FailedPrecondition(fmt::format("{} = \"{}\": {}", key, ShownPath(path), problem));
}

StatusOr<std::string> ReadFile(std::string_view key, const std::string& path) {
  StatusOr<std::string> text = ReadSettingFile(path, kFileBytesMax);
  if (!text.ok()) return FileError(key, path, MessageOf(text.status()));
  return text;
}

BioPtr BioOver(const std::string& text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// Instead of OpenSSL's own, which would ask on the terminal.
int RefusePassphrase(char*, int, int, void* asked) {
  *static_cast<bool*>(asked) = true;
  return -1;
}

// All certificates of a PEM file; other blocks (a key in the same file) are passed over.
StatusOr<std::vector<X509Ptr>> ReadCertificates(std::string_view key, const std::string& path) {
  StatusOr<std::string> text = ReadFile(key, path);
  if (!text.ok()) return text.status();
  const BioPtr bio = BioOver(*text);
  std::vector<X509Ptr> certificates;
  ERR_clear_error();
  while (X509* certificate = PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr)) {
    certificates.emplace_back(certificate);
  }
  // "No start line" is how the end of the file shows.
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    return FileError(key, path, fmt::format("is not a valid PEM certificate ({})", LastReason()));
  }
  ERR_clear_error();
  if (certificates.empty()) return FileError(key, path, "has no certificate in PEM format");
  return certificates;
}

StatusOr<KeyPtr> ReadKey(std::string_view name, const std::string& path) {
  StatusOr<std::string> text = ReadFile(name, path);
  if (!text.ok()) return text.status();
  bool asked = false;
  ERR_clear_error();
  const BioPtr bio = BioOver(*text);
  KeyPtr key(PEM_read_bio_PrivateKey(bio.get(), nullptr, &RefusePassphrase, &asked));
  OPENSSL_cleanse(text->data(), text->size());
  if (key == nullptr && asked) {
    ERR_clear_error();
    return FileError(name, path, "is protected by a passphrase; store the key without one");
  }
  if (key == nullptr) {
    return FileError(name, path,
                     fmt::format("has no valid private key in PEM format ({})", LastReason()));
  }
  return key;
}

// Refuses clients that offer none of kProtocols.
template <const auto& kProtocols>
int SelectAlpn(SSL*, const unsigned char** out, unsigned char* out_size,
               const unsigned char* offered, unsigned offered_size, void*) {
  unsigned char* chosen = nullptr;
  const int result =
      SSL_select_next_proto(&chosen, out_size, kProtocols, sizeof(kProtocols), offered, offered_size);
  if (result != OPENSSL_NPN_NEGOTIATED) return SSL_TLSEXT_ERR_ALERT_FATAL;
  *out = chosen;
  return SSL_TLSEXT_ERR_OK;
}

// OpenSSL calls SelectAlpn only if the client sent the extension at all.
int DemandAlpn(SSL* ssl, int* alert, void*) {
  const unsigned char* extension = nullptr;
  size_t size = 0;
  if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &extension,
                                &size) == 1) {
    return SSL_CLIENT_HELLO_SUCCESS;
  }
  *alert = SSL_AD_NO_APPLICATION_PROTOCOL;
  return SSL_CLIENT_HELLO_ERROR;
}

Status SetProtocol(SSL_CTX* context) {
  SSL_CTX_set_security_level(context, kSecurityLevel);
  const bool ok = SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
                  SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) == 1 &&
                  SSL_CTX_set_cipher_list(context, kTls12Ciphers) == 1 &&
                  SSL_CTX_set_num_tickets(context, 0) == 1;
  if (!ok) return Internal(fmt::format("OpenSSL rejects the TLS settings: {}", LastReason()));
  SSL_CTX_set_options(context, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  // An idle connection gives its 34 KiB of buffers back.
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  return {};
}

// By what it says of its uses; one that says nothing is for all.
// An intermediate certificate's extendedKeyUsage limits the certificates that it signs.
bool MayBe(int purpose, const SSL_CTX& context) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(const_cast<SSL_CTX*>(&context), &chain);
  const uint32_t usage = purpose == X509_PURPOSE_SSL_SERVER ? XKU_SSL_SERVER : XKU_SSL_CLIENT;
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    if ((X509_get_extended_key_usage(sk_X509_value(chain, i)) & usage) == 0) return false;
  }
  return X509_check_purpose(SSL_CTX_get0_certificate(&context), purpose, /*ca=*/0) != 0;
}

Status UseCertificate(SSL_CTX* context, const TlsFiles& files) {
  const std::string cert_name = files.NameOf(files.cert_key);
  const std::string key_name = files.NameOf(files.key_key);
  const StatusOr<std::vector<X509Ptr>> chain = ReadCertificates(cert_name, files.cert);
  if (!chain.ok()) return chain.status();
  const StatusOr<KeyPtr> key = ReadKey(key_name, files.key);
  if (!key.ok()) return key.status();
  if (X509_check_private_key(chain->front().get(), key->get()) != 1) {
    ERR_clear_error();
    return FileError(key_name, files.key,
                     fmt::format("is not the key of the certificate in \"{}\"", files.cert));
  }
  if (SSL_CTX_use_certificate(context, chain->front().get()) != 1) {
    return FileError(cert_name, files.cert, fmt::format("cannot be used ({})", LastReason()));
  }
  if (SSL_CTX_use_PrivateKey(context, key->get()) != 1) {
    return FileError(key_name, files.key, fmt::format("cannot be used ({})", LastReason()));
  }
  for (size_t i = 1; i < chain->size(); ++i) {
    if (SSL_CTX_add1_chain_cert(context, (*chain)[i].get()) != 1) {
      return FileError(
          cert_name, files.cert,
          fmt::format("certificate {} of the chain cannot be used ({})", i + 1, LastReason()));
    }
  }
  return {};
}

// `told`: clients are told the authorities' names, and choose their certificate by them.
Status Trust(SSL_CTX* context, const TlsFiles& files, bool told) {
  const std::string name = files.NameOf(files.ca_key);
  const StatusOr<std::vector<X509Ptr>> authorities = ReadCertificates(name, files.client_ca);
  if (!authorities.ok()) return authorities.status();
  X509_STORE* store = SSL_CTX_get_cert_store(context);
  // An issuing authority is enough: its root may have signed others, which are not trusted here.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  for (const X509Ptr& authority : *authorities) {
    if (X509_STORE_add_cert(store, authority.get()) != 1 ||
        (told && SSL_CTX_add_client_CA(context, authority.get()) != 1)) {
      return FileError(name, files.client_ca, fmt::format("cannot be used ({})", LastReason()));
    }
  }
  return {};
}

// What both sides have in common.
StatusOr<std::shared_ptr<SSL_CTX>> MakeContext(const SSL_METHOD* method, const TlsFiles& files) {
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(method), &SSL_CTX_free);
  if (context == nullptr) return Internal(fmt::format("no TLS context: {}", LastReason()));
  if (Status status = SetProtocol(context.get()); !status.ok()) return status;
  if (files.cert.empty() && files.key.empty()) return context;
  if (Status status = UseCertificate(context.get(), files); !status.ok()) return status;
  return context;
}

}  // namespace

StatusOr<std::vector<CertificateFacts>> ReadCertificateFacts(const std::string& key,
                                                             const std::string& path) {
  const StatusOr<std::vector<X509Ptr>> certificates = ReadCertificates(key, path);
  if (!certificates.ok()) return certificates.status();
  std::vector<CertificateFacts> facts;
  for (const X509Ptr& certificate : *certificates) facts.push_back(FactsOf(*certificate));
  return facts;
}

bool MayServe(const SSL_CTX& context) { return MayBe(X509_PURPOSE_SSL_SERVER, context); }

bool MayConnect(const SSL_CTX& context) { return MayBe(X509_PURPOSE_SSL_CLIENT, context); }

StatusOr<std::shared_ptr<SSL_CTX>> LoadServerTls(const TlsFiles& files) {
  StatusOr<std::shared_ptr<SSL_CTX>> context = LoadPlainServerTls(files);
  if (!context.ok()) return context;
  SSL_CTX_set_alpn_select_cb(context->get(), &SelectAlpn<kH2>, nullptr);
  SSL_CTX_set_client_hello_cb(context->get(), &DemandAlpn, nullptr);
  return context;
}

StatusOr<std::shared_ptr<SSL_CTX>> LoadWebServerTls(const TlsFiles& files) {
  StatusOr<std::shared_ptr<SSL_CTX>> context = LoadPlainServerTls(files);
  if (!context.ok()) return context;
  SSL_CTX_set_alpn_select_cb(context->get(), &SelectAlpn<kHttp>, nullptr);
  return context;
}

StatusOr<std::shared_ptr<SSL_CTX>> LoadPlainServerTls(const TlsFiles& files) {
  StatusOr<std::shared_ptr<SSL_CTX>> context = MakeContext(TLS_server_method(), files);
  if (!context.ok()) return context;
  if (files.client_ca.empty()) return context;
  if (Status status = Trust(context->get(), files, /*told=*/true); !status.ok()) return status;
  const int demanded = files.client_cert_optional ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(context->get(), SSL_VERIFY_PEER | demanded, nullptr);
  return context;
}

StatusOr<std::shared_ptr<SSL_CTX>> LoadPlainClientTls(const TlsFiles& files) {
  StatusOr<std::shared_ptr<SSL_CTX>> context = MakeContext(TLS_client_method(), files);
  if (!context.ok()) return context;
  if (Status status = Trust(context->get(), files, /*told=*/false); !status.ok()) return status;
  SSL_CTX_set_verify(context->get(), SSL_VERIFY_PEER, nullptr);
  return context;
}

StatusOr<std::shared_ptr<SSL_CTX>> LoadSystemClientTls() {
  StatusOr<std::shared_ptr<SSL_CTX>> context = MakeContext(TLS_client_method(), {});
  if (!context.ok()) return context;
  if (SSL_CTX_set_default_verify_paths(context->get()) != 1) {
    return Unavailable(
        fmt::format("cannot read the system's certificate authorities ({})", LastReason()));
  }
  SSL_CTX_set_verify(context->get(), SSL_VERIFY_PEER, nullptr);
  return context;
}

StatusOr<std::shared_ptr<SSL_CTX>> LoadClientTls(const TlsFiles& files) {
  StatusOr<std::shared_ptr<SSL_CTX>> context = LoadPlainClientTls(files);
  if (!context.ok()) return context;
  // Unlike OpenSSL's other functions this one returns zero for success.
  if (SSL_CTX_set_alpn_protos(context->get(), kH2, sizeof(kH2)) != 0) {
    return Internal(fmt::format("OpenSSL rejects the TLS settings: {}", LastReason()));
  }
  return context;
}

}  // namespace belfry::rpc
