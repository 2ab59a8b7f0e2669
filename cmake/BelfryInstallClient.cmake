# SPDX-License-Identifier: Apache-2.0
# Where `cmake --install` puts the client library: as CMake package `belfry` (belfry-config.cmake.in) and as
# pkg-config module `belfry`.
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

install(TARGETS belfry_client EXPORT belfry-targets
  LIBRARY DESTINATION "${CMAKE_INSTALL_LIBDIR}" COMPONENT client
  INCLUDES DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}")
install(DIRECTORY "${PROJECT_SOURCE_DIR}/client-lib/include/belfry"
                  "${PROJECT_BINARY_DIR}/client-lib/include/belfry"
  DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}" COMPONENT client FILES_MATCHING PATTERN "*.h")
# Beside the headers, where protoc finds protobuf's own files, too.
install(DIRECTORY "${PROJECT_SOURCE_DIR}/proto/belfry/v1" DESTINATION "${CMAKE_INSTALL_INCLUDEDIR}/belfry"
  COMPONENT client FILES_MATCHING PATTERN "*.proto")
set(package_dir "${CMAKE_INSTALL_LIBDIR}/cmake/belfry")
install(EXPORT belfry-targets NAMESPACE belfry:: DESTINATION "${package_dir}" COMPONENT client)
file(RELATIVE_PATH include_from_package "${CMAKE_INSTALL_FULL_LIBDIR}/cmake/belfry" "${CMAKE_INSTALL_FULL_INCLUDEDIR}")
# A static protobuf is hidden inside the library, and conflicts with no other.
get_target_property(protobuf_kind protobuf::libprotobuf-lite TYPE)
set(shared_protobuf_version "${Protobuf_VERSION}")
if(protobuf_kind STREQUAL "STATIC_LIBRARY")
  set(shared_protobuf_version "")
endif()
configure_file("${CMAKE_CURRENT_LIST_DIR}/belfry-config.cmake.in" "${PROJECT_BINARY_DIR}/belfry-config.cmake" @ONLY)
write_basic_package_version_file("${PROJECT_BINARY_DIR}/belfry-config-version.cmake"
  VERSION "${PROJECT_VERSION}" COMPATIBILITY SameMinorVersion)
install(FILES "${PROJECT_BINARY_DIR}/belfry-config.cmake"
  "${PROJECT_BINARY_DIR}/belfry-config-version.cmake" "${CMAKE_CURRENT_LIST_DIR}/belfry-grpc.cmake"
  DESTINATION "${package_dir}" COMPONENT client)
# As the CMake package, it finds its files from where it lies, so that the tree may be moved.
set(pkgconfig_dir "${CMAKE_INSTALL_LIBDIR}/pkgconfig")
file(RELATIVE_PATH prefix_from_pkgconfig "/prefix/${pkgconfig_dir}" "/prefix")
if(NOT BELFRY_HAS_USUAL_STDLIB)
  set(stdlib_flag " -DBELFRY_OTHER_STDLIB")
endif()
configure_file("${CMAKE_CURRENT_LIST_DIR}/belfry.pc.in" "${PROJECT_BINARY_DIR}/belfry.pc" @ONLY)
install(FILES "${PROJECT_BINARY_DIR}/belfry.pc" DESTINATION "${pkgconfig_dir}" COMPONENT client)
