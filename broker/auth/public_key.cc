// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/public_key.h"

#include <fmt/format.h>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace belfry::auth {
namespace {

constexpr int kRsaBitsMin = 2048;
// Checking a signature takes ten times as long as with 2048 bits.
constexpr int kRsaBitsMax = 8192;
constexpr size_t kP256Bytes = 32;
constexpr size_t kEd25519Bytes = 32;

constexpr std::array<std::pair<std::string_view, SignatureAlgorithm>, 4> kAlgorithmNames = {{
    {"RS256", SignatureAlgorithm::kRs256},
    {"ES256", SignatureAlgorithm::kEs256},
    {"EdDSA", SignatureAlgorithm::kEdDsa},
    // Its newer name (RFC 9864).
    {"Ed25519", SignatureAlgorithm::kEdDsa},
}};

template <auto Free>
struct OpenSslDeleter {
  template <class T>
  void operator()(T* object) const {
    Free(object);
  }
};
template <class T, auto Free>
using OpenSslPtr = std::unique_ptr<T, OpenSslDeleter<Free>>;
using BigNumber = OpenSslPtr<BIGNUM, BN_free>;
using KeyContext = OpenSslPtr<EVP_PKEY_CTX, EVP_PKEY_CTX_free>;

const uint8_t* Bytes(std::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}

BigNumber NumberOf(std::string_view bytes) {
  return BigNumber(BN_bin2bn(Bytes(bytes), static_cast<int>(bytes.size()), nullptr));
}

// A part of a key, in `bytes_min` bytes or more; empty if it has none of that name.
std::string NumberIn(const EVP_PKEY* key, const char* name, size_t bytes_min = 0) {
  BIGNUM* found = nullptr;
  EVP_PKEY_get_bn_param(key, name, &found);
  const BigNumber number(found);
  if (number == nullptr) return "";
  std::string bytes(std::max(static_cast<size_t>(BN_num_bytes(found)), bytes_min), '\0');
  BN_bn2binpad(found, reinterpret_cast<uint8_t*>(bytes.data()), static_cast<int>(bytes.size()));
  return bytes;
}

// Null if OpenSSL finds something wrong with them.
EVP_PKEY* KeyOf(const char* type, OSSL_PARAM_BLD* parts) {
  const OpenSslPtr<OSSL_PARAM, OSSL_PARAM_free> parameters(OSSL_PARAM_BLD_to_param(parts));
  const KeyContext context(EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr));
  EVP_PKEY* key = nullptr;
  if (parameters != nullptr && EVP_PKEY_fromdata_init(context.get()) == 1) {
    EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get());
  }
  return key;
}

// Tokens have both numbers, in 32 bytes each; OpenSSL wants them in DER.
std::vector<uint8_t> DerOf(std::string_view signature) {
  if (signature.size() != 2 * kP256Bytes) return {};
  const OpenSslPtr<ECDSA_SIG, ECDSA_SIG_free> numbers(ECDSA_SIG_new());
  BigNumber r = NumberOf(signature.substr(0, kP256Bytes));
  BigNumber s = NumberOf(signature.substr(kP256Bytes));
  if (ECDSA_SIG_set0(numbers.get(), r.get(), s.get()) != 1) return {};
  // They are its own now.
  static_cast<void>(r.release());
  static_cast<void>(s.release());
  std::vector<uint8_t> der(static_cast<size_t>(i2d_ECDSA_SIG(numbers.get(), nullptr)));
  uint8_t* end = der.data();
  i2d_ECDSA_SIG(numbers.get(), &end);
  return der;
}

}  // namespace

std::string_view NameOf(SignatureAlgorithm algorithm) {
  return kAlgorithmNames[static_cast<size_t>(algorithm)].first;
}

std::optional<SignatureAlgorithm> ParseSignatureAlgorithm(std::string_view name) {
  for (const auto& [known, algorithm] : kAlgorithmNames) {
    if (name == known) return algorithm;
  }
  return std::nullopt;
}

StatusOr<PublicKey> PublicKey::Make(SignatureAlgorithm algorithm, EVP_PKEY* key) {
  ERR_clear_error();  // the queue is per thread; others must not find ours
  if (key == nullptr) {
    return InvalidArgument(fmt::format("is not a valid {} key", NameOf(algorithm)));
  }
  return PublicKey(algorithm, std::shared_ptr<EVP_PKEY>(key, &EVP_PKEY_free));
}

StatusOr<PublicKey> PublicKey::Rsa(std::string_view modulus, std::string_view exponent) {
  const BigNumber n = NumberOf(modulus);
  const BigNumber e = NumberOf(exponent);
  const int bits = BN_num_bits(n.get());
  if (bits < kRsaBitsMin || bits > kRsaBitsMax) {
    return InvalidArgument(
        fmt::format("is an RSA key of {} bits; use {} to {}", bits, kRsaBitsMin, kRsaBitsMax));
  }
  // With the exponent 1 everybody could sign; a long one takes long to check.
  if (BN_is_odd(e.get()) == 0 || BN_is_one(e.get()) == 1 || BN_num_bits(e.get()) > 64) {
    return InvalidArgument("is an RSA key with an exponent that is not allowed");
  }
  const OpenSslPtr<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free> parts(OSSL_PARAM_BLD_new());
  OSSL_PARAM_BLD_push_BN(parts.get(), OSSL_PKEY_PARAM_RSA_N, n.get());
  OSSL_PARAM_BLD_push_BN(parts.get(), OSSL_PKEY_PARAM_RSA_E, e.get());
  return Make(SignatureAlgorithm::kRs256, KeyOf("RSA", parts.get()));
}

StatusOr<PublicKey> PublicKey::P256(std::string_view x, std::string_view y) {
  if (x.size() != kP256Bytes || y.size() != kP256Bytes) {
    return InvalidArgument("has coordinates that are not 32 bytes long, as P-256 requires");
  }
  std::string point = "\x04";  // both coordinates follow
  point.append(x).append(y);
  const OpenSslPtr<OSSL_PARAM_BLD, OSSL_PARAM_BLD_free> parts(OSSL_PARAM_BLD_new());
  OSSL_PARAM_BLD_push_utf8_string(parts.get(), OSSL_PKEY_PARAM_GROUP_NAME, "prime256v1", 0);
  OSSL_PARAM_BLD_push_octet_string(parts.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(),
                                   point.size());
  return Make(SignatureAlgorithm::kEs256, KeyOf("EC", parts.get()));
}

StatusOr<PublicKey> PublicKey::Ed25519(std::string_view x) {
  if (x.size() != kEd25519Bytes)
    return InvalidArgument("is not 32 bytes long, as Ed25519 requires");
  return Make(SignatureAlgorithm::kEdDsa,
              EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, Bytes(x), x.size()));
}

StatusOr<PublicKey> PublicKey::Pem(std::string_view text) {
  const OpenSslPtr<BIO, BIO_free_all> bytes(
      BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  const OpenSslPtr<EVP_PKEY, EVP_PKEY_free> key(
      PEM_read_bio_PUBKEY(bytes.get(), nullptr, nullptr, nullptr));
  ERR_clear_error();
  if (key == nullptr) {
    return InvalidArgument(
        "is not a PEM public key, which starts with -----BEGIN PUBLIC KEY-----; `openssl pkey "
        "-pubout` derives it from the private key");
  }
  if (EVP_PKEY_is_a(key.get(), "RSA") == 1) {
    return Rsa(NumberIn(key.get(), OSSL_PKEY_PARAM_RSA_N),
               NumberIn(key.get(), OSSL_PKEY_PARAM_RSA_E));
  }
  if (EVP_PKEY_is_a(key.get(), "ED25519") == 1) {
    std::string raw(kEd25519Bytes, '\0');
    size_t size = raw.size();
    EVP_PKEY_get_raw_public_key(key.get(), reinterpret_cast<uint8_t*>(raw.data()), &size);
    return Ed25519(raw);
  }
  // Larger curves have coordinates that are too long for P-256.
  return P256(NumberIn(key.get(), OSSL_PKEY_PARAM_EC_PUB_X, kP256Bytes),
              NumberIn(key.get(), OSSL_PKEY_PARAM_EC_PUB_Y, kP256Bytes));
}

bool PublicKey::Verifies(std::string_view text, std::string_view signature) const {
  std::vector<uint8_t> der;
  if (algorithm_ == SignatureAlgorithm::kEs256) {
    der = DerOf(signature);
    if (der.empty()) return false;
    signature = {reinterpret_cast<const char*>(der.data()), der.size()};
  }
  // Ed25519 hashes by itself.
  const char* const hash = algorithm_ == SignatureAlgorithm::kEdDsa ? nullptr : "SHA256";
  const OpenSslPtr<EVP_MD_CTX, EVP_MD_CTX_free> context(EVP_MD_CTX_new());
  const bool good = EVP_DigestVerifyInit_ex(context.get(), nullptr, hash, nullptr, nullptr,
                                            key_.get(), nullptr) == 1 &&
                    EVP_DigestVerify(context.get(), Bytes(signature), signature.size(), Bytes(text),
                                     text.size()) == 1;
  ERR_clear_error();
  return good;
}

}  // namespace belfry::auth
