// SPDX-License-Identifier: Apache-2.0
#include "broker/frontend/web/mercure/hub.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/frontend/web/json.h"
#include "broker/frontend/web/mercure/active_subscriptions.h"
#include "broker/frontend/web/mercure/publication.h"
#include "broker/frontend/web/mercure/subscription.h"
#include "broker/frontend/web/token_cookie.h"

namespace belfry::frontend::web::mercure {

bool IsHubPath(std::string_view path) {
  return path.starts_with(kPath) && (path.size() == kPath.size() || path[kPath.size()] == '/');
}

bool IsHubTopic(std::string_view topic) {
  const size_t scheme = topic.find("://");
  if (scheme != std::string_view::npos) {
    topic.remove_prefix(std::min(topic.find('/', scheme + 3), topic.size()));
  }
  if (!topic.starts_with('/')) return false;
  // As a browser resolves it: "/a/../.well-known/%6Dercure" is one.
  const auto decoded = belfry::http::DecodeUrl(topic.substr(0, topic.find_first_of("?#")));
  if (!decoded.ok()) return false;
  std::vector<std::string_view> parts;
  for (std::string_view rest = *decoded; !rest.empty();) {
    const std::string_view part = rest.substr(1, rest.find('/', 1) - 1);
    rest.remove_prefix(std::min(rest.size(), part.size() + 1));
    if (part == "..") {
      if (!parts.empty()) parts.pop_back();
    } else if (part != ".") {
      parts.push_back(part);
    }
  }
  return parts.size() >= 2 && parts[0] == ".well-known" && parts[1] == "mercure";
}

std::unique_ptr<Exchange> Answer(Requester& requester, const Request& request, const Query& query) {
  if (request.path() != kPath) {
    return request.reads() ? ListSubscriptions(requester, request)
                           : Refuse(requester, 404, fmt::format("publish to {}", kPath));
  }
  if (request.method == "POST") return PublishUpdate(requester, request);
  if (request.reads()) return ListenToUpdates(requester, request, query);
  Response response = Response::Refusal(405, "use POST to publish, and GET to subscribe");
  response.headers.emplace_back("allow", "GET, HEAD, POST");
  requester.Answer(std::move(response));
  return nullptr;
}

Response Metadata(std::string_view url) {
  using Json = nlohmann::json;
  const Json metadata = {{"resource", fmt::format("{}{}", url, kPath)},
                         {"authorization_details_types_supported",
                          Json::array({"https://mercure.rocks/authorization-detail"})},
                         {"bearer_methods_supported", Json::array({"header"})},
                         {"mercure_cookie", kTokenCookies.front()}};
  return {.type = "application/json", .body = ToText(metadata) + "\n"};
}

void AddChallenge(Token token, std::string_view url, Response& response) {
  // A token would help.
  if (token == Token::kNone) response.status = 401;
  std::string challenge = fmt::format("Bearer resource_metadata=\"{}{}\"", url, kMetadataPath);
  if (token == Token::kRefused) challenge += ", error=\"invalid_token\"";
  if (token == Token::kGood) challenge += ", error=\"insufficient_scope\"";
  response.headers.emplace_back("www-authenticate", std::move(challenge));
}

}  // namespace belfry::frontend::web::mercure
