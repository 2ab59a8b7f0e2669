// SPDX-License-Identifier: Apache-2.0
//
// /.well-known/mercure: this node as a Mercure hub, for Laravel, Symfony and other clients of that
// protocol. They share their topics with all other clients.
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

// A request for the hub.
bool IsHubPath(std::string_view path);
// The topic names a resource of the hub itself, on any host.
bool IsHubTopic(std::string_view topic);

// Null: it was answered at once.
std::unique_ptr<Exchange> Answer(Asker& asker, const Request& request, const Query& query);
// `url`: of this node, as "https://hub.example".
Response Metadata(std::string_view url);

// The token that the client has sent.
enum class Token : uint8_t { kNone, kRefused, kGood };
// To a refusal: what token the client needs.
void AddChallenge(Token token, std::string_view url, Response& response);

}  // namespace belfry::frontend::web::mercure
