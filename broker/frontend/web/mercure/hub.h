// SPDX-License-Identifier: Apache-2.0
//
// Serves /.well-known/mercure, which makes this node a Mercure hub for Laravel, Symfony and other
// clients of that protocol. Mercure clients share their topics with all other clients.
//
//     POST    an update (publication.h)
//     GET     updates, as server-sent events (subscription.h)
//     GET subscriptions/...    who subscribes to a topic (active_subscriptions.h)
//     GET /.well-known/oauth-protected-resource/.well-known/mercure    how to log in
//
// Threads: Confined to the client's reactor. Source: draft-dunglas-mercure; RFC 9728.
#pragma once

#include <memory>
#include <string_view>

#include "broker/frontend/web/exchange.h"

namespace belfry::frontend::web::mercure {

inline constexpr std::string_view kPath = "/.well-known/mercure";
inline constexpr std::string_view kMetadataPath =
    "/.well-known/oauth-protected-resource/.well-known/mercure";

bool IsHubPath(std::string_view path);
// Whether the topic names a resource of the hub itself, on any host.
bool IsHubTopic(std::string_view topic);

// Returns null if the request has already been answered.
std::unique_ptr<Exchange> Answer(Requester& requester, const Request& request, const Query& query);
// Returns the document at kMetadataPath. `url` is this node's origin, such as
// "https://hub.example".
Response Metadata(std::string_view url);

// Whether the client sent a token, and whether it was accepted.
enum class Token : uint8_t { kNone, kRefused, kGood };
// Adds a WWW-Authenticate challenge to a refusal. Without a token, the status becomes 401.
void AddChallenge(Token token, std::string_view url, Response& response);

}  // namespace belfry::frontend::web::mercure
