# SPDX-License-Identifier: Apache-2.0
belfry_embed_page(page_source HEADER broker/frontend/web/page.h NAMESPACE belfry::frontend::web FILES page/events.js)
belfry_library(belfry_frontend_web
  SOURCES body_encoding.cc event_format.cc event_stream.cc fetch.cc first_bytes.cc groups.cc http1_client.cc http2_client.cc http2_request.cc
          json.cc json_messages.cc message_fields.cc publish.cc publishing.cc query.cc request_builder.cc request_handler.cc request_reader.cc
          response.cc sender_page.cc start.cc stream_members.cc stream_position.cc subscribe.cc token_cookie.cc web_server.cc
          mercure/active_subscriptions.cc mercure/hub.cc mercure/place.cc mercure/publication.cc
          mercure/subscription.cc mercure/update.cc "${page_source}"
  DEPS belfry_auth belfry_config belfry_core belfry_frontend_admin belfry_groups belfry_observability belfry_proto belfry_reactor
       belfry_stream belfry_topic http_parser nlohmann_json::nlohmann_json absl::strings ZLIB::ZLIB)
