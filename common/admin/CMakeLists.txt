# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_topic_order SOURCES session_order.cc topic_order.cc DEPS belfry_common belfry_proto)
