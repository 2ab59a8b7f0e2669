// SPDX-License-Identifier: Apache-2.0
#include "broker/auth/tls_reloader.h"

#include <fmt/format.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/stat.h>

#include <ctime>
#include <utility>

namespace belfry::auth {
namespace {

bool IsOutOfDate(const SSL_CTX& context) {
  // The issuer's clock may be ahead.
  constexpr std::time_t kSkewSeconds = 300;
  std::time_t soon = std::time(nullptr) + kSkewSeconds;
  const X509* const certificate = SSL_CTX_get0_certificate(&context);
  return certificate != nullptr && (X509_cmp_current_time(X509_get0_notAfter(certificate)) < 0 ||
                                    X509_cmp_time(X509_get0_notBefore(certificate), &soon) > 0);
}

// Follows symbolic links. Variables and pipes never count as changed.
std::string StampOf(const rpc::TlsFiles& files) {
  std::string stamp;
  for (const std::string& path : {files.cert, files.key, files.client_ca}) {
    struct stat file {};
    if (stat(path.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) continue;
    stamp += fmt::format("{} {} {} {}.{}\n", file.st_dev, file.st_ino, file.st_size,
                         file.st_ctim.tv_sec, file.st_ctim.tv_nsec);
  }
  return stamp;
}

}  // namespace

Status TlsReloader::Open(const rpc::TlsFiles& files) {
  files_ = files;
  loaded_ = StampOf(files);
  StatusOr<std::shared_ptr<SSL_CTX>> first = load_(files);
  MutexLock lock(mutex_);
  current_ = first.value_or(nullptr);
  return first.status();
}

std::function<std::shared_ptr<SSL_CTX>()> TlsReloader::Source() const {
  if (!on()) return nullptr;
  return [this] { return Current(); };
}

std::shared_ptr<SSL_CTX> TlsReloader::Current() const {
  MutexLock lock(mutex_);
  return current_;
}

StatusOr<std::function<void()>> TlsReloader::Prepare(const rpc::TlsFiles& files) {
  if (!on()) return [] {};
  const std::string stamp = StampOf(files);
  StatusOr<std::shared_ptr<SSL_CTX>> next = load_(files);
  if (!next.ok()) return next.status();
  if (IsOutOfDate(**next) && !IsOutOfDate(*Current())) {
    return FailedPrecondition(
        "a new certificate has expired or is not valid yet, and the loaded one is valid; check the "
        "certificate files");
  }
  return [this, files, stamp, next = *std::move(next)] {
    files_ = files;
    loaded_ = stamp;
    std::shared_ptr<SSL_CTX> old = next;  // freed, if it is the last, without the lock
    MutexLock lock(mutex_);
    current_.swap(old);
  };
}

StatusOr<bool> TlsReloader::Renew() {
  if (!on()) return false;
  const std::string stamp = StampOf(files_);
  // A file that is still being written may be valid, but lack the rest of its chain.
  if (std::exchange(seen_, stamp) != stamp || stamp == loaded_) return false;
  const auto take = Prepare(files_);
  if (!take.ok()) return take.status();
  if (StampOf(files_) != stamp) return false;
  (*take)();
  return true;
}

}  // namespace belfry::auth
