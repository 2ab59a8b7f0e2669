# SPDX-License-Identifier: Apache-2.0
belfry_test(frontend_admin_test
  SOURCES busiest_topics_test.cc cluster_look_test.cc delivery_explanation_test.cc look_up_test.cc message_json_test.cc node_history_test.cc replay_ranking_test.cc
  THREADS overview_board_test.cc overview_test.cc
  DEPS belfry_frontend_admin
  LABELS unit)
