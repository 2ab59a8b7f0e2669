# SPDX-License-Identifier: Apache-2.0
belfry_library(belfry_rights
  SOURCES access.cc denial.cc grants.cc guard.cc login.cc usage.cc users.cc
  DEPS belfry_common belfry_config belfry_topic absl::flat_hash_map)
