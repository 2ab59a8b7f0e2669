// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/certificate_validity.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <optional>
#include <string_view>

#include "broker/auth/tls_files.h"
#include "common/setting_file.h"
#include "net/rpc/tls_context.h"

namespace belfry::daemon {
namespace {

constexpr int64_t kDaySeconds = int64_t{24} * 60 * 60;
// ACME clients and cert-manager renew a certificate of 90 days 30 days before its end.
constexpr int64_t kNoticeSeconds = 21 * kDaySeconds;
// Such a certificate is renewed by a program, and has notice for the last fifth of its life.
constexpr int64_t kShortLivedSeconds = 2 * kDaySeconds;

std::string CertificateTime(int64_t unix_seconds) {
  return fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(static_cast<std::time_t>(unix_seconds)));
}

}  // namespace

bool CertificateValidity::IsExpiring(int64_t now) const {
  const int64_t life = ends - begins;
  return ends - now <= (life <= kShortLivedSeconds ? life / 5 : kNoticeSeconds);
}

std::string CertificateValidity::ProblemAt(int64_t now) const {
  if (now < begins) {
    return fmt::format("the certificate in {} is not valid before {}; check this machine's clock",
                       setting, CertificateTime(begins));
  }
  if (!IsExpiring(now)) return "";
  return fmt::format("the certificate in {} {} at {}; replace it{}", setting,
                     now >= ends ? "expired" : "expires", CertificateTime(ends),
                     is_in_variable ? " and restart the node" : "");
}

std::vector<CertificateValidity> ReadCertificateValidities(const config::Config& config) {
  std::vector<CertificateValidity> found;
  const auto add = [&found](const std::string& setting, const std::string& path, bool is_chain,
                            std::optional<int64_t> end_of_signer = {}) {
    if (path.empty()) return;
    const auto facts = rpc::ReadCertificateFacts(setting, path);
    if (!facts.ok()) return;
    const auto [first, last] = std::ranges::minmax(*facts, {}, &rpc::CertificateFacts::ends);
    const auto signer =
        std::ranges::find(*facts, end_of_signer.value_or(0), &rpc::CertificateFacts::ends);
    const rpc::CertificateFacts& decisive = is_chain                 ? first
                                            : signer != facts->end() ? *signer
                                                                     : last;
    found.push_back({setting, decisive.begins, decisive.ends, path.starts_with(kVariableScheme)});
  };
  const rpc::TlsFiles peer = auth::PeerTlsFiles(config.security.peer_tls);
  for (const rpc::TlsFiles& files :
       {auth::ClientTlsFiles(config), peer, auth::UpstreamTlsFiles(config.redis)}) {
    add(files.NameOf(files.cert_key), files.cert, /*is_chain=*/true);
    // Only other nodes check this node's certificate against the same CA file.
    add(files.NameOf(files.ca_key), files.client_ca, /*is_chain=*/false,
        files.table == peer.table ? auth::EndOfSigner(files) : std::nullopt);
  }
  return found;
}

}  // namespace belfry::daemon
