# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_api
  SOURCES admission.cc batch.cc caller.cc login_attempt.cc members.cc request_key.cc subscriber.cc topic_settings.cc
          trace_log.cc
  DEPS belfry_auth belfry_core belfry_observability belfry_proto belfry_store_catalog)
