// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/certificate_renewal.h"

#include <utility>

namespace belfry::daemon {

std::set<std::string> CertificateRenewal::Check(Instant now) {
  if (now < due_) return {};
  due_ = now + kCheckEvery;
  const std::set<std::string> logged = std::exchange(problems_, {});
  std::set<std::string> renewed;
  for (auth::TlsReloader* const reloader : reloaders_) {
    const StatusOr<bool> is_renewed = reloader->Renew();
    if (!is_renewed.ok()) problems_.insert(MessageOf(is_renewed.status()));
    if (is_renewed.value_or(false)) renewed.insert(reloader->files().table);
  }
  for (const std::string& setting : renewed) {
    log_.Info("loaded renewed certificates", {{"setting", setting}});
  }
  for (const std::string& problem : problems_) {
    if (logged.contains(problem)) continue;
    log_.Warn("the changed certificate files cannot be used, so the previous ones stay in effect",
              {{"why", problem}});
  }
  return renewed;
}

}  // namespace belfry::daemon
