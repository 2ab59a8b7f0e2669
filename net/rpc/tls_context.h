// SPDX-License-Identifier: Apache-2.0
//
// The TLS settings of a listener, or of whoever connects to one, made from three PEM files: TLS 1.2
// and 1.3 only, with forward secrecy and authenticated encryption; for gRPC, HTTP/2 by ALPN and
// nothing else (a client that offers no ALPN, or other protocols, is refused within its first
// message); no compression, no renegotiation, no session resumption (every connection is verified
// against the authorities in force, also after a reload).
//
// A listener with authorities lets no client past the handshake whose certificate is not signed by
// one of them, or that shows none, unless it is optional; each may be a root or an intermediate
// one. Who connects always demands that of the server, and shows its own certificate if it has one;
// which name the server's must have is said for each connection (rpc::ClientOptions).
//
// Lifecycle: one SSL_CTX per generation of files; connections keep theirs alive.
// Threads: Immutable once returned.
// How it fails: FAILED_PRECONDITION naming the file and what is wrong with it. It never asks for a
// passphrase on a terminal.
// Source of the cipher list: RFC 9113, 9.2 and Appendix A (what HTTP/2 forbids).
#pragma once

#include <openssl/types.h>

#include <memory>
#include <string>
#include <vector>

#include "common/status.h"
#include "net/rpc/certificate_name.h"

namespace belfry::rpc {

struct TlsFiles {
  std::string cert;       // the certificate, then its intermediates
  std::string key;        // its private key, without a passphrase
  std::string client_ca;  // who signs the other side's; empty, for a listener: clients show none
  // A client may show none, and say otherwise who it is.
  bool client_cert_optional = false;
  // How the configuration calls them, for errors.
  std::string table = "security.tls";
  std::string cert_key = "cert";
  std::string key_key = "key";
  std::string ca_key = "client_ca";

  std::string NameOf(const std::string& setting) const {
    return table.empty() ? setting : table + "." + setting;
  }
};

StatusOr<std::shared_ptr<SSL_CTX>> LoadServerTls(const TlsFiles& files);
// For HTTP of any version: ALPN chooses HTTP/2 if the client has it; without ALPN it is HTTP/1.1.
StatusOr<std::shared_ptr<SSL_CTX>> LoadWebServerTls(const TlsFiles& files);
// For a listener of another protocol: without ALPN.
StatusOr<std::shared_ptr<SSL_CTX>> LoadPlainServerTls(const TlsFiles& files);
StatusOr<std::shared_ptr<SSL_CTX>> LoadClientTls(const TlsFiles& files);
// The same for other protocols than HTTP/2.
StatusOr<std::shared_ptr<SSL_CTX>> LoadPlainClientTls(const TlsFiles& files);
// The same for servers of others: it trusts the authorities that the system trusts now.
StatusOr<std::shared_ptr<SSL_CTX>> LoadSystemClientTls();

// Of each certificate in a PEM file, in its order. `key`: the setting that names the file.
StatusOr<std::vector<CertificateFacts>> ReadCertificateFacts(const std::string& key,
                                                             const std::string& path);

// Whether the certificate is for servers, and for clients, by what it says of its uses. The other
// side refuses it otherwise.
bool MayServe(const SSL_CTX& context);
bool MayConnect(const SSL_CTX& context);

}  // namespace belfry::rpc
