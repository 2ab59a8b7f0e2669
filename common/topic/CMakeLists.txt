# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_topic
  SOURCES filter.cc filter_cover.cc glob.cc mercure_subscriptions.cc near_miss.cc rule_filter.cc topic.cc topic_pattern.cc topic_settings.cc url_pattern.cc
  DEPS belfry_common absl::flat_hash_set absl::hash absl::strings)
