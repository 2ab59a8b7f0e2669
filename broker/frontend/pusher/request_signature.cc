// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/pusher/request_signature.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "broker/auth/digests.h"
#include "broker/config/value_text.h"

namespace belfry::frontend::pusher {
namespace {

std::string SortedParameters(const belfry::http::Query& query) {
  std::vector<std::pair<std::string, std::string_view>> parameters;
  for (const auto& [name, value] : query.parameters()) {
    if (name != "auth_signature") parameters.emplace_back(absl::AsciiStrToLower(name), value);
  }
  std::ranges::sort(parameters);
  std::string text;
  for (const auto& [name, value] : parameters) {
    text.append(text.empty() ? "" : "&").append(name).append("=").append(value);
  }
  return text;
}

}  // namespace

std::string_view SignatureProblem(const App& app, const belfry::http::Request& request,
                                  std::string_view path, const belfry::http::Query& query,
                                  int64_t now_unix_s) {
  constexpr uint64_t kSecondsMax = 600;
  constexpr size_t kParametersMax = 32;
  if (query.parameters().size() > kParametersMax) return "the request has too many parameters";
  if (query.Find("auth_key") != app.key) return "auth_key is missing, or is not this app's key";
  const std::string parameters = SortedParameters(query);
  const auto signs = [&](std::string_view signed_path) {
    std::string text = request.method;
    text.append("\n").append(signed_path).append("\n").append(parameters);
    return app.IsSignature(query.Find("auth_signature").value_or(""), text);
  };
  // Some libraries escape the path after they have signed it.
  if (!signs(path) && !signs(DecodedPath(path))) {
    return "auth_signature is missing or wrong; check the app's secret";
  }
  const auto now = static_cast<uint64_t>(now_unix_s);
  const uint64_t time = config::ParseInteger(query.Find("auth_timestamp").value_or("")).value_or(0);
  if (std::max(time, now) - std::min(time, now) > kSecondsMax) {
    return "auth_timestamp differs from this node's clock by more than 600 seconds";
  }
  const std::optional<std::string_view> md5 = query.Find("body_md5");
  if ((md5 || !request.body.empty()) && md5 != auth::Md5Hex(request.body)) {
    return "body_md5 is missing, or is not the MD5 of the body";
  }
  return "";
}

std::string DecodedPath(std::string_view path) {
  // In a path a plus is itself.
  const std::string escaped =
      absl::StrReplaceAll(absl::string_view(path.data(), path.size()), {{"+", "%2B"}});
  return belfry::http::DecodeUrl(escaped).value_or(std::string(path));
}

}  // namespace belfry::frontend::pusher
