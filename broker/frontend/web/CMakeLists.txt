# SPDX-License-Identifier: Apache-2.0
belfry_embed_page(page_source HEADER broker/frontend/web/page.h NAMESPACE belfry::frontend::web FILES page/events.js)
belfry_library(belfry_frontend_web
  SOURCES event_format.cc event_stream.cc exchange.cc fetch.cc groups.cc json.cc json_messages.cc message_fields.cc
          publish.cc publish_finder.cc publishing.cc request_handler.cc sender_page.cc start.cc stream_id.cc
          stream_position.cc subscribe.cc token_cookie.cc web_server.cc
          mercure/active_subscriptions.cc mercure/hub.cc mercure/place.cc mercure/publication.cc
          mercure/subscription.cc mercure/update.cc "${page_source}"
  DEPS belfry_api belfry_config belfry_frontend_pusher belfry_groups belfry_http belfry_topic nlohmann_json::nlohmann_json absl::strings)
