# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_json
  SOURCES json_object.cc json_text.cc
  DEPS belfry_common belfry_topic nlohmann_json::nlohmann_json)
