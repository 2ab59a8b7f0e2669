# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_frontend_grpc
  SOURCES admin_service.cc backup_call.cc broker_service.cc convert.cc dead_letter_list.cc deliver_writer.cc fetch_call.cc
          go_away.cc group_backup_call.cc group_calls.cc health_service.cc home_region.cc inspection_calls.cc login_gate.cc
          publish_call.cc publish_decoder.cc reflection_service.cc repeated_breaks.cc resume_token.cc rights_calls.cc
          rule_list.cc run_writer.cc
          services.cc session_stream.cc subscribe_stream.cc topic_batch.cc
          topic_list.cc topic_settings_call.cc
  DEPS belfry_auth belfry_core belfry_frontend_admin belfry_groups belfry_observability belfry_store_catalog belfry_typed_methods belfry_proto)
