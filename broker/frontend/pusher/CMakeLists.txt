# SPDX-License-Identifier: Apache-2.0
belfry_embed_page(page_source HEADER broker/frontend/pusher/page.h NAMESPACE belfry::frontend::pusher
  FILES page/pusher-resume.js)
belfry_library(belfry_frontend_pusher
  SOURCES address_limits.cc api_request.cc apps.cc channel.cc channel_facts.cc event.cc json.cc member_mirror.cc occupancy.cc
          request_signature.cc resume_point.cc roster.cc service.cc socket.cc socket_channel.cc socket_limits.cc socket_members.cc
          trigger.cc webhook_ledger.cc webhook_queue.cc webhook_source.cc webhooks.cc "${page_source}"
  DEPS belfry_api belfry_config belfry_groups belfry_http belfry_topic absl::strings)
