// SPDX-License-Identifier: Apache-2.0
#include "net/rpc/certificate_name.h"

#include <arpa/inet.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <ctime>
#include <memory>

namespace belfry::rpc {
namespace {

std::string TextOf(const ASN1_STRING* value) {
  unsigned char* utf8 = nullptr;
  const int size = ASN1_STRING_to_UTF8(&utf8, value);
  if (size < 0) return {};
  std::string text(reinterpret_cast<const char*>(utf8), static_cast<size_t>(size));
  OPENSSL_free(utf8);
  if (text.find('\0') != std::string::npos) return {};
  return text;
}

std::string CommonName(const X509& certificate) {
  const X509_NAME* subject = X509_get_subject_name(&certificate);
  const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (index < 0) return {};
  return TextOf(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)));
}

std::string AddressText(const ASN1_OCTET_STRING* bytes) {
  const int size = ASN1_STRING_length(bytes);
  char text[INET6_ADDRSTRLEN] = "";
  if (size == sizeof(in_addr) || size == sizeof(in6_addr)) {
    inet_ntop(size == sizeof(in_addr) ? AF_INET : AF_INET6, ASN1_STRING_get0_data(bytes), text,
              sizeof(text));
  }
  return text;
}

// Only its hosts and addresses.
CertificateFacts AlternativeNames(const X509& certificate) {
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  CertificateFacts facts;
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_DNS) facts.hosts.push_back(TextOf(name->d.dNSName));
    if (name->type == GEN_IPADD) facts.addresses.push_back(AddressText(name->d.iPAddress));
  }
  return facts;
}

std::string FirstDnsName(const X509& certificate) {
  const std::vector<std::string> hosts = AlternativeNames(certificate).hosts;
  return hosts.empty() ? "" : hosts.front();
}

int64_t UnixSecondsOf(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? timegm(&parts) : 0;
}

}  // namespace

std::string CertificateName(const X509& certificate) {
  std::string name = CommonName(certificate);
  return name.empty() ? FirstDnsName(certificate) : name;
}

CertificateFacts FactsOf(const X509& certificate) {
  CertificateFacts facts = AlternativeNames(certificate);
  facts.begins = UnixSecondsOf(X509_get0_notBefore(&certificate));
  facts.ends = UnixSecondsOf(X509_get0_notAfter(&certificate));
  return facts;
}

}  // namespace belfry::rpc
