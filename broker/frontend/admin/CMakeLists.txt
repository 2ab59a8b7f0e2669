# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_frontend_admin
  SOURCES busiest_topics.cc cluster_overview.cc cluster_status.cc delivery_explanation.cc inspection.cc
          look_answer.cc look_up.cc message_json.cc node_history.cc node_status.cc overview.cc other_nodes.cc overview_board.cc permission.cc
          published_page.cc publisher_status.cc replay_ranking.cc session_status.cc session_verdict.cc subscription_page.cc topic_status.cc
          unserved_logs.cc
  DEPS absl::flat_hash_map belfry_api belfry_cluster belfry_core belfry_observability belfry_store_catalog belfry_proto belfry_topic_order)
