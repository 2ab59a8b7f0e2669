// SPDX-License-Identifier: Apache-2.0
#include "broker/daemon/config_warnings.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/auth/authenticator.h"
#include "broker/auth/tls_files.h"
#include "broker/config/environment.h"
#include "broker/config/ignored_settings.h"
#include "broker/config/validate.h"
#include "broker/core/message/memory_pools.h"
#include "broker/daemon/machine_share.h"
#include "broker/daemon/service_paths.h"
#include "common/quantity.h"
#include "net/rpc/tls_context.h"

namespace belfry::daemon {
namespace {

constexpr Duration kRepeatCertificateWarnings = std::chrono::hours(24);

std::vector<std::string> DoubtsAboutMachine(const config::Config& config, const Clock& clock) {
  std::vector<std::string> doubts;
  if (config.limits.memory > AvailableMemory()) {
    doubts.push_back(fmt::format(
        "limits.memory = \"{}\" is never reached, because the machine or container has {} MiB; "
        "lower it, or set it to 0",
        FormatSize(config.limits.memory), AvailableMemory() >> 20));
  } else if (config.limits.memory > AvailableMemory() / 3 * 2) {
    doubts.push_back(fmt::format(
        "limits.memory = \"{}\" is more than two thirds of the {} MiB of the machine or container, "
        "and a node may use 1.5 times its limit; lower it, or set it to 0",
        FormatSize(config.limits.memory), AvailableMemory() >> 20));
  }
  if (MemoryLimit(config) < core::kPromisedMemoryMin) {
    doubts.push_back(fmt::format(
        "the memory limit of {} MiB is below 128 MiB, so the node may use more than 1.5 times as "
        "much; raise {}",
        MemoryLimit(config) >> 20,
        config.limits.memory != 0 ? "limits.memory" : "the memory of the machine or container"));
  }
  const bool has_async = std::ranges::any_of(config.topics, [](const config::TopicRule& rule) {
    return rule.settings.durability == Durability::kAsync;
  });
  if (has_async && clock.BootId() == 0) {
    doubts.emplace_back(
        "/proc/sys/kernel/random/boot_id cannot be read, so topics with durability = \"async\" get "
        "a new epoch after a crash; under systemd, remove ProcSubset=pid from the unit");
  }
  return doubts;
}

// Whether the other side accepts the certificate for its purpose. `connects`: also as a client's.
bool IsRefusedForItsUse(const rpc::TlsFiles& files, bool connects) {
  if (files.cert.empty()) return false;
  const auto tls = rpc::LoadServerTls(files);
  return tls.ok() && (!rpc::MayServe(**tls) || (connects && !rpc::MayConnect(**tls)));
}

}  // namespace

void ConfigWarnings::Take(const config::Config& config, const CommandLine& command_line) {
  auto found = std::make_shared<Findings>();
  const auto add = [&found](std::string_view heading, std::vector<std::string> texts) {
    for (std::string& text : texts) found->warnings.push_back({heading, std::move(text)});
  };
  add("unknown variable", config::UnknownVariables(command_line.surroundings.environment));
  add("check the configuration", config::DoubtsAbout(config));
  add("check the configuration", config::IgnoredSettings(config));
  add("check the configuration", DoubtsAboutMachine(config, clock_));
  if (const auto temporary = WarnIfTemporary(config.node.data_dir, command_line)) {
    add("check the configuration", {*temporary});
  }
  add("check the users", auth::Authenticator::DoubtsAbout(config));
  found->first_of_tls = found->warnings.size();
  AddTlsWarnings(config, *found);
  found->certificates = ReadCertificateValidities(config);
  logged_ = 0;
  certificates_logged_.clear();
  const MutexLock lock(mutex_);
  findings_ = std::move(found);
}

void ConfigWarnings::AddTlsWarnings(const config::Config& config, Findings& found) {
  const auto add = [&found](std::string_view heading, std::string text) {
    found.warnings.push_back({heading, std::move(text)});
  };
  if (auth::IsOfAnotherAuthority(auth::PeerTlsFiles(config.security.peer_tls))) {
    add("other nodes will refuse this node's certificate",
        "security.peer_tls.cert is not signed by an authority in security.peer_tls.ca");
  }
  if (IsRefusedForItsUse(auth::ClientTlsFiles(config), /*connects=*/false)) {
    add("clients will refuse this node's certificate",
        "security.tls.cert is not a server certificate; it needs extendedKeyUsage serverAuth, "
        "which its intermediate certificates must allow too");
  }
  if (IsRefusedForItsUse(auth::PeerTlsFiles(config.security.peer_tls), /*connects=*/true)) {
    add("other nodes will refuse this node's certificate",
        "security.peer_tls.cert must be valid as both a server and a client certificate; issue it "
        "with extendedKeyUsage = serverAuth, clientAuth and keyUsage = digitalSignature, from "
        "intermediate certificates that allow both uses");
  }
}

void ConfigWarnings::TakeRenewed(const config::Config& config, const std::string& table) {
  auto found = std::make_shared<Findings>(*findings());
  found->warnings.resize(found->first_of_tls);
  logged_ = std::min(logged_, found->first_of_tls);
  AddTlsWarnings(config, *found);
  for (const CertificateValidity& renewed : ReadCertificateValidities(config)) {
    if (!renewed.setting.starts_with(table)) continue;
    for (CertificateValidity& loaded : found->certificates) {
      if (loaded.setting == renewed.setting) loaded = renewed;
    }
  }
  const MutexLock lock(mutex_);
  findings_ = std::move(found);
}

std::shared_ptr<const ConfigWarnings::Findings> ConfigWarnings::findings() const {
  const MutexLock lock(mutex_);
  return findings_;
}

std::vector<std::string> ConfigWarnings::All() const {
  const auto found = findings();
  std::vector<std::string> texts = OfCertificates();
  for (const Warning& warning : found->warnings) texts.push_back(warning.text);
  return texts;
}

std::vector<std::string> ConfigWarnings::OfTls() const {
  const auto found = findings();
  std::vector<std::string> texts = OfCertificates();
  for (const Warning& warning : std::span(found->warnings).subspan(found->first_of_tls)) {
    texts.push_back(warning.text);
  }
  return texts;
}

std::vector<std::string> ConfigWarnings::OfCertificates() const {
  const auto found = findings();
  std::vector<std::string> texts;
  for (const CertificateValidity& certificate : found->certificates) {
    std::string problem = certificate.ProblemAt(UnixSeconds());
    if (!problem.empty()) texts.push_back(std::move(problem));
  }
  return texts;
}

void ConfigWarnings::LogNews(observability::Log& log) {
  for (const auto found = findings(); logged_ < found->warnings.size(); ++logged_) {
    log.Warn(found->warnings[logged_].heading, {{"why", found->warnings[logged_].text}});
  }
  std::vector<std::string> problems = OfCertificates();
  const bool is_due = clock_.Now() - certificates_logged_at_ >= kRepeatCertificateWarnings;
  if (problems == certificates_logged_ && !is_due) return;
  for (const std::string& problem : problems)
    log.Warn("check the certificates", {{"why", problem}});
  certificates_logged_ = std::move(problems);
  certificates_logged_at_ = clock_.Now();
}

void ConfigWarnings::AddMetrics(observability::MetricsPage& page) const {
  const auto of_each = [this](auto value) {
    return [this, value] {
      const auto found = findings();
      std::vector<observability::MetricSample> samples;
      for (const CertificateValidity& certificate : found->certificates) {
        samples.push_back({{{"setting", certificate.setting}}, value(certificate, UnixSeconds())});
      }
      return samples;
    };
  };
  page.AddGauges("belfry_tls_certificate_left_seconds",
                 "Time until the loaded certificate expires; negative once it has expired.",
                 of_each([](const CertificateValidity& certificate, int64_t now) {
                   return static_cast<double>(certificate.ends - now);
                 }));
  page.AddGauges("belfry_tls_certificate_expiring",
                 "1 if the loaded certificate expires soon or has expired, otherwise 0.",
                 of_each([](const CertificateValidity& certificate, int64_t now) {
                   return certificate.IsExpiring(now) ? 1.0 : 0.0;
                 }));
}

}  // namespace belfry::daemon
