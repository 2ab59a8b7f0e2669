// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/digests.h"

#include <absl/strings/escaping.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>

namespace belfry::auth {
namespace {

struct RawDigest {
  std::string Hex() const {
    return absl::BytesToHexString({reinterpret_cast<const char*>(bytes.data()), size});
  }

  std::array<unsigned char, EVP_MAX_MD_SIZE> bytes{};
  unsigned size = 0;
};

}  // namespace

std::string HmacSha256Hex(std::string_view secret, std::string_view text) {
  RawDigest digest;
  HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.bytes.data(),
       &digest.size);
  return digest.Hex();
}

bool IsHmacSha256Hex(std::string_view signature, std::string_view secret, std::string_view text) {
  const std::string expected = HmacSha256Hex(secret, text);
  return !expected.empty() && signature.size() == expected.size() &&
         CRYPTO_memcmp(signature.data(), expected.data(), expected.size()) == 0;
}

std::string Md5Hex(std::string_view bytes) {
  RawDigest digest;
  EVP_Digest(bytes.data(), bytes.size(), digest.bytes.data(), &digest.size, EVP_md5(), nullptr);
  return digest.Hex();
}

}  // namespace belfry::auth
