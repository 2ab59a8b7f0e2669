# SPDX-License-Identifier: Apache-2.0
# The part without I/O, which the simulation compiles again with planted bugs.
belfry_library(belfry_group_dispatch
  SOURCES dispatcher.cc dispatcher_attempts.cc dispatcher_cargo.cc dispatcher_gaps.cc dispatcher_pending.cc dispatcher_workers.cc progress.cc settings.cc
  DEPS belfry_core belfry_proto)
belfry_library(belfry_groups
  SOURCES dead_letter.cc group.cc group_call.cc group_host.cc group_metrics.cc group_reader.cc group_store.cc
          group_topic_rules.cc stale_message_check.cc picked_reader.cc request_check.cc retry_reader.cc stored_filter.cc
          dead_letter_backlog.cc
  DEPS belfry_api belfry_group_dispatch belfry_observability belfry_reactors)
