# SPDX-License-Identifier: Apache-2.0
# Finds the Go sources of etcd's Raft core, and checks their version. ADR 0012 says what to check before
# another series is accepted.
#
#   cmake -DBELFRY_GOPATH=FOLDER -P cmake/BelfryEtcd.cmake     only checks
cmake_policy(VERSION 4.4)
include("${CMAKE_CURRENT_LIST_DIR}/BelfrySetting.cmake")
belfry_setting(BELFRY_GOPATH PATH /usr/share/gocode "The GOPATH that has the sources of etcd and of its imports")
belfry_setting(BELFRY_UNTESTED_ETCD BOOL OFF "Accept any version of etcd")

block(PROPAGATE belfry_etcd_version_files)
  set(tested_series 3.4 3.5)
  set(etcd "${BELFRY_GOPATH}/src/go.etcd.io/etcd")
  if(NOT IS_DIRECTORY "${etcd}")
    message(FATAL_ERROR "The sources of etcd are not in ${etcd}. Install them (golang-etcd-server-dev on Debian and "
                        "Ubuntu), or set BELFRY_GOPATH to the GOPATH that has them.")
  endif()

  set(version "of an unknown version")
  set(series "")
  # The file moved in 3.5.
  file(GLOB belfry_etcd_version_files "${etcd}/version/version.go" "${etcd}/api/version/version.go")
  foreach(file IN LISTS belfry_etcd_version_files)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS "${file}")
    file(READ "${file}" text)
    if(text MATCHES "[ \t]Version += \"(([0-9]+\\.[0-9]+)[^\"]*)\"")
      set(version "${CMAKE_MATCH_1}")
      set(series "${CMAKE_MATCH_2}")
    endif()
  endforeach()

  list(JOIN tested_series " and " tested)
  set(problem "${etcd} has etcd ${version}, but Belfry's replication is tested only with etcd ${tested}.")
  if(series IN_LIST tested_series)
    message(STATUS "Found etcd ${version}: ${etcd}")
  elseif(BELFRY_UNTESTED_ETCD)
    message(WARNING "${problem} Run ./dev test --tier raft quick extended before you store data with this build.")
  else()
    message(FATAL_ERROR "${problem} Set BELFRY_GOPATH to a GOPATH with one of these, or set BELFRY_UNTESTED_ETCD=ON to "
                        "build anyway. Both are environment variables, and options of CMake.")
  endif()
  if(NOT IS_DIRECTORY "${etcd}/raft")
    message(FATAL_ERROR "Belfry imports go.etcd.io/etcd/raft, but ${etcd} has no folder raft. etcd ${tested} have it.")
  endif()
endblock()
