# SPDX-License-Identifier: Apache-2.0
belfry_embed_page(page_source HEADER broker/frontend/console/page.h NAMESPACE belfry::frontend::console
  FILES page/api.js page/clients.js page/cluster.js page/cluster_map.js page/dead_letters.js page/dialog.js page/dom.js
        page/filter.js page/format.js page/graph.js page/groups.js page/history.js page/icon.svg page/incomplete.js
        page/index.html page/message_list.js page/msgpack.js page/notices.js page/overview.js page/parts.js
        page/payload.js page/pending.js page/publishers.js page/quantity.js page/routes.js page/search.js
        page/settings.js page/size.js page/status.css page/status.js page/steady.js page/tail.js page/topic.js
        page/topics.js page/watch.js page/why.js page/wildcards.js)
belfry_library(belfry_frontend_console
  SOURCES console_api.cc console_call.cc row_writer.cc tail_sampler.cc "${page_source}"
  DEPS belfry_frontend_admin belfry_frontend_http belfry_proto belfry_topic_order belfry_typed_methods belfry_wire)
