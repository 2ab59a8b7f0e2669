# SPDX-License-Identifier: Apache-2.0
belfry_executable(fleet_app SOURCES library_app.cc DEPS belfry::client)
add_dependencies(belfry_scripted fleet_app)
