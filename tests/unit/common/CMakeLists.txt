# SPDX-License-Identifier: Apache-2.0
belfry_test(common_test
  SOURCES authorization_test.cc backoff_test.cc base64_test.cc quantity_test.cc ranking_test.cc ring_queue_test.cc saved_text_test.cc spelling_test.cc url_test.cc wall_history_test.cc
          topic/mqtt_wildcard_test.cc topic/topic_test.cc topic/filter_test.cc topic/filter_cover_test.cc
          topic/glob_test.cc topic/group_topics_test.cc topic/topic_pattern_test.cc topic/literal_index_test.cc topic/wildcard_index_test.cc topic/glob_index_test.cc
          topic/filter_index_test.cc topic/match_cost_test.cc topic/mercure_subscriptions_test.cc topic/url_pattern_test.cc
          topic/near_miss_test.cc topic/rule_filter_test.cc
  THREADS mutex_test.cc
  DEPS belfry_common belfry_topic rapidcheck rapidcheck_gtest
  LABELS unit)

# A binary of its own: it counts the heap.
belfry_test(literal_index_memory_test
  SOURCES topic/literal_index_memory_test.cc
  DEPS belfry_topic belfry_counted_heap
  LABELS unit)
belfry_test(workers_test
  THREADS on_demand_worker_test.cc workers_test.cc
  DEPS belfry_workers
  LABELS unit)
