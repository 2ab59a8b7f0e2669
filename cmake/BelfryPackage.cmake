# SPDX-License-Identifier: Apache-2.0
# Debian packages, made by `./dev package`:
#   belfry               broker, command, systemd unit, manual pages, completion, configuration
#   libbelfry-client0.N  the client library, for programs that run; named after its soname, so that several may be installed
#   libbelfry-dev        what programs are built with: its headers, .proto files, CMake and pkg-config files

# What is in the packages alone. The command uses the client library, and has a copy of its own there, so that the
# packages do not need each other.
install(TARGETS belfry_client LIBRARY DESTINATION lib/belfry NAMELINK_SKIP COMPONENT broker_package EXCLUDE_FROM_ALL)
install(FILES "${PROJECT_SOURCE_DIR}/deploy/debian/belfry.sysusers" DESTINATION lib/sysusers.d RENAME belfry.conf
  COMPONENT broker_package EXCLUDE_FROM_ALL)
install(FILES "${PROJECT_SOURCE_DIR}/deploy/debian/copyright" DESTINATION share/doc/belfry
  COMPONENT broker_package EXCLUDE_FROM_ALL)
install(CODE "execute_process(COMMAND \"${PROJECT_SOURCE_DIR}/tools/third_party.py\" \"${PROJECT_BINARY_DIR}\"
  \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}\" COMMAND_ERROR_IS_FATAL ANY)"
  COMPONENT broker_package EXCLUDE_FROM_ALL)
install(FILES "${PROJECT_SOURCE_DIR}/deploy/debian/copyright" DESTINATION share/doc/libbelfry-dev
  COMPONENT client_package EXCLUDE_FROM_ALL)
get_target_property(soversion belfry_client SOVERSION)
set(library_package "libbelfry-client${soversion}")
install(TARGETS belfry_client LIBRARY DESTINATION "${CMAKE_INSTALL_LIBDIR}" NAMELINK_SKIP
  COMPONENT library_package EXCLUDE_FROM_ALL)
install(FILES "${PROJECT_SOURCE_DIR}/deploy/debian/copyright" DESTINATION "share/doc/${library_package}"
  COMPONENT library_package EXCLUDE_FROM_ALL)
# Packages of programs that are linked with the library get their dependency from this (dpkg-shlibdeps).
file(WRITE "${PROJECT_BINARY_DIR}/packaging/shlibs"
  "libbelfry_client ${soversion} ${library_package} (>= ${PROJECT_VERSION})\n")

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGING_INSTALL_PREFIX "/usr")
set(CPACK_INSTALL_PREFIX "/usr")
set(CPACK_SET_DESTDIR ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_COMPONENTS_ALL broker broker_package library_package client client_package)
set(CPACK_COMPONENTS_GROUPING ONE_PER_GROUP)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENT_BROKER_GROUP broker)
set(CPACK_COMPONENT_BROKER_PACKAGE_GROUP broker)
set(CPACK_COMPONENT_LIBRARY_PACKAGE_GROUP library)
set(CPACK_COMPONENT_CLIENT_GROUP client)
set(CPACK_COMPONENT_CLIENT_PACKAGE_GROUP client)

set(CPACK_PACKAGE_CONTACT "The Belfry project <belfry@localhost>")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_BROKER_PACKAGE_NAME belfry)
# For the keys of token issuers on the web.
set(CPACK_DEBIAN_BROKER_PACKAGE_RECOMMENDS ca-certificates)
set(CPACK_DEBIAN_BROKER_PACKAGE_SECTION net)
set(CPACK_DEBIAN_BROKER_DESCRIPTION
  "Carries events between the servers of an application: live fan-out over gRPC, optional history on disk, every loss\n\
reported to the subscriber. Applications that use Redis Pub/Sub move by changing a URL.")
set(CPACK_DEBIAN_BROKER_PACKAGE_CONTROL_EXTRA "${PROJECT_SOURCE_DIR}/deploy/debian/conffiles"
  "${PROJECT_SOURCE_DIR}/deploy/debian/postinst" "${PROJECT_SOURCE_DIR}/deploy/debian/prerm"
  "${PROJECT_SOURCE_DIR}/deploy/debian/postrm")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_NAME "${library_package}")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_SECTION libs)
set(CPACK_DEBIAN_LIBRARY_DESCRIPTION
  "The client library: what programs load that publish to a Belfry broker and receive from it.")
set(CPACK_DEBIAN_LIBRARY_PACKAGE_CONTROL_EXTRA "${PROJECT_BINARY_DIR}/packaging/shlibs")
set(CPACK_DEBIAN_CLIENT_PACKAGE_NAME libbelfry-dev)
set(CPACK_DEBIAN_CLIENT_PACKAGE_DEPENDS "${library_package} (= ${PROJECT_VERSION})")
set(CPACK_DEBIAN_CLIENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_CLIENT_DESCRIPTION
  "The client library, to build programs with: headers, .proto files, CMake and pkg-config files.")
# For the CMake component `grpc`.
set(CPACK_DEBIAN_CLIENT_PACKAGE_SUGGESTS "libgrpc++-dev, libprotobuf-dev, protobuf-compiler-grpc")
# `cmake --install --component client` installs the library whole; here it is in a package of its own.
set(CPACK_PRE_BUILD_SCRIPTS "${CMAKE_CURRENT_LIST_DIR}/package_without_library.cmake")
include(CPack)
